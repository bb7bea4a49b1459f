"""Sending, deleting and changing the visibility, where each entry succeeds or fails by itself.

A `prepare` function returns the entry for ElasticMQ, or None if the entry succeeds without any effect.
"""

import time

from . import limits
from .faults import Call
from .protocol import Json, Refusal
from .queues import Queue


def prepare_send(queue: Queue, entry: Json, call: Call) -> Json | None:
    limits.check_message(entry, queue.setting("MaximumMessageSize"))
    call.faults.check_entry("send", entry["MessageBody"], call.effect)
    return entry


def prepare_delete(queue: Queue, entry: Json, call: Call) -> Json | None:
    lease = queue.find_lease(entry["ReceiptHandle"])
    if lease is None or (queue.is_fifo and lease.has_expired):
        call.faults.occurred["outdated_receipts"] += 1
        if queue.is_fifo and entry["ReceiptHandle"].partition("#")[0] in queue.leases:
            raise Refusal("ReceiptHandleIsInvalid", "The receipt handle has expired.")
        return None
    call.faults.check_entry("delete", lease.message["Body"], call.effect)
    del queue.leases[lease.message["MessageId"]]
    if not queue.is_fifo and call.faults.occurs("duplicates_after_delete"):
        queue.deleted_copies.append(lease.message)
    return entry | {"ReceiptHandle": lease.message["ReceiptHandle"]}


def prepare_change(queue: Queue, entry: Json, call: Call) -> Json | None:
    seconds = limits.number(entry, "VisibilityTimeout", 0, 0, limits.MAX_VISIBILITY_SECONDS)
    lease = queue.find_lease(entry["ReceiptHandle"])
    if lease is None or lease.has_expired:
        call.faults.occurred["outdated_receipts"] += 1
        if lease:
            raise Refusal("MessageNotInflight", "The specified message isn't in flight.")
        reason = "Message does not exist or is not available for visibility timeout change."
        raise Refusal("InvalidParameterValue", f"Value for parameter ReceiptHandle is invalid. Reason: {reason}")
    call.faults.check_entry("change", lease.message["Body"], call.effect)
    lease.until = time.monotonic() + seconds
    return entry | {"ReceiptHandle": lease.message["ReceiptHandle"], "VisibilityTimeout": seconds}


PREPARE = {"SendMessage": prepare_send, "DeleteMessage": prepare_delete, "ChangeMessageVisibility": prepare_change}


def run_single(queue: Queue, action: str, request: Json, call: Call) -> Json:
    prepared = PREPARE[action](queue, request, call)
    return queue.call(action, prepared) if prepared else {}


def run_batch(queue: Queue, action: str, entries: list[Json], call: Call) -> Json:
    limits.check_batch(entries)
    forwarded = []
    successful = []
    failed = []
    for entry in entries:
        try:
            if prepared := PREPARE[action.removesuffix("Batch")](queue, entry, call):
                forwarded.append(prepared)
            else:
                successful.append({"Id": entry["Id"]})
        except Refusal as refusal:
            error = {"Code": refusal.query_code, "Message": str(refusal), "SenderFault": refusal.is_sender_fault}
            failed.append(error | {"Id": entry["Id"]})
    if forwarded:
        response = queue.call(action, {"Entries": forwarded})
        successful += response.get("Successful") or []
        failed += response.get("Failed") or []
    if call.faults.enabled.get("no_order"):
        successful.reverse()
    return {"Successful": successful, "Failed": failed}
