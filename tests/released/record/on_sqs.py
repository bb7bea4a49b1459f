"""Dead letters with typed attributes, on the imitation of SQS."""

import base64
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
FUNCTION = f"arn:aws:lambda:{REGION}:{ACCOUNT}:function:bill"
INVOCATION = {"requestContext": {"functionArn": FUNCTION, "condition": "RetriesExhausted"}, "requestPayload": {}}
NOTIFICATION = {"Type": "Notification", "MessageId": "n1", "TopicArn": f"arn:aws:sns:{REGION}:{ACCOUNT}:orders"}
# The body and the string attributes that each writer of dead letters sends.
VARIED = [
    (ORDERS[0], {}),
    (ORDERS[0], {"x-error-type": "KeyError", "x-error-message": "'currency'"}),
    (ORDERS[0], {"ERROR_CODE": "NO_PERMISSIONS", "ERROR_MESSAGE": "denied", "TARGET_ARN": FUNCTION}),
    (ORDERS[0], {"ERROR_CODE": "THROTTLING", "SCHEDULE_ARN": f"arn:aws:scheduler:{REGION}:{ACCOUNT}:schedule/a/b"}),
    (ORDERS[0], {"RequestID": "r1", "ErrorCode": "200", "ErrorMessage": "Task timed out after 3.00 seconds"}),
    (json.dumps(INVOCATION | {"responsePayload": {"errorType": "KeyError", "errorMessage": "'currency'"}}), {}),
    (json.dumps(INVOCATION | {"KinesisBatchInfo": {"shardId": "shardId-0"}}), {}),
    (json.dumps(NOTIFICATION | {"Message": ORDERS[0]}), {}),
]
TRACE = {"AWSTraceHeader": {"DataType": "String", "StringValue": "Root=1-5759e988-bd862e3fe1be46a994272793"}}


def count_visible(sqs, url):
    attributes = sqs.get_queue_attributes(QueueUrl=url, AttributeNames=["All"])["Attributes"]
    return int(attributes["ApproximateNumberOfMessages"])


def receive_all(sqs, url):
    """Each message as SQS returns it, with binary attributes in Base64."""
    names = {"MessageSystemAttributeNames": ["All"], "MessageAttributeNames": ["All"]}
    while messages := sqs.receive_message(QueueUrl=url, WaitTimeSeconds=2, **names).get("Messages"):
        for message in messages:
            sqs.delete_message(QueueUrl=url, ReceiptHandle=message.pop("ReceiptHandle"))
            yield json.loads(json.dumps(message, default=lambda data: base64.b64encode(data).decode()))


def record_varied(recording, sqs, dlq):
    """Adds the messages of other writers to those of the redrive policy, and one of a FIFO queue."""
    for body, texts in VARIED:
        attributes = {name: {"DataType": "String", "StringValue": text} for name, text in texts.items()}
        sqs.send_message(QueueUrl=dlq, MessageBody=body, MessageAttributes=attributes, MessageSystemAttributes=TRACE)
    fifo = sqs.create_queue(QueueName="orders-dlq.fifo", Attributes={"FifoQueue": "true"})["QueueUrl"]
    try:
        sqs.send_message(QueueUrl=fifo, MessageBody=ORDERS[0], MessageGroupId="acme", MessageDeduplicationId="d1")
        for prefix, url in {"varied": dlq, "fifo": fifo}.items():
            queue = ["--broker", f"sqs://{REGION}", "--queue", url.rpartition("/")[2]]
            recording.write(f"{prefix}-export.jsonl", recording.redrive("export", *queue))
            recording.write_lines(f"{prefix}-messages.jsonl", receive_all(sqs, url))
    finally:
        sqs.delete_queue(QueueUrl=fifo)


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
        record_varied(recording, sqs, dlq)
    finally:
        for url in (source, dlq):
            sqs.delete_queue(QueueUrl=url)
