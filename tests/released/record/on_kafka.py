"""Dead letters of Spring Kafka, their ledger with a reopened record as a file and as a topic, and the audit topic."""

import base64
import json
import os

import confluent_kafka as kafka
from confluent_kafka import admin
from recording import ORDERS, UNATTENDED

TOPIC = "released-orders"
DLT = "released-orders-dlt"
LEDGER = f"{DLT}.redrive"
AUDIT = "released-audit"
LEDGER_FILE = "--ledger=ledger-file.jsonl"
TIMEOUT = 60


def produce_dead_letters(settings):
    producer = kafka.Producer(settings)
    for number, order in enumerate(ORDERS):
        headers = [
            ("kafka_dlt-exception-fqcn", "java.io.IOException"),
            ("kafka_dlt-exception-message", "no answer"),
            ("kafka_dlt-original-topic", TOPIC),
            ("kafka_dlt-original-partition", bytes(4)),
            ("kafka_dlt-original-offset", number.to_bytes(8)),
            ("kafka_dlt-original-consumer-group", "billing"),
            ("repeated", b"\x00\xff"),
            ("repeated", None),
        ]
        producer.produce(DLT, key=f"key-{number}", value=order, headers=headers)
    assert producer.flush(TIMEOUT) == 0


def encode(data):
    return None if data is None else base64.b64encode(data).decode()


def read_topic(settings, topic):
    """One line for each record, in the format of `TestRecord::from_json`."""
    consumer = kafka.Consumer(settings | {"group.id": "released", "enable.auto.commit": False})
    partition = kafka.TopicPartition(topic, 0, kafka.OFFSET_BEGINNING)
    _, end = consumer.get_watermark_offsets(partition, TIMEOUT)
    consumer.assign([partition])
    for record in consumer.consume(end, TIMEOUT):
        fields = {
            "partition": record.partition(),
            "offset": record.offset(),
            "timestamp": record.timestamp()[1],
            "key": encode(record.key()),
            "value": encode(record.value()),
            "headers": [(name, encode(value)) for name, value in record.headers() or []],
        }
        yield json.dumps(fields) + "\n"
    consumer.close()


def replay_and_reopen_last(recording, queue):
    last = f"--message-id=0:{len(ORDERS) - 1}"
    exported = recording.redrive("export", *queue, last)
    recording.redrive("replay", *queue, last, LEDGER_FILE, *UNATTENDED, "--no-archive", "--audit-file=unused.jsonl")
    (recording.folder / "unused.jsonl").unlink()
    recording.redrive("restore", *queue, "-", text=exported)


def record(recording):
    address = os.environ["REDRIVE_KAFKA"]
    settings = {"bootstrap.servers": address}
    client = admin.AdminClient(settings)
    for created in client.create_topics([admin.NewTopic(name, 1) for name in (TOPIC, DLT)]).values():
        created.result()
    queue = ["--broker", f"kafka://{address}", "--queue", DLT]
    spec = {
        "broker": {"kafka": {"secretRef": {"name": "broker"}, "consumerGroup": "billing"}},
        "source": {"ownership": "External", "queue": {"name": TOPIC}},
        "deadLetter": {"ownership": "External", "name": DLT},
    }
    try:
        produce_dead_letters(settings)
        # These replays write both ledgers, and the operator only the topic.
        replay_and_reopen_last(recording, queue)
        recording.replay_one(*queue, LEDGER_FILE)
        with recording.pipeline(spec, {"bootstrapServers": address}, "--audit-secret=broker", f"--audit-topic={AUDIT}"):
            recording.record_plan()
        recording.write("export.jsonl", recording.redrive("export", *queue))
        for name, topic in {"dead-letter": DLT, "ledger": LEDGER, "audit": AUDIT}.items():
            recording.write(f"{name}-topic.jsonl", "".join(read_topic(settings, topic)))
    finally:
        for deleted in client.delete_topics([TOPIC, DLT, LEDGER, AUDIT]).values():
            deleted.exception()
