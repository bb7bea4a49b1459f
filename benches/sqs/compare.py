"""Counts the requests of `redrive inspect`, and compares `redrive replay` with plain_replay.py, on the SQS of hack/dev.

The messages have 1 KiB of JSON and one attribute, and a redrive policy has moved them. The proxy counts the requests.
The replays go straight to ElasticMQ, because the proxy would be the slowest part. Times are medians of alternating
runs. A replay includes its plan, archive and audit file. Fails if a target is missed.
"""

import argparse
import json
import os
import sys
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from http.client import HTTPConnection
from pathlib import Path
from typing import Any

from benches.measurement import (
    Measurement,
    body,
    measure,
    measure_inspect,
    print_header,
    print_row,
    report_target,
    summarize,
)
from hack.sqs_proxy.elasticmq import ElasticMq
from hack.sqs_proxy.protocol import REGION, Json

PROXY = os.environ["REDRIVE_SQS"]
ELASTICMQ = os.environ["REDRIVE_ELASTICMQ"]
# The account of ElasticMQ, and of the key that `hack/dev env` exports.
ACCOUNT = "000000000000"
WORK_QUEUE = f"bench-{os.getpid()}"
DLQ = f"{WORK_QUEUE}-dlq"
BATCH_ENTRIES = 10

MAX_REQUESTS_PER_MESSAGE = 0.25
MAX_RATIO = 1
MAX_MIB = 100

Client = Callable[[str, Json], Any]

call_elasticmq = ElasticMq(int(ELASTICMQ.rpartition(":")[2])).call


def call_proxy(action: str, request: Json) -> Any:
    with closing(HTTPConnection(PROXY.removeprefix("http://"))) as connection:
        connection.request("POST", f"/test/{ACCOUNT}/{action}", json.dumps(request).encode())
        response = connection.getresponse()
        if response.status != 200:
            sys.exit(f"{action}: {response.read().decode()}")
        return json.load(response)


def count_messages(call: Client, name: str) -> tuple[int, int]:
    """The visible and the hidden messages."""
    queue = call("GetQueueUrl", {"QueueName": name})
    attributes = call("GetQueueAttributes", queue | {"AttributeNames": ["All"]})["Attributes"]
    return int(attributes["ApproximateNumberOfMessages"]), int(attributes["ApproximateNumberOfMessagesNotVisible"])


def require_count(call: Client, name: str, expected: int) -> None:
    visible, hidden = count_messages(call, name)
    if visible != expected or hidden:
        sys.exit(f"{name} has {visible} visible and {hidden} hidden messages instead of {expected} and 0")


def entry(number: int) -> Json:
    attributes = {"tenant": {"DataType": "String", "StringValue": f"t{number % 20}"}}
    return {"Id": str(number), "MessageBody": body(number), "MessageAttributes": attributes}


@contextmanager
def dead_letters(call: Client, count: int) -> Iterator[None]:
    policy = {"deadLetterTargetArn": f"arn:aws:sqs:{REGION}:{ACCOUNT}:{DLQ}", "maxReceiveCount": 1}
    dlq = call("CreateQueue", {"QueueName": DLQ})
    work_queue = call("CreateQueue", {"QueueName": WORK_QUEUE, "Attributes": {"RedrivePolicy": json.dumps(policy)}})
    failing = work_queue | {"MaxNumberOfMessages": BATCH_ENTRIES, "VisibilityTimeout": 0}
    try:
        for start in range(0, count, BATCH_ENTRIES):
            entries = [entry(number) for number in range(start, min(start + BATCH_ENTRIES, count))]
            call("SendMessageBatch", work_queue | {"Entries": entries})
            call("ReceiveMessage", failing)
        while any(count_messages(call, WORK_QUEUE)):
            call("ReceiveMessage", failing)
        require_count(call, DLQ, count)
        yield
    finally:
        call("DeleteQueue", work_queue)
        call("DeleteQueue", dlq)


def measure_read(command: list[str], count: int) -> tuple[Measurement, int]:
    """Also returns the number of requests."""
    with dead_letters(call_proxy, count):
        call_proxy("ClearRequests", {})
        measurement = measure_inspect(command, count)
        require_count(call_proxy, DLQ, count)
        return measurement, len(call_proxy("GetRequests", {}))


def measure_replay(command: list[str], count: int) -> Measurement:
    with dead_letters(call_elasticmq, count):
        measurement = measure(["env", f"AWS_ENDPOINT_URL_SQS={ELASTICMQ}", f"AWS_DEFAULT_REGION={REGION}", *command])
        require_count(call_elasticmq, WORK_QUEUE, count)
        require_count(call_elasticmq, DLQ, 0)
    return measurement


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, epilog="Other flags are passed to redrive replay.")
    parser.add_argument("binary", type=os.path.abspath)
    parser.add_argument("--messages", type=int, default=50_000)
    parser.add_argument("--runs", type=int, default=2)
    options, replay_flags = parser.parse_known_args()
    count = options.messages
    source = [f"--broker=sqs://{REGION}", f"--queue={DLQ}", "--scan-limit=100000"]
    fastest = ["--yes", "--rate=100000", "--wait-for-returns=0s", "--batch=10000", "--window=1000"]
    # ElasticMQ does not report a retention.
    fastest += ["--allow-unknown-settings"]
    commands = [
        [sys.executable, str(Path(__file__).resolve().with_name("plain_replay.py")), DLQ, WORK_QUEUE],
        [options.binary, "replay", *source, *fastest, *replay_flags],
    ]

    print_header("messages")
    inspect, requests = measure_read([options.binary, "inspect", *source], count)
    print_row(count, "inspect, through the proxy", inspect)
    runs = [measure_replay(command, count) for command in commands * options.runs]
    script = summarize(runs[0::2])
    replay = summarize(runs[1::2])
    print_row(count, "script", script)
    print_row(count, "replay", replay)

    are_met = [
        report_target(
            "inspect", requests / count, "requests a message", MAX_REQUESTS_PER_MESSAGE, inspect.peak_mib, MAX_MIB
        ),
        report_target(
            "replay", replay.seconds / script.seconds, "times the script's time", MAX_RATIO, replay.peak_mib, MAX_MIB
        ),
    ]
    sys.exit(0 if all(are_met) else 1)


if __name__ == "__main__":
    main()
