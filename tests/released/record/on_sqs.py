"""Dead letters with typed attributes, on the imitation of SQS."""

import json
import os

import boto3
from recording import ORDERS

REGION = "eu-west-1"
ACCOUNT = "111122223333"
KEYS = {"AWS_ACCESS_KEY_ID": f"AKIA{ACCOUNT}admin", "AWS_SECRET_ACCESS_KEY": "made-up-secret"}
ATTRIBUTES = {
    "price": {"DataType": "Number.euro", "StringValue": "1.5"},
    "seal": {"DataType": "Binary.gzip", "BinaryValue": b"\x00\xff"},
}
SPEC = {
    "broker": {"sqs": {"region": REGION, "secretRef": {"name": "broker"}}},
    "source": {"ownership": "External", "queue": {"name": "orders"}},
    "deadLetter": {"ownership": "External", "name": "orders-dlq"},
}


def count_visible(sqs, url):
    attributes = sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["All"])["Attributes"]
    return int(attributes["ApproximateNumberOfMessages"])


def record(recording):
    endpoint = os.environ["REDRIVE_SQS"]
    os.environ.update(KEYS, AWS_ENDPOINT_URL=endpoint, AWS_EC2_METADATA_DISABLED="true")
    sqs = boto3.client("sqs", region_name=REGION, endpoint_url=endpoint)
    dlq = sqs.create_queue(QueueName="orders-dlq", Attributes={"MessageRetentionPeriod": "1209600"})["QueueUrl"]
    policy = {"deadLetterTargetArn": f"arn:aws:sqs:{REGION}:{ACCOUNT}:orders-dlq", "maxReceiveCount": 2}
    attributes = {"RedrivePolicy": json.dumps(policy), "VisibilityTimeout": "1"}
    source = sqs.create_queue(QueueName="orders", Attributes=attributes)["QueueUrl"]
    queue = ["--broker", f"sqs://{REGION}", "--queue", "orders-dlq"]
    try:
        for order in ORDERS:
            sqs.send_message(QueueUrl=source, MessageBody=order, MessageAttributes=ATTRIBUTES)
        while count_visible(sqs, dlq) < len(ORDERS):
            sqs.receive_message(QueueUrl=source, MaxNumberOfMessages=10, WaitTimeSeconds=1)
        recording.replay_one(*queue)
        with recording.pipeline(SPEC, KEYS):
            recording.record_plan()
        recording.write("export.jsonl", recording.redrive("export", *queue))
    finally:
        for url in (source, dlq):
            sqs.delete_queue(QueueUrl=url)
