"""A consumer as in kombu's README."""

import os

from kombu import Connection, Queue

# <quickstart> 3
# </quickstart>


class InvalidOrder(Exception):
    pass


def handle(body):
    name = os.fsdecode(body)
    print(f"GOT {name}")
    if name.startswith("bad") and "REPAIRED" not in os.environ:
        raise InvalidOrder(f"can't handle {name}") from ValueError("no stock " * 999)


def process(body, message):
    # <quickstart> 2
    handle(body)
    message.ack()
    # </quickstart>


# <quickstart> 1 declaration
queue = Queue("orders.queue")
# </quickstart>
with Connection(os.environ["AMQP_URL"]) as connection, connection.Consumer(queue, callbacks=[process]):
    while True:
        connection.drain_events()
