"""kafka_client.py ADDRESS PREFIX: acts on Kafka for kafka.rs, with another client library than Redrive's.

Each line of the input calls a method of Client, and gets one line as its answer. Bytes are written as base64.
At the end of the input, everything whose name begins with PREFIX is deleted.
"""

import base64
import json
import sys
import threading
import time
import uuid
from concurrent.futures import ThreadPoolExecutor, wait

import confluent_kafka as kafka
from confluent_kafka import admin

TIMEOUT = 120
SCRAM = admin.ScramMechanism.SCRAM_SHA_512


def encode(data):
    return None if data is None else base64.b64encode(data).decode()


def decode(text):
    return None if text is None else base64.b64decode(text)


def results(futures):
    return [future.result(TIMEOUT) for future in futures.values()]


def wait_until(condition):
    """A broker learns of a change shortly after the controller has confirmed it."""
    deadline = time.monotonic() + TIMEOUT
    while True:
        error = None
        try:
            if condition():
                return
        except kafka.KafkaException as raised:
            error = raised
        if time.monotonic() > deadline:
            raise TimeoutError(f"the broker doesn't show the change: {error}")
        time.sleep(0.02)


def to_json(record):
    return {
        "key": encode(record.key()),
        "value": encode(record.value()),
        "headers": [[name, encode(value)] for name, value in record.headers() or []],
        "partition": record.partition(),
        "offset": record.offset(),
        "timestamp": record.timestamp()[1],
    }


def spring_headers(record, group):
    kept = [header for header in record.headers() or [] if not header[0].startswith("kafka_dlt-exception-")]
    return kept + [
        ("kafka_dlt-exception-fqcn", "java.lang.IllegalStateException"),
        ("kafka_dlt-exception-message", "still broken"),
        ("kafka_dlt-original-topic", record.topic()),
        ("kafka_dlt-original-partition", record.partition().to_bytes(4, "big")),
        ("kafka_dlt-original-offset", record.offset().to_bytes(8, "big")),
        ("kafka_dlt-original-consumer-group", group),
    ]


class Member(threading.Thread):
    """A member of a group. It reads nothing if `handle` is None."""

    def __init__(self, consumer, topic, handle):
        super().__init__(daemon=True)
        self.consumer = consumer
        self.handle = handle
        self.joined = threading.Event()
        self.stopped = threading.Event()
        consumer.subscribe([topic], on_assign=lambda *_: self.joined.set())

    def run(self):
        while not self.stopped.is_set():
            records = [record for record in self.consumer.consume(100, 0.05) if not record.error()]
            if records and self.handle:
                self.handle(records)
                self.consumer.commit(asynchronous=False)
        self.consumer.close()


