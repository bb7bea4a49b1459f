"""A vhost with a work queue and its dead-letter queue, on the RabbitMQ of hack/dev."""

import base64
import json
import math
import os
import sys
import time
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager
from urllib.parse import urlsplit

import pika  # type: ignore[import-not-found]

from benches.cost.dead_letters import WORK_QUEUE, DeadLetterProperties
from benches.measurement import Measurement, body, read_machine_cpu_seconds

HTTP = urlsplit(os.environ["REDRIVE_BROKER_43_URI"])
AMQP = urlsplit(os.environ["REDRIVE_BROKER_43_AMQP_URI"])
DEAD_LETTER_QUEUE = f"{WORK_QUEUE}.dlq"
STALL_SECONDS = 60
SHOVEL_PREFETCH = 1000


def call_management(method: str, path: str, content: object = None) -> None:
    login = base64.b64encode(f"{HTTP.username}:{HTTP.password}".encode()).decode()
    headers = {"Authorization": f"Basic {login}", "Content-Type": "application/json"}
    url = f"http://{HTTP.hostname}:{HTTP.port}/api/{path}"
    request = urllib.request.Request(url, json.dumps(content or {}).encode(), headers, method=method)
    urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request).close()


class Vhost:
    def __init__(self) -> None:
        self.name = f"bench-cost-{time.time_ns()}"
        self.uri = f"{AMQP.geturl()}/{self.name}"

    def connect(self) -> pika.BlockingConnection:
        return pika.BlockingConnection(pika.URLParameters(self.uri))

    def source_flags(self, http_port: int | None = HTTP.port, amqp_port: int | None = AMQP.port) -> list[str]:
        return [
            f"--broker=http://{HTTP.username}:{HTTP.password}@{HTTP.hostname}:{http_port}",
            f"--amqp=amqp://{AMQP.hostname}:{amqp_port}",
            f"--vhost={self.name}",
            f"--queue={DEAD_LETTER_QUEUE}",
        ]

    def fill(self, queue_type: str, count: int) -> None:
        unlimited = {"x-delivery-limit": -1} if queue_type == "quorum" else {}
        routing = {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": DEAD_LETTER_QUEUE}
        with self.connect() as connection:
            channel = connection.channel()
            channel.queue_declare(DEAD_LETTER_QUEUE, durable=True, arguments={"x-queue-type": queue_type, **unlimited})
            channel.queue_declare(WORK_QUEUE, durable=True, arguments={"x-queue-type": queue_type, **routing})
            for number in range(count):
                channel.basic_publish("", DEAD_LETTER_QUEUE, body(number), DeadLetterProperties(number))
            self.await_depth(DEAD_LETTER_QUEUE, count)

    def await_depth(self, queue: str, expected: int) -> None:
        """Exits if the number of ready messages stalls at another value."""
        previous, changed_at = None, time.monotonic()
        with self.connect() as connection:
            channel = connection.channel()
            while (depth := channel.queue_declare(queue, passive=True).method.message_count) != expected:
                if depth != previous:
                    previous, changed_at = depth, time.monotonic()
                if time.monotonic() - changed_at > STALL_SECONDS:
                    sys.exit(f"queue {queue} has {depth} messages instead of {expected}")
                time.sleep(0.02)

    def require_depths(self, source: int, target: int) -> None:
        self.await_depth(DEAD_LETTER_QUEUE, source)
        self.await_depth(WORK_QUEUE, target)

    def measure_shovel(self, count: int) -> Measurement:
        """The shovel runs in the broker's process, so its own CPU time and memory are unknown."""
        shovel = {
            "src-protocol": "amqp091",
            "src-uri": self.uri,
            "src-queue": DEAD_LETTER_QUEUE,
            "src-prefetch-count": SHOVEL_PREFETCH,
            "src-delete-after": "queue-length",
            "dest-protocol": "amqp091",
            "dest-uri": self.uri,
            "dest-queue": WORK_QUEUE,
            "ack-mode": "on-confirm",
        }
        start = time.monotonic()
        cpu_before = read_machine_cpu_seconds()
        call_management("PUT", f"parameters/shovel/{self.name}/anchor", {"value": shovel})
        self.await_depth(WORK_QUEUE, count)
        return Measurement(time.monotonic() - start, math.nan, math.nan, read_machine_cpu_seconds() - cpu_before)


@contextmanager
def filled_vhost(queue_type: str, count: int) -> Iterator[Vhost]:
    vhost = Vhost()
    call_management("PUT", f"vhosts/{vhost.name}")
    try:
        permissions = {"configure": ".*", "write": ".*", "read": ".*"}
        call_management("PUT", f"permissions/{vhost.name}/{HTTP.username}", permissions)
        vhost.fill(queue_type, count)
        yield vhost
    finally:
        call_management("DELETE", f"vhosts/{vhost.name}")
