"""A FastStream application with one subscriber."""

import os

from faststream import FastStream
from faststream.rabbit import RabbitMessage
# <quickstart> 1 declaration
from faststream.rabbit import RabbitBroker
# </quickstart>

broker = RabbitBroker(os.environ["AMQP_URL"])
app = FastStream(broker)


# <quickstart> 4
# </quickstart>


class InvalidOrder(Exception):
    pass


def process(name):
    print(f"GOT {name}")
    if name.startswith("bad") and "REPAIRED" not in os.environ:
        raise InvalidOrder(f"can't handle {name}") from ValueError("no stock " * 999)


# <quickstart> 2 declaration
@broker.subscriber("orders.queue")
# </quickstart>
async def handle(name: str, message: RabbitMessage):
    # <quickstart> 3
    process(name)
    # </quickstart>
