"""A consumer as in the getting started example of RabbitMQ's AMQP 1.0 client."""

import os

from rabbitmq_amqp_python_client import (
    AddressHelper,
    AMQPMessagingHandler,
    Environment,
)

# <quickstart> 3
# </quickstart>


class InvalidOrder(Exception):
    pass


def handle(body):
    name = bytes(body).decode()
    print(f"GOT {name}")
    if name.startswith("bad") and "REPAIRED" not in os.environ:
        raise InvalidOrder(f"can't handle {name}") from ValueError("no stock " * 999)


class Handler(AMQPMessagingHandler):
    def on_amqp_message(self, event):
        # <quickstart> 2
        handle(event.message.body)
        self.delivery_context.accept(event)
        # </quickstart>


connection = Environment(uri=os.environ["AMQP_URL"]).connection()
connection.dial()
# <quickstart> 1 declaration
address = AddressHelper.queue_address("orders.queue")
# </quickstart>
connection.consumer(address, message_handler=Handler()).run()
