"""plain_replay.py FROM TO: the script that a team would write. Ten threads receive, send and delete in batches."""

import sys
from concurrent.futures import ThreadPoolExecutor

import boto3  # type: ignore[import-not-found]

THREADS = 10

sqs = boto3.client("sqs")


def move(source: str, target: str) -> None:
    options = {"MaxNumberOfMessages": 10, "WaitTimeSeconds": 1, "MessageAttributeNames": ["All"]}
    while messages := sqs.receive_message(QueueUrl=source, **options).get("Messages"):
        entries = [
            {"Id": str(index), "MessageBody": message["Body"], "MessageAttributes": message["MessageAttributes"]}
            for index, message in enumerate(messages)
        ]
        sent = sqs.send_message_batch(QueueUrl=target, Entries=entries)["Successful"]
        receipts = [{"Id": one["Id"], "ReceiptHandle": messages[int(one["Id"])]["ReceiptHandle"]} for one in sent]
        sqs.delete_message_batch(QueueUrl=source, Entries=receipts)


def main() -> None:
    source, target = (sqs.get_queue_url(QueueName=name)["QueueUrl"] for name in sys.argv[1:])
    with ThreadPoolExecutor(THREADS) as pool:
        for thread in [pool.submit(move, source, target) for _ in range(THREADS)]:
            thread.result()


if __name__ == "__main__":
    main()