class Client:
    def __init__(self, address, prefix):
        self.settings = {"bootstrap.servers": address, "log_level": 2, "allow.auto.create.topics": False}
        self.prefix = prefix
        self.admin = admin.AdminClient(self.settings)
        self.members = {}
        self.users = []
        self.open_transactions = []

    def new_producer(self, settings=None):
        ordered = {"max.in.flight": 1, "message.max.bytes": 1 << 26}
        return kafka.Producer(self.settings | ordered | (settings or {}))

    def new_consumer(self, group):
        settings = {
            "group.id": group,
            "auto.offset.reset": "earliest",
            "enable.auto.commit": False,
            "enable.partition.eof": True,
            "fetch.wait.max.ms": 100,
        }
        return kafka.Consumer(self.settings | settings)

    def all_topics(self):
        return self.admin.list_topics(timeout=TIMEOUT).topics

    def topics(self):
        return sorted(name for name in self.all_topics() if name.removeprefix("dlq.").startswith(self.prefix))

    def leader(self, topic, partition):
        return self.all_topics()[topic].partitions[partition].leader

    def replicas(self, topic: str) -> int:
        return len(self.all_topics()[topic].partitions[0].replicas)

    def create_topic(self, topic, partitions, configs, replicas: int = -1):
        results(self.admin.create_topics([admin.NewTopic(topic, partitions, replicas, config=dict(configs))]))
        wait_until(lambda: topic in self.all_topics())
        ends = {kafka.TopicPartition(topic, number): admin.OffsetSpec.latest() for number in range(partitions)}
        wait_until(lambda: results(self.admin.list_offsets(ends)))

    def delete_topic(self, topic):
        if topic in self.all_topics():
            results(self.admin.delete_topics([topic]))
            wait_until(lambda: topic not in self.all_topics())

    def config(self, topic, key):
        return results(self.admin.describe_configs([admin.ConfigResource("topic", topic)]))[0][key].value

    def set_config(self, topic, key, value):
        entry = admin.ConfigEntry(key, value, incremental_operation=admin.AlterConfigOpType.SET)
        resource = admin.ConfigResource("topic", topic, incremental_configs=[entry])
        results(self.admin.incremental_alter_configs([resource]))
        wait_until(lambda: self.config(topic, key) == value)

    def delete_records(self, topic, partition, before):
        results(self.admin.delete_records([kafka.TopicPartition(topic, partition, before)]))

    def produce(self, topic, records, transaction):
        settings = {"transactional.id": uuid.uuid4().hex, "transaction.timeout.ms": 600_000}
        producer = self.new_producer(transaction and settings)
        producer.list_topics(topic, TIMEOUT)
        if transaction:
            producer.init_transactions(TIMEOUT)
            producer.begin_transaction()
        errors = []
        for record in records:
            producer.produce(
                topic,
                key=decode(record["key"]),
                value=decode(record["value"]),
                headers=[(name, decode(value)) for name, value in record["headers"]],
                partition=record["partition"],
                timestamp=record["timestamp"] or 0,
                on_delivery=lambda error, _: errors.append(error),
            )
        assert producer.flush(TIMEOUT) == 0 and not any(errors), set(map(str, errors))
        if transaction == "Commit":
            producer.commit_transaction(TIMEOUT)
        elif transaction == "Abort":
            producer.abort_transaction(TIMEOUT)
        elif transaction == "LeaveOpen":
            self.open_transactions.append(producer)

    def records(self, topic):
        unread = set(self.all_topics()[topic].partitions)
        consumer = self.new_consumer(self.prefix + "never-joined")
        consumer.list_topics(topic, TIMEOUT)
        consumer.assign([kafka.TopicPartition(topic, number, kafka.OFFSET_BEGINNING) for number in unread])
        # Only an empty fetch reports the end of a partition, so a growing one would be read until its writer stops.
        latest = {kafka.TopicPartition(topic, number): admin.OffsetSpec.latest() for number in unread}
        ends = {key.partition: end.result(TIMEOUT).offset for key, end in self.admin.list_offsets(latest).items()}
        records = []
        while unread:
            record = consumer.poll(TIMEOUT)
            assert record is not None, f"partitions {unread} don't end"
            if not record.error():
                records.append(to_json(record))
                if record.offset() >= ends[record.partition()]:
                    unread.discard(record.partition())
            elif record.error().code() == kafka.KafkaError._PARTITION_EOF:
                unread.discard(record.partition())
            else:
                raise kafka.KafkaException(record.error())
        consumer.close()
        return sorted(records, key=lambda record: (record["partition"], record["offset"]))

    def commit(self, group, topic, partition, offset):
        offsets = kafka.ConsumerGroupTopicPartitions(group, [kafka.TopicPartition(topic, partition, offset)])
        wait_until(lambda: not results(self.admin.alter_consumer_group_offsets([offsets]))[0].topic_partitions[0].error)

    def create_groups(self, topic, count):
        with ThreadPoolExecutor(20) as pool:
            list(pool.map(lambda number: self.commit(f"{self.prefix}group-{number}", topic, 0, 0), range(count)))

    def join(self, group, topic, handle=None):
        member = Member(self.new_consumer(group), topic, handle)
        self.members.setdefault(group, []).append(member)
        member.start()
        assert member.joined.wait(TIMEOUT), "the member got no partitions"

    def consume(self, group, topic, dead_letter_topic, failing_values):
        producer = self.new_producer()

        def handle(records):
            for record in records:
                if dead_letter_topic and (failing_values is None or record.value().decode() in failing_values):
                    headers = spring_headers(record, group)
                    producer.produce(dead_letter_topic, record.value(), record.key(), headers=headers)
            assert producer.flush(TIMEOUT) == 0

        if dead_letter_topic:
            producer.list_topics(dead_letter_topic, TIMEOUT)
        self.join(group, topic, handle)

    def leave(self, group):
        for member in self.members.pop(group):
            member.stopped.set()
            member.join()

    def create_user(self, name, password):
        credential = admin.UserScramCredentialUpsertion(name, admin.ScramCredentialInfo(SCRAM, 4096), password.encode())
        results(self.admin.alter_user_scram_credentials([credential]))
        self.users.append(name)
        wait_until(lambda: results(self.admin.describe_user_scram_credentials([name])))

    def set_acl(self, user, resource, operation, is_allowed):
        fields = [*resource, f"User:{user}", "*", operation, "ALLOW"]
        matching = admin.AclBindingFilter(*fields)
        if is_allowed:
            results(self.admin.create_acls([admin.AclBinding(*fields)]))
        else:
            results(self.admin.delete_acls([matching]))
        wait_until(lambda: bool(self.admin.describe_acls(matching).result()) == is_allowed)

    def clean_up(self):
        for group in list(self.members):
            self.leave(group)
        for producer in self.open_transactions:
            producer.abort_transaction(TIMEOUT)
        for user in self.users:
            acls = admin.AclBindingFilter("ANY", None, "ANY", f"User:{user}", None, "ANY", "ANY")
            results(self.admin.delete_acls([acls]))
            results(self.admin.alter_user_scram_credentials([admin.UserScramCredentialDeletion(user, SCRAM)]))
        if topics := self.topics():
            results(self.admin.delete_topics(topics))
        listed = self.admin.list_consumer_groups().result().valid
        if groups := [group.group_id for group in listed if group.group_id.startswith(self.prefix)]:
            # The group of a killed application still has members, and stays.
            wait(self.admin.delete_consumer_groups(groups).values())


def main():
    client = Client(*sys.argv[1:])
    try:
        for line in sys.stdin:
            method, *arguments = json.loads(line)
            try:
                answer = {"Ok": getattr(client, method)(*arguments)}
            except Exception as error:
                answer = {"Err": f"{method}: {error!r}"}
            print(json.dumps(answer), flush=True)
    finally:
        client.clean_up()


main()
