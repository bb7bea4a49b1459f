"""ReceiveMessage, with retention, short batches, no order and duplicates."""

import time
from fnmatch import fnmatchcase

from . import limits
from .faults import Call, Faults
from .protocol import Json
from .queues import Lease, Queue


def fetch(queue: Queue, count: int, visibility: int) -> list[Json]:
    """Deletes the messages that are older than the retention period, and returns others."""
    request = {
        "MaxNumberOfMessages": count,
        "VisibilityTimeout": visibility,
        "WaitTimeSeconds": 0,
        "AttributeNames": ["All"],
        "MessageAttributeNames": ["All"],
    }
    oldest = (time.time() - queue.setting("MessageRetentionPeriod")) * 1000
    queue.note_dead_letters()
    kept: list[Json] = []
    while not kept and (messages := queue.call("ReceiveMessage", request).get("Messages")):
        for message in messages:
            system = message["Attributes"]
            receives = int(system["ApproximateReceiveCount"]) - queue.skips[message["MessageId"]]
            system["ApproximateReceiveCount"] = str(receives)
            retained_since = queue.arrivals.get(message["MessageId"], system["SentTimestamp"])
            if int(retained_since) < oldest:
                queue.call("DeleteMessage", {"ReceiptHandle": message["ReceiptHandle"]})
            else:
                kept.append(message)
    return kept


def fetch_in_any_order(queue: Queue, count: int, visibility: int, faults: Faults) -> list[Json]:
    # The proxy's own receives would count towards a redrive policy.
    if queue.is_fifo or queue.dlq or not faults.enabled.get("no_order"):
        return fetch(queue, count, visibility)
    messages = fetch(queue, limits.MAX_ENTRIES, visibility)
    if len(messages) > 1 and faults.occurs("no_order"):
        faults.random.shuffle(messages)
    # ElasticMQ puts these behind all others.
    queue.change_visibility(messages[count:], 0)
    queue.skips.update(message["MessageId"] for message in messages[count:])
    return messages[:count]


def repeat_attempt(queue: Queue, attempt: str | None, visibility: int) -> list[Json]:
    if attempt is None:
        return []
    messages = [lease.message for lease in queue.leases.values() if lease.attempt == attempt and not lease.has_expired]
    queue.change_visibility(messages, visibility)
    return messages


def find_duplicate(queue: Queue, call: Call) -> Json | None:
    if queue.is_fifo or not call.faults.enabled.get("duplicates"):
        return None
    held = (lease for lease in reversed(queue.leases.values()) if lease.holder == call.caller)
    lease = next((lease for lease in held if not lease.has_expired), None)
    return lease.message if lease and call.faults.occurs("duplicates") else None


def with_requested_attributes(message: Json, request: Json) -> Json:
    requested = {
        "Attributes": request.get("AttributeNames", []) + request.get("MessageSystemAttributeNames", []),
        "MessageAttributes": request.get("MessageAttributeNames", []),
    }
    shown = dict(message)
    for field, names in requested.items():
        patterns = ["*" if name in ("All", ".*") else name for name in names]
        attributes = (message.get(field) or {}).items()
        shown[field] = {name: value for name, value in attributes if any(fnmatchcase(name, one) for one in patterns)}
    return {field: value for field, value in shown.items() if value}


def receive(queue: Queue, request: Json, call: Call) -> list[Json]:
    """Does not wait for messages."""
    limit = limits.number(request, "MaxNumberOfMessages", 1, 1, limits.MAX_ENTRIES)
    default_visibility = queue.setting("VisibilityTimeout")
    visibility = limits.number(request, "VisibilityTimeout", default_visibility, 0, limits.MAX_VISIBILITY_SECONDS)
    count = call.faults.random.randrange(1, limit) if limit > 1 and call.faults.occurs("short_batches") else limit
    until = time.monotonic() + visibility
    attempt = request.get("ReceiveRequestAttemptId") if queue.is_fifo else None
    messages = repeat_attempt(queue, attempt, visibility) or fetch_in_any_order(queue, count, visibility, call.faults)
    # Only beside other messages, so that a reader comes to an end.
    if 0 < len(messages) < limit and (duplicate := find_duplicate(queue, call)):
        queue.change_visibility([duplicate], visibility)
        messages.append(duplicate)
    delivered = []
    for message in messages:
        lease = Lease(message, call.caller, until, attempt)
        # Keeps the leases in the order of delivery.
        queue.leases.pop(message["MessageId"], None)
        queue.leases[message["MessageId"]] = lease
        delivered.append(message | {"ReceiptHandle": lease.receipt})
    if len(delivered) < limit and queue.deleted_copies and call.faults.enabled.get("duplicates_after_delete"):
        copy = queue.deleted_copies.pop()
        delivered.append(copy | {"ReceiptHandle": Lease(copy, call.caller, until).receipt})
    return [with_requested_attributes(message, request) for message in delivered]
