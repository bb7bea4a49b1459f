"""Dead letters of Spring Kafka, their ledger with a reopened record as a file and as a topic, and the audit topic."""

import base64
import os

import confluent_kafka as kafka
from confluent_kafka import admin
from recording import ORDERS, UNATTENDED, VARIED_BODIES

TOPIC = "released-orders"
DLT = "released-orders-dlt"
LEDGER = f"{DLT}.redrive"
AUDIT = "released-audit"
LEDGER_FILE = "--ledger-file=ledger-file.jsonl"
TIMEOUT = 60
VARIED = "released-varied-dlt"
VARIED_HEADERS = [
    [],
    [("", "a header without a name")],
    [("", "first"), ("a", None), ("", None), ("a", "")],
    [("x-error-type", "KeyError"), ("x-error-message", "'currency'")],
    [("x-exception-fqcn", "shop.NoStock"), ("x-original-topic", TOPIC), ("x-original-offset", (7).to_bytes(8))],
    [("__connect.errors.topic", TOPIC), ("__connect.errors.exception.class.name", "shop.DataException")],
    [("__streams.errors.topic", TOPIC), ("__streams.errors.exception", "shop.StreamsException")],
    [("__dlq.errors.topic", TOPIC), ("__dlq.errors.delivery.count", "5"), ("__dlq.errors.group", "billing")],
    [("dead-letter-topic", TOPIC), ("dead-letter-exception-class-name", "shop.Late"), ("dead-letter-reason", "late")],
    [("source_topic", TOPIC), ("source_consumer_group", "billing"), ("source_key", "k"), ("source_attempts", "3")],
    [("original_partition", "0"), ("original_offset", "7")],
]


def spring_headers(offset):
    return [
        ("kafka_dlt-exception-fqcn", "java.io.IOException"),
        ("kafka_dlt-exception-message", "no answer"),
        ("kafka_dlt-original-topic", TOPIC),
        ("kafka_dlt-original-partition", bytes(4)),
        ("kafka_dlt-original-offset", offset.to_bytes(8)),
        ("kafka_dlt-original-consumer-group", "billing"),
    ]


def produce_dead_letters(settings):
    producer = kafka.Producer(settings)
    for number, order in enumerate(ORDERS):
        headers = [*spring_headers(number), ("repeated", b"\x00\xff"), ("repeated", None)]
        producer.produce(DLT, key=f"key-{number}", value=order, headers=headers)
    assert producer.flush(TIMEOUT) == 0


def encode(data):
    return None if data is None else base64.b64encode(data).decode()


def read_topic(settings, topic):
    """Each record, in the format of `TestRecord::from_json`."""
    consumer = kafka.Consumer(settings | {"group.id": "released", "enable.auto.commit": False})
    partition = kafka.TopicPartition(topic, 0, kafka.OFFSET_BEGINNING)
    _, end = consumer.get_watermark_offsets(partition, TIMEOUT)
    consumer.assign([partition])
    for record in consumer.consume(end, TIMEOUT):
        yield {
            "partition": record.partition(),
            "offset": record.offset(),
            "timestamp": record.timestamp()[1],
            "key": encode(record.key()),
            "value": encode(record.value()),
            "headers": [(name, encode(value)) for name, value in record.headers() or []],
        }
    consumer.close()


def replay_and_reopen_last(recording, queue):
    last = f"--message-id=0:{len(ORDERS) - 1}"
    exported = recording.redrive("export", *queue, last)
    recording.redrive("replay", *queue, last, LEDGER_FILE, *UNATTENDED, "--no-archive", "--audit-file=unused.jsonl")
    (recording.folder / "unused.jsonl").unlink()
    recording.redrive("restore", *queue, "-", text=exported)


def record_varied(recording, settings):
    """The first record is replayed, so the export leaves it out. The last one is its copy, which has failed again."""
    queue = ["--broker", f"kafka://{settings['bootstrap.servers']}", "--queue", VARIED]
    producer = kafka.Producer(settings)
    producer.produce(VARIED, key="key-0", value=ORDERS[0], headers=spring_headers(0))
    for headers in VARIED_HEADERS:
        producer.produce(VARIED, value=ORDERS[0], headers=headers)
    for body in [None, *VARIED_BODIES]:
        producer.produce(VARIED, key=body, value=body)
    assert producer.flush(TIMEOUT) == 0

    unused = {"--ledger-file": "unused-ledger.jsonl", "--audit-file": "unused-audit.jsonl"}
    files = [f"{flag}={name}" for flag, name in unused.items()]
    recording.redrive("replay", *queue, "--message-id=0:0", *UNATTENDED, "--no-archive", *files)
    for name in unused.values():
        (recording.folder / name).unlink()
    *_, copy = read_topic(settings, TOPIC)
    kept = [(name, base64.b64decode(value)) for name, value in copy["headers"]]
    producer.produce(VARIED, key="key-0", value=ORDERS[0], headers=kept + spring_headers(copy["offset"]))
    assert producer.flush(TIMEOUT) == 0

    recording.write_lines("varied-messages.jsonl", read_topic(settings, VARIED))
    recording.write("varied-export.jsonl", recording.redrive("export", *queue))


def record(recording):
    address = os.environ["REDRIVE_KAFKA"]
    settings = {"bootstrap.servers": address}
    client = admin.AdminClient(settings)
    for created in client.create_topics([admin.NewTopic(name, 1) for name in (TOPIC, DLT, VARIED)]).values():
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
            recording.write_lines(f"{name}-topic.jsonl", read_topic(settings, topic))
        record_varied(recording, settings)
    finally:
        for deleted in client.delete_topics([TOPIC, DLT, LEDGER, AUDIT, VARIED, f"{VARIED}.redrive"]).values():
            deleted.exception()
