"""kafka_incident.py ADDRESS TOPIC DIRECTORY: the billing application of the demo on Kafka.

Creates TOPIC and TOPIC-dlt anew, publishes 1,000 payments, and prints "ready" when it has tried each of them. Files in
DIRECTORY switch its faults, and it appends each success to the file `charged`. When the database is back, five payments
are sent again with another total. Deletes its topics when it ends.
"""

import json
import signal
import sys
import threading
import time
import traceback
from collections.abc import Iterable
from pathlib import Path

from confluent_kafka import Consumer, Message, Producer  # type: ignore[import-not-found]
from confluent_kafka.admin import AdminClient, NewTopic  # type: ignore[import-not-found]

PAYMENTS = 1_000
CORRECTED_PAYMENTS = range(50, PAYMENTS, 200)
PARTITIONS = 3
GROUP = "shop.billing"
TENANTS = ["acme", "globex", "initech"]


class CardDeclined(Exception):
    pass


def new_payment(number: int) -> dict[str, object]:
    """Of 100 payments, 16 lack a currency and 3 have an expired card."""
    payment = {"id": 48_001 + number, "tenant": TENANTS[number % 3], "total": 59.9, "card": "valid"}
    if number % 100 < 16:
        return payment | {"tenant": "acme"}
    return payment | {"currency": "EUR", "card": "expired" if number % 100 < 19 else "valid"}


def charge(payment: dict[str, object], directory: Path) -> None:
    if (directory / "currency-is-fixed").exists():
        payment.setdefault("currency", "EUR")
    currency = payment["currency"]
    if payment["card"] == "expired":
        raise CardDeclined(f"the card of payment {payment['id']} has expired")
    if (directory / "database-is-down").exists():
        raise ConnectionRefusedError('connection to server at "10.0.3.7", port 5432 failed')
    with (directory / "charged").open("a") as charged:
        print(payment["id"], currency, file=charged)


def failure_headers(record: Message, error: Exception) -> dict[str, str | bytes]:
    """The headers that Spring Kafka would add."""
    return {
        "kafka_dlt-exception-fqcn": type(error).__name__,
        "kafka_dlt-exception-message": str(error),
        "kafka_dlt-exception-stacktrace": traceback.format_exc(),
        "kafka_dlt-original-topic": record.topic(),
        "kafka_dlt-original-partition": record.partition().to_bytes(4, "big"),
        "kafka_dlt-original-offset": record.offset().to_bytes(8, "big"),
        "kafka_dlt-original-consumer-group": GROUP,
    }


class Application:
    def __init__(self, address: str, topic: str, directory: str) -> None:
        self.settings = {"bootstrap.servers": address, "allow.auto.create.topics": False}
        self.admin = AdminClient(self.settings)
        self.producer = Producer(self.settings | {"enable.idempotence": True})
        self.topic = topic
        self.dead_letter_topic = f"{topic}-dlt"
        self.directory = Path(directory)

    def delete_topics(self) -> None:
        topics = [self.topic, self.dead_letter_topic, f"{self.dead_letter_topic}.redrive"]
        for deletion in self.admin.delete_topics(topics).values():
            deletion.exception()  # The topic may be missing.

    def create_topics(self) -> None:
        room_for_traces = {"max.message.bytes": str(2 << 20)}
        topics = [
            NewTopic(self.topic, PARTITIONS),
            NewTopic(self.dead_letter_topic, PARTITIONS, config=room_for_traces),
        ]
        for creation in self.admin.create_topics(topics).values():
            creation.result()
        while self.dead_letter_topic not in self.admin.list_topics().topics:
            time.sleep(0.1)

    def publish(self, payments: Iterable[dict[str, object]]) -> None:
        for payment in payments:
            key = f"payment-{payment['id']}"
            self.producer.produce(self.topic, json.dumps(payment), key, headers={"tenant": payment["tenant"]})
        self.producer.flush()

    def handle(self, record: Message) -> None:
        try:
            charge(json.loads(record.value()), self.directory)
        except (KeyError, CardDeclined, ConnectionRefusedError) as error:
            headers = dict(record.headers() or []) | failure_headers(record, error)
            self.producer.produce(self.dead_letter_topic, record.value(), record.key(), headers=headers)

    def consume(self, stopped: threading.Event) -> None:
        group = {"group.id": GROUP, "auto.offset.reset": "earliest", "enable.auto.commit": False}
        consumer = Consumer(self.settings | group)
        consumer.subscribe([self.topic])
        handled = 0
        corrections = [new_payment(number) | {"total": 49.9} for number in CORRECTED_PAYMENTS]
        while not stopped.is_set():
            if corrections and not (self.directory / "database-is-down").exists():
                self.publish(corrections)
                corrections = []
            records = [record for record in consumer.consume(200, 0.1) if not record.error()]
            if not records:
                continue
            for record in records:
                self.handle(record)
            self.producer.flush()
            consumer.commit(asynchronous=False)
            handled += len(records)
            if handled == PAYMENTS:
                print("ready", flush=True)
        consumer.close()


def main() -> None:
    stopped = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stopped.set())
    application = Application(*sys.argv[1:])
    application.delete_topics()
    application.create_topics()
    application.publish(map(new_payment, range(PAYMENTS)))
    application.consume(stopped)
    application.delete_topics()


if __name__ == "__main__":
    main()
