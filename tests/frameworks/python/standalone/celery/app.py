"""A Celery application that retries a task, and then rejects it.

Celery has no dead-letter queue by default: it acknowledges a task that has failed.
"""

import os
import sys

from celery import Celery
from kombu import Exchange, Queue

DEAD = Queue("celery.dead", Exchange("dead"), "celery")

app = Celery("app", broker=os.environ["AMQP_URL"])
app.conf.task_queues = [
    Queue("celery", Exchange("celery"), "celery", queue_arguments={"x-dead-letter-exchange": "dead"})
]
app.conf.task_acks_late = True
app.conf.task_acks_on_failure = False


class InvalidOrder(Exception):
    pass


@app.task(autoretry_for=[InvalidOrder], default_retry_delay=1)
def handle(name):
    print(f"GOT {name}\n", end="")
    if name.startswith("bad") and "REPAIRED" not in os.environ:
        raise InvalidOrder(f"can't handle {name}")


if sys.argv[-1] == "publish":
    with app.connection_for_write() as connection:
        DEAD(connection).declare()
    for number in range(20):
        handle.delay(f"{'bad' if number % 4 == 1 else 'ok'}-{number:02}")
