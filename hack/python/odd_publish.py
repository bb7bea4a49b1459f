"""Publishes a message that RabbitMQ accepts and few clients write.

odd_publish.py AMQP_URI VHOST QUEUE binary-id|nested
"""

import sys

import pika

# Each level takes five bytes, so that these nearly fill a frame of 128 KiB.
LEVELS = 26_000


def properties(kind):
    if kind == "binary-id":
        return pika.BasicProperties(correlation_id=b"\xff\xfe")
    sys.setrecursionlimit(2 * LEVELS)
    nested = []
    for _ in range(LEVELS):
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
