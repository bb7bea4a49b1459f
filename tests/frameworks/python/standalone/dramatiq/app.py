"""A Dramatiq application with the default middleware, but fewer and shorter retries."""

import os
import sys

import dramatiq
from dramatiq.brokers.rabbitmq import RabbitmqBroker

dramatiq.set_broker(RabbitmqBroker(url=os.environ["AMQP_URL"]))


class InvalidOrder(Exception):
    pass


@dramatiq.actor(max_retries=2, min_backoff=200)
def handle(name):
    print(f"GOT {name}\n", end="")
    if name.startswith("bad") and "REPAIRED" not in os.environ:
        raise InvalidOrder(f"can't handle {name}")


if sys.argv[-1] == "publish":
    for number in range(20):
        handle.send(f"{'bad' if number % 4 == 1 else 'ok'}-{number:02}")
