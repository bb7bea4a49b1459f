"""An application that consumes the work queue, and acknowledges each message."""

import sys
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import pika  # type: ignore[import-not-found]

from benches.cost.dead_letters import WORK_QUEUE
from benches.cost.vhost import Vhost

PREFETCH = 250


@contextmanager
def running_consumer(vhost: Vhost, expected: int) -> Iterator[None]:
    """Exits unless the consumer receives `expected` messages, each once."""
    ids: list[str] = []
    stopping = threading.Event()

    def on_message(_: object, delivery: pika.spec.Basic.Deliver, properties: pika.BasicProperties, __: bytes) -> None:
        ids.append(properties.message_id)
        channel.basic_ack(delivery.delivery_tag)

    def consume_until_idle() -> None:
        while True:
            received, is_stopping = len(ids), stopping.is_set()
            connection.sleep(0.5)
            if is_stopping and len(ids) == received:
                return

    with vhost.connect() as connection, ThreadPoolExecutor() as executor:
        channel = connection.channel()
        channel.basic_qos(prefetch_count=PREFETCH)
        channel.basic_consume(WORK_QUEUE, on_message)
        consuming = executor.submit(consume_until_idle)
        try:
            yield
        finally:
            stopping.set()
            consuming.result()
    if not len(ids) == len(set(ids)) == expected:
        sys.exit(f"the consumer has received {len(ids)} messages with {len(set(ids))} ids instead of {expected}")
