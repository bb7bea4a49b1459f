"""Publishes a message that RabbitMQ accepts and few clients write.

odd_publish.py AMQP_URI VHOST QUEUE binary-id|NESTING_LEVELS
"""

import sys

import pika


def properties(kind):
    if kind == "binary-id":
        return pika.BasicProperties(correlation_id=b"\xff\xfe")
    levels = int(kind)
    sys.setrecursionlimit(2 * levels)
    nested = []
    for _ in range(levels):
        nested = [nested]
    return pika.BasicProperties(headers={"nested": nested})


def main(uri, vhost, queue, kind):
    parameters = pika.URLParameters(uri)
    parameters.virtual_host = vhost
    with pika.BlockingConnection(parameters) as connection:
        channel = connection.channel()
        channel.confirm_delivery()
        channel.basic_publish("", queue, b"odd", properties(kind), mandatory=True)


main(*sys.argv[1:])
