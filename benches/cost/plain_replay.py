"""plain_replay.py ADDRESS FROM TO COUNT: the script that a team would write, with Redrive's producer guarantees."""

import sys

from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition  # type: ignore[import-not-found]


def main(address: str, source: str, target: str, count: str) -> None:
    server = {"bootstrap.servers": address}
    # By default, librdkafka pauses for a second whenever its buffer is full.
    consumer = Consumer(server | {"group.id": source, "enable.auto.commit": False, "fetch.queue.backoff.ms": 10})
    producer = Producer(server | {"enable.idempotence": True})
    partitions = consumer.list_topics(source).topics[source].partitions
    consumer.assign([TopicPartition(source, partition, OFFSET_BEGINNING) for partition in partitions])
    left = int(count)
    while left:
        for record in consumer.consume(min(left, 500), 1):
            producer.produce(target, record.value(), record.key(), record.partition(), headers=record.headers())
            left -= 1
        producer.poll(0)
        while len(producer) > 50_000:
            producer.poll(0.01)
    producer.flush()
    consumer.close()


if __name__ == "__main__":
    main(*sys.argv[1:])
