"""A consumer as in aio-pika's quick start."""

import asyncio
import os

import aio_pika


# <quickstart> 3
# </quickstart>


class InvalidOrder(Exception):
    pass


def handle(body):
    print(f"GOT {body.decode()}")
    if body.startswith(b"bad") and "REPAIRED" not in os.environ:
        raise InvalidOrder(f"can't handle {body.decode()}") from ValueError("no stock " * 999)


async def main():
    connection = await aio_pika.connect_robust(os.environ["AMQP_URL"])
    async with connection:
        channel = await connection.channel()
        # <quickstart> 1 declaration
        queue = await channel.declare_queue("orders.queue", durable=True)
        # </quickstart>
        async with queue.iterator() as messages:
            async for message in messages:
                # <quickstart> 2
                async with message.process():
                    handle(message.body)
                # </quickstart>


asyncio.run(main())
