"""A Celery application with one task."""

import os
import sys

from celery import Celery

app = Celery("app", broker=os.environ["AMQP_URL"])
# <quickstart> 1 declaration
# </quickstart>
# <quickstart> 2
# </quickstart>
# <quickstart> 3
# </quickstart>


class InvalidOrder(Exception):
    pass


def process(name):
    print(f"GOT {name}\n", end="")
    if name.startswith("bad") and "REPAIRED" not in os.environ:
        raise InvalidOrder(f"can't handle {name}") from ValueError("no stock " * 999)


# <quickstart> 4
@app.task
# </quickstart>
def handle(name):
    process(name)


if sys.argv[-1] == "publish":
    for number in range(20):
        handle.delay(f"{'bad' if number % 4 == 1 else 'ok'}-{number:02}")
