"""One outage: a producer, and a consumer whose dependency fails and comes back."""

import random
import threading
import time
from collections import Counter, deque
from dataclasses import dataclass

import pika  # type: ignore[import-not-found]
from pika.adapters.blocking_connection import BlockingChannel  # type: ignore[import-not-found]

RATE = 20
TENANTS = 5
PREFETCH = 20
# Seconds from the start. The drill ends early once all good messages are handled.
OUTAGE_BEGINS, OUTAGE_ENDS, TRAFFIC_ENDS, DRILL_ENDS = 15, 60, 120, 260
SCRIPT_INTERVAL = 10
# An overloaded dependency averages its calls over the first time, and stays down for the second.
LOAD_SECONDS, COLLAPSE_SECONDS = 2, 5


@dataclass(frozen=True)
class Outage:
    capacity: float = float("inf")
    failing_tenants: int = TENANTS
    old_poison: int = 5
    traffic_ends: float = TRAFFIC_ENDS
    failure_seconds: float = 0


@dataclass(frozen=True)
class Result:
    failed_calls: int
    # From the end of the outage until the last good message that it concerned is handled; None if one is left.
    seconds: float | None
    good_left: int
    lost: int
    duplicates: int


class Drill:
    def __init__(self, uri: str, queue: str, outage: Outage) -> None:
        self.uri, self.queue, self.outage = uri, queue, outage
        self.began = float("inf")
        self.is_over = threading.Event()
        self.published: dict[str, float] = {}
        self.handled: dict[str, float] = {}
        self.failed: set[str] = set()
        self.calls: deque[float] = deque()
        self.collapsed_until = 0.0
        self.failed_calls = self.duplicates = 0

    def now(self) -> float:
        return time.monotonic() - self.began

    def connect(self) -> pika.BlockingConnection:
        return pika.BlockingConnection(pika.URLParameters(f"{self.uri}?heartbeat=0"))

    def publish(self, channel: BlockingChannel, queue: str, name: str, tenant: int) -> None:
        properties = pika.BasicProperties(message_id=name, delivery_mode=2, headers={"tenant": tenant})
        properties.timestamp = int(time.time())
        channel.basic_publish("", queue, b"x" * 200, properties, mandatory=True)
        self.published[name] = self.now()

    def produce(self) -> None:
        """One message in a hundred is poison."""
        chance = random.Random(1)
        with self.connect() as connection:
            channel = connection.channel()
            channel.confirm_delivery()
            for number in range(int(self.outage.traffic_ends * RATE)):
                time.sleep(max(0, number / RATE - self.now()))
                kind = "poison" if chance.randrange(100) == 0 else "good"
                self.publish(channel, self.queue, f"{kind}-{number}", chance.randrange(TENANTS))

    def script(self) -> None:
        """What teams write themselves: the whole DLQ again, at full speed, with all its retries."""
        with self.connect() as connection:
            channel = connection.channel()
            channel.confirm_delivery()
            while not self.is_over.wait(SCRIPT_INTERVAL):
                for _ in range(channel.queue_declare(f"{self.queue}.dlq", passive=True).method.message_count):
                    delivery, properties, body = channel.basic_get(f"{self.queue}.dlq")
                    properties.headers = {"tenant": properties.headers["tenant"]}
                    channel.basic_publish("", self.queue, body, properties)
                    channel.basic_ack(delivery.delivery_tag)

    def is_down(self, tenant: int) -> bool:
        now = self.now()
        self.calls.append(now)
        while self.calls[0] < now - LOAD_SECONDS:
            self.calls.popleft()
        if len(self.calls) > self.outage.capacity * LOAD_SECONDS:
            self.collapsed_until = now + COLLAPSE_SECONDS
        is_outage = OUTAGE_BEGINS <= now < OUTAGE_ENDS and tenant < self.outage.failing_tenants
        return is_outage or now < self.collapsed_until

    def consume(
        self, channel: BlockingChannel, delivery: pika.spec.Basic.Deliver, properties: pika.BasicProperties, _: bytes
    ) -> None:
        def reject() -> None:
            channel.basic_reject(delivery.delivery_tag, requeue=False)

        name = properties.message_id
        if self.is_down(properties.headers["tenant"]):
            self.failed_calls += 1
            self.failed.add(name)
            channel.connection.call_later(self.outage.failure_seconds, reject)
        elif name.startswith("good"):
            self.duplicates += name in self.handled
            self.handled.setdefault(name, self.now())
            channel.basic_ack(delivery.delivery_tag)
        else:
            reject()

    def good_left(self) -> set[str]:
        return {name for name in list(self.published) if name.startswith("good")} - self.handled.keys()

    def run(self, with_script: bool, until: float = DRILL_ENDS) -> None:
        """Old poison enters the DLQ when the outage begins, so that recovery meets it first."""
        with self.connect() as connection:
            channel = connection.channel()
            channel.basic_qos(prefetch_count=PREFETCH)
            channel.basic_consume(self.queue, self.consume)
            self.began = time.monotonic()
            tasks = [self.produce, self.script] if with_script else [self.produce]
            threads = [threading.Thread(target=task) for task in tasks]
            for thread in threads:
                thread.start()
            connection.sleep(OUTAGE_BEGINS)
            for number in range(self.outage.old_poison):
                self.publish(channel, f"{self.queue}.dlq", f"old-{number}", 0)
            while threads[0].is_alive() or self.now() < OUTAGE_ENDS or (self.good_left() and self.now() < until):
                connection.sleep(0.2)
            self.is_over.set()
            for thread in threads:
                thread.join()

    def result(self, queues: list[str]) -> Result:
        """Consumes what is left. No other client may use the queues."""
        found: Counter[str] = Counter()
        with self.connect() as connection:
            channel = connection.channel()
            for queue in queues:
                channel.basic_consume(queue, lambda _c, _d, p, _b: found.update([p.message_id]), auto_ack=True)
            for _ in range(15):
                connection.sleep(2)
                lost = self.published.keys() - self.handled.keys() - found.keys()
                if not lost:
                    break
        concerned = self.failed | {name for name, at in self.published.items() if at < OUTAGE_ENDS}
        last = max(at for name, at in self.handled.items() if name in concerned)
        copies = sum(count - (name not in self.handled) for name, count in found.items())
        seconds = None if self.good_left() else max(0, last - OUTAGE_ENDS)
        return Result(self.failed_calls, seconds, len(self.good_left()), len(lost), self.duplicates + copies)
