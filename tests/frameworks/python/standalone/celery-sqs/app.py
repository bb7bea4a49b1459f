"""A Celery application on SQS. It leaves a failed task to the redrive policy of the queue `orders`.

By default, Celery deletes a task before it runs, so no task would reach the dead-letter queue.
"""

import os
import sys
from pathlib import Path
from urllib.parse import urlsplit

from celery import Celery

app = Celery("app", broker=f"sqs://{urlsplit(os.environ['AWS_ENDPOINT_URL']).netloc}")
app.conf.broker_transport_options = {"region": os.environ["AWS_REGION"], "is_secure": False}
app.conf.task_default_queue = "orders"
app.conf.task_acks_late = True
app.conf.task_acks_on_failure = False


@app.task
def charge(customer, **order):
    line = f"{customer} {order['orderId']} {order['currency']}\n"
    if order["currency"] != "EUR" and not Path("exchange-rates").exists():
        raise LookupError(f"no exchange rate for {order['currency']}")
    with Path("charged").open("a") as charged:
        charged.write(line)


if sys.argv[-1] == "publish":
    charge.delay("acme", orderId="order-1")
    charge.delay("globex", orderId="order-2")
    charge.delay("initech", orderId="order-3", currency="USD")
