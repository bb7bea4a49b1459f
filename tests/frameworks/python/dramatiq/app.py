"""A Dramatiq application with one actor."""

import os
import sys

import dramatiq
from dramatiq.brokers.rabbitmq import RabbitmqBroker

dramatiq.set_broker(RabbitmqBroker(url=os.environ["AMQP_URL"]))
# <quickstart> 1 declaration
# </quickstart>
# <quickstart> 3
# </quickstart>


class InvalidOrder(Exception):
    pass


def process(name):
    print(f"GOT {name}\n", end="")
    if name.startswith("bad") and "REPAIRED" not in os.environ:
        raise InvalidOrder(f"can't handle {name}") from ValueError("no stock " * 999)


# <quickstart> 2
@dramatiq.actor(queue_name="orders.queue")
# </quickstart>
def handle(name):
    process(name)


if sys.argv[-1] == "publish":
    for number in range(20):
        handle.send(f"{'bad' if number % 4 == 1 else 'ok'}-{number:02}")
