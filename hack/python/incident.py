"""incident.py AMQP_URI WORK_QUEUE [COUNT]: a sample incident, for the console's demo, tests and benchmark.

Replaces the messages in the DLQ with dead letters of three causes, with the headers that retries would have left. Then
prints "ready", and consumes the work queue as the repaired application does.
"""

import json
import random
import sys
import time
import uuid
from datetime import UTC, datetime

import pika  # type: ignore[import-not-found]

DELAYS = [1, 2, 4, 8]
TENANTS = ["acme", "globex", "initech"]
TRACE = """Traceback (most recent call last):
  File "/app/orders/consumer.py", line 48, in handle
    place_order(json.loads(body))
  File "/app/orders/service.py", line {line}, in place_order
    {statement}
{kind}: {message}"""


def failure(number: int, chance: random.Random) -> tuple[int, str, dict[str, str]]:
    """The age in seconds, the tenant, and the headers of the error. Of 100 messages 81, 16 and 3 share a cause."""
    tenant = chance.choice(TENANTS)
    if number % 100 < 81:
        age, line = int(chance.triangular(600, 4_200, 3_000)), 71
        kind, statement = "OperationalError", "with pool.connection() as connection:"
        message = f'connection to server at "10.0.3.{chance.randint(2, 9)}", port 5432 failed: Connection refused'
    elif number % 100 < 97:
        age, line, tenant = chance.randint(60, 14_000), 74, "acme"
        kind, statement = "UniqueViolation", "connection.execute(INSERT_ORDER, order)"
        message = f"duplicate key value: Key (order_id)=({uuid.UUID(int=chance.getrandbits(128))}) already exists."
    else:
        age, line = chance.randint(60, 28_000), 66
        kind, statement, message = "KeyError", 'currency = order["currency"]', "'currency'"
    stack = TRACE.format(line=line, statement=statement, kind=kind, message=message)
    return age, tenant, {"x-error-type": kind, "x-error-message": message, "x-error-stack": stack}


def deaths(queue: str, published: int) -> list[dict[str, object]]:
    """The header x-death after all retries, the newest first."""

    def death(name: str, reason: str, count: int, second: int) -> dict[str, object]:
        route = {"exchange": "orders.exchange", "routing-keys": ["orders.created"]}
        when = datetime.fromtimestamp(published + second, UTC)
        return {"queue": name, "reason": reason, "count": count, "time": when, **route}

    delays = [death(f"{queue}.retry.{n}", "expired", 1, sum(DELAYS[: n + 1])) for n in range(len(DELAYS))]
    return [*reversed(delays), death(queue, "rejected", len(DELAYS), 0)]


def main(uri: str, queue: str, count: str = "2000") -> None:
    chance, now = random.Random(1), int(time.time())
    channel = pika.BlockingConnection(pika.URLParameters(uri)).channel()
    channel.queue_purge(f"{queue}.dlq")
    failures = sorted((failure(number, chance) for number in range(int(count))), key=lambda one: -one[0])
    for number, (age, tenant, error) in enumerate(failures, start=48_001):
        published = now - age - sum(DELAYS)
        headers = {**error, "x-error-time": now - age, "x-death": deaths(queue, published), "tenant": tenant}
        order = {"id": number, "tenant": tenant, "items": [{"sku": f"A-{number % 97}", "quantity": 2}], "total": 59.9}
        properties = pika.BasicProperties(
            "application/json", message_id=f"order-{number}", timestamp=published, headers=headers, delivery_mode=2
        )
        channel.basic_publish("", f"{queue}.dlq", json.dumps(order), properties)
    while channel.queue_declare(f"{queue}.dlq", passive=True).method.message_count < int(count):
        time.sleep(0.2)
    channel.basic_consume(queue, lambda _, method, *__: channel.basic_ack(method.delivery_tag))
    print("ready", flush=True)
    channel.start_consuming()


if __name__ == "__main__":
    main(*sys.argv[1:])
