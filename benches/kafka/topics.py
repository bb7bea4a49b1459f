"""A work topic and its dead-letter topic on the Kafka of hack/dev."""

import os
import sys
import time
from collections.abc import Iterable, Iterator
from contextlib import contextmanager

from confluent_kafka import Producer, TopicPartition  # type: ignore[import-not-found]
from confluent_kafka.admin import AdminClient, NewTopic, OffsetSpec  # type: ignore[import-not-found]

from benches.measurement import body

ADDRESS = os.environ["REDRIVE_KAFKA"]
WORK_TOPIC = f"bench-{os.getpid()}"
DEAD_LETTER_TOPIC = f"{WORK_TOPIC}-dlt"
PARTITIONS = 12
ERRORS = ["java.net.ConnectException", "java.sql.SQLException", "shop.StockException", "shop.PriceException"]

Headers = dict[str, str | bytes]

admin = AdminClient({"bootstrap.servers": ADDRESS})


def delete_topic(name: str) -> None:
    admin.delete_topics([name])[name].exception()


@contextmanager
def new_topic(name: str) -> Iterator[None]:
    topic = NewTopic(name, PARTITIONS, config={"file.delete.delay.ms": "0"})
    admin.create_topics([topic])[name].result()
    try:
        while name not in admin.list_topics().topics:
            time.sleep(0.1)
        yield
    finally:
        delete_topic(name)


def require_count(topic: str, expected: int) -> None:
    ends = admin.list_offsets({TopicPartition(topic, number): OffsetSpec.latest() for number in range(PARTITIONS)})
    count = sum(end.result().offset for end in ends.values())
    if count != expected:
        sys.exit(f"{topic} has {count} records instead of {expected}")


def produce(topic: str, records: Iterable[tuple[int, str, Headers]]) -> None:
    """Each record is a number, a key and headers. The number chooses its body and its partition."""
    producer = Producer({"bootstrap.servers": ADDRESS, "enable.idempotence": True})
    for number, key, headers in records:
        producer.produce(topic, body(number), key, number % PARTITIONS, headers=headers)
        while len(producer) > 50_000:
            producer.poll(0.01)
    producer.flush()


def failure_headers(number: int) -> Headers:
    """The causes alternate within each partition."""
    partition = number % PARTITIONS
    return {
        "kafka_dlt-exception-fqcn": ERRORS[(number // PARTITIONS + partition) % len(ERRORS)],
        "kafka_dlt-exception-message": f"order {number} was not reserved",
        "kafka_dlt-original-topic": WORK_TOPIC,
        "kafka_dlt-original-partition": partition.to_bytes(4, "big"),
        "kafka_dlt-original-offset": (number // PARTITIONS).to_bytes(8, "big"),
    }


def fill(count: int) -> None:
    produce(DEAD_LETTER_TOPIC, ((number, f"order-{number}", failure_headers(number)) for number in range(count)))
    require_count(DEAD_LETTER_TOPIC, count)


def fill_work_topic(failed: int, later: int) -> int:
    """The records that `fill` has failed, then later ones. Returns how many failed records have a newer one."""
    total = failed + later
    outdated = range(0, failed, 10)
    produce(WORK_TOPIC, ((number, f"order-{number}", {}) for number in [*range(total - len(outdated)), *outdated]))
    require_count(WORK_TOPIC, total)
    return len(outdated)


@contextmanager
def replay_target(expected: int) -> Iterator[None]:
    """A new work topic that must receive `expected` records. Deletes the ledger, so that a replay can be repeated."""
    with new_topic(WORK_TOPIC):
        try:
            yield
        finally:
            delete_topic(f"{DEAD_LETTER_TOPIC}.redrive")
        require_count(WORK_TOPIC, expected)
