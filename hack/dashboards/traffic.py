"""Publishes to three pipelines and consumes from them. Most payments fail for two minutes."""

import os
import random
import time

import pika

FAILURES = {"payments": 0.02, "invoices": 0.45, "mails": 0.1}
START = time.monotonic()


def handle(channel, delivery, _properties, body):
    name = body.decode()
    is_outage = name == "payments" and 60 < time.monotonic() - START < 190
    if random.random() < (0.95 if is_outage else FAILURES[name]):
        channel.basic_reject(delivery.delivery_tag, requeue=False)
    else:
        channel.basic_ack(delivery.delivery_tag)


def main():
    connection = pika.BlockingConnection(pika.URLParameters(os.environ["REDRIVE_BROKER_43_AMQP_URI"]))
    channel = connection.channel()
    channel.basic_qos(prefetch_count=20)
    for name in FAILURES:
        channel.basic_consume(f"{name}.queue", handle)
    while time.monotonic() - START < 365:
        for name in FAILURES:
            channel.basic_publish(f"{name}.exchange", f"{name}.created", name)
        connection.sleep(0.1)


main()
