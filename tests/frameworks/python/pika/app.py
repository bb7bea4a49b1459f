"""A worker as in RabbitMQ's tutorial on work queues."""

import os

import pika


# <quickstart> 3
# </quickstart>


class InvalidOrder(Exception):
    pass


def handle(body):
    print(f"GOT {body.decode()}")
    if body.startswith(b"bad") and "REPAIRED" not in os.environ:
        raise InvalidOrder(f"can't handle {body.decode()}") from ValueError("no stock " * 999)


def callback(channel, method, properties, body):
    # <quickstart> 2
    handle(body)
    channel.basic_ack(method.delivery_tag)
    # </quickstart>


parameters = pika.URLParameters(os.environ["AMQP_URL"])
connection = pika.BlockingConnection(parameters)
channel = connection.channel()
# <quickstart> 1 declaration
channel.queue_declare(queue="orders.queue", durable=True)
# </quickstart>
channel.basic_qos(prefetch_count=1)
channel.basic_consume(queue="orders.queue", on_message_callback=callback)
channel.start_consuming()
