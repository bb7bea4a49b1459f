"""One queue: its attributes and counts, and the receipts of its messages."""

import json
import time
from collections import Counter
from dataclasses import dataclass, field
from hashlib import sha256
from uuid import uuid4

from . import limits
from .elasticmq import ElasticMq
from .faults import Faults
from .protocol import REGION, Json, Refusal

# ElasticMQ ignores these, so the proxy keeps them.
KEPT_ATTRIBUTES = {"MessageRetentionPeriod", "MaximumMessageSize", "RedriveAllowPolicy", "Policy", "KmsMasterKeyId"}


@dataclass
class Lease:
    """The latest receive of a message. The message has ElasticMQ's receipt, and the holder has the proxy's."""

    message: Json
    holder: str
    until: float
    attempt: str | None = None
    nonce: str = field(default_factory=lambda: uuid4().hex)

    @property
    def receipt(self) -> str:
        return f"{self.message['MessageId']}#{self.nonce}"

    @property
    def has_expired(self) -> bool:
        return time.monotonic() >= self.until


class Queue:
    def __init__(self, server: ElasticMq, account: str, name: str) -> None:
        self.server = server
        self.name = name
        self.arn = f"arn:aws:sqs:{REGION}:{account}:{name}"
        self.is_fifo = name.endswith(".fifo")
        # ElasticMQ has only one account, and the same limit for the length of a name.
        self.stored_name = sha256(self.arn.encode()).hexdigest() + (".fifo" if self.is_fifo else "")
        self.attributes = {
            "QueueArn": self.arn,
            "VisibilityTimeout": "30",
            "ReceiveMessageWaitTimeSeconds": "0",
            "MessageRetentionPeriod": "345600",
            "MaximumMessageSize": str(limits.MAX_BYTES),
        }
        self.dlq: Queue | None = None
        self.leases: dict[str, Lease] = {}
        self.deleted_copies: list[Json] = []
        # By message id: how often the proxy has received a message without delivering it.
        self.skips: Counter[str] = Counter()
        # By message id: when a message has entered this FIFO queue as a dead letter.
        self.arrivals: dict[str, str] = {}
        self.late_counts: Json = {}
        self.late_until = 0.0

    def call(self, action: str, request: Json) -> Json:
        return self.server.call(action, request | {"QueueUrl": self.server.url(self.stored_name)})

    def setting(self, name: str) -> int:
        return int(self.attributes[name])

    def read_stored_attributes(self) -> Json:
        return dict(self.call("GetQueueAttributes", {"AttributeNames": ["All"]})["Attributes"])

    def read_attributes(self, names: list[str], faults: Faults) -> Json:
        attributes = self.read_stored_attributes() | self.attributes
        late = attributes | self.late_counts
        if time.monotonic() < self.late_until and late != attributes and faults.occurs("late_counts"):
            attributes = late
        return {name: value for name, value in attributes.items() if "All" in names or name in names}

    def freeze_counts(self, seconds: int) -> None:
        """Call this before a change."""
        if seconds and time.monotonic() >= self.late_until:
            stored = self.read_stored_attributes()
            self.late_counts = {name: value for name, value in stored.items() if name.startswith("Approximate")}
            self.late_until = time.monotonic() + seconds

    def change_visibility(self, messages: list[Json], seconds: int) -> None:
        for start in range(0, len(messages), limits.MAX_ENTRIES):
            entries = [
                {"Id": str(index), "ReceiptHandle": message["ReceiptHandle"], "VisibilityTimeout": seconds}
                for index, message in enumerate(messages[start : start + limits.MAX_ENTRIES])
            ]
            self.call("ChangeMessageVisibilityBatch", {"Entries": entries})

    def expire_leases(self) -> None:
        running = [lease for lease in self.leases.values() if not lease.has_expired]
        self.change_visibility([lease.message for lease in running], 0)
        for lease in running:
            lease.until = 0

    def find_lease(self, receipt: str) -> Lease | None:
        """None if the message was deleted, or received again."""
        message_id, separator, _ = receipt.partition("#")
        if not separator:
            raise Refusal("ReceiptHandleIsInvalid", "The input receipt handle is not a valid receipt handle.", 404)
        lease = self.leases.get(message_id)
        return lease if lease and lease.receipt == receipt else None

    def note_dead_letters(self) -> None:
        """Call this before a receive, which moves them. AWS restarts the retention of FIFO dead letters."""
        if not (self.is_fifo and self.dlq):
            return
        max_receives = json.loads(self.attributes["RedrivePolicy"])["maxReceiveCount"]
        for message_id, lease in list(self.leases.items()):
            if lease.has_expired and int(lease.message["Attributes"]["ApproximateReceiveCount"]) >= max_receives:
                self.dlq.arrivals[message_id] = str(time.time_ns() // 1_000_000)
                del self.leases[message_id]
