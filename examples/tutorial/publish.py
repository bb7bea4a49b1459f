"""Publishes the orders FIRST to LAST. With --without-currency they lack that field."""

# mypy: disable-error-code="import-not-found"

import argparse
import json
import os

import pika

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("first", type=int)
parser.add_argument("last", type=int)
parser.add_argument("--without-currency", action="store_true")
arguments = parser.parse_args()

with pika.BlockingConnection(pika.URLParameters(os.environ["AMQP_URI"])) as connection:
    channel = connection.channel()
    channel.confirm_delivery()
    for number in range(arguments.first, arguments.last + 1):
        order = {"id": number, "amount": 25} | ({} if arguments.without_currency else {"currency": "EUR"})
        properties = pika.BasicProperties(message_id=f"order-{number}", delivery_mode=2)
        channel.basic_publish("orders.exchange", "orders.created", json.dumps(order), properties, mandatory=True)
