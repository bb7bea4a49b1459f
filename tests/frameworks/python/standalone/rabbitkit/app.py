"""A rabbitkit application with fewer and shorter retries than the default."""

import asyncio
import os
import sys

from rabbitkit import AsyncBroker, RabbitConfig, RetryConfig
from rabbitkit.core.config import ConnectionConfig

broker = AsyncBroker(RabbitConfig(connection=ConnectionConfig.from_url(os.environ["AMQP_URL"])))


class InvalidOrder(OSError):
    """rabbitkit retries only transient errors, such as an OSError."""


async def handle(body: bytes) -> None:
    name = body.decode()
    print(f"GOT {name}\n", end="")
    if name.startswith("bad") and "REPAIRED" not in os.environ:
        raise InvalidOrder(f"can't handle {name}")


async def consume():
    retry = RetryConfig(max_retries=2, delays=(1, 2))
    broker.subscriber(queue="orders", exchange="shop", routing_key="order.placed", retry=retry)(handle)
    await broker.run()


async def publish():
    await broker.start()
    for number in range(20):
        name = f"{'bad' if number % 4 == 1 else 'ok'}-{number:02}"
        await broker.publish(exchange="shop", routing_key="order.placed", body=name.encode())
    await broker.stop()


asyncio.run(publish() if sys.argv[-1] == "publish" else consume())
