"""Charges each order at the payment service. It has a bug, which the tutorial finds and fixes."""

# mypy: disable-error-code="import-not-found"

import json
import logging
import os
import time
import traceback
from urllib.request import urlopen

import pika
from pika.adapters.blocking_connection import BlockingChannel
from pika.exceptions import UnroutableError
from pika.spec import Basic, BasicProperties

BROKER = pika.URLParameters(os.environ["AMQP_URI"])


def charge(body: bytes) -> None:
    order = json.loads(body)
    payment = f"order {order['id']}: {order['amount']} {order['currency']}"
    urlopen("http://127.0.0.1:8099/charges", payment.encode(), timeout=5).close()


def on_message(channel: BlockingChannel, method: Basic.Deliver, properties: BasicProperties, body: bytes) -> None:
    try:
        charge(body)
    except Exception as error:
        print(f"{time.strftime('%X')} {properties.message_id} failed: {error!r}", flush=True)
        if not report_failure(method, properties, body, error):
            channel.basic_reject(method.delivery_tag, requeue=False)
            return
    channel.basic_ack(method.delivery_tag)


def report_failure(method: Basic.Deliver, properties: BasicProperties, body: bytes, error: Exception) -> bool:
    """Returns whether the dead-letter queue has accepted a copy with the error. It does so after the last attempt."""
    properties.headers = {
        **(properties.headers or {}),
        "x-error-type": type(error).__name__,
        "x-error-message": str(error)[:1000],
        "x-error-stack": "".join(traceback.format_exception(error))[-4000:],
        "x-error-time": int(time.time()),
    }
    properties.expiration = properties.user_id = None
    properties.delivery_mode = 2
    try:
        with pika.BlockingConnection(BROKER) as connection, connection.channel() as publisher:
            publisher.confirm_delivery()
            publisher.basic_publish("orders.queue.dlx.failed", method.routing_key, body, properties, mandatory=True)
        return True
    except UnroutableError:
        pass  # This was not the last attempt.
    except Exception:
        logging.exception("cannot report the failure")
    return False


with pika.BlockingConnection(BROKER) as connection:
    channel = connection.channel()
    channel.basic_qos(prefetch_count=10)
    channel.basic_consume("orders.queue", on_message)
    channel.start_consuming()
