"""The limits of SQS's API reference that ElasticMQ does not enforce."""

import re
from base64 import b64decode

from .protocol import Json, Refusal

MAX_BYTES = 1 << 20
MAX_ENTRIES = 10
MAX_ATTRIBUTES = 10
MAX_VISIBILITY_SECONDS = 12 * 3600

QUEUE_NAME = re.compile(r"[\w-]{1,80}|[\w-]{1,75}\.fifo", re.ASCII)
ATTRIBUTE_NAME = re.compile(r"(?!aws\.|amazon\.)(?=.{1,256}$)[\w-]+(\.[\w-]+)*", re.ASCII | re.IGNORECASE)
FORBIDDEN_CHARACTER = re.compile(r"[\x00-\x08\x0b\x0c\x0e-\x1f\ud800-\udfff\ufffe\uffff]")


def require(is_valid: object, reason: str) -> None:
    if not is_valid:
        raise Refusal("InvalidParameterValue", f"One or more parameters are invalid. Reason: {reason}")


def number(request: Json, name: str, default: int, lowest: int, highest: int) -> int:
    value = int(request.get(name, default))
    require(lowest <= value <= highest, f"{name} must be between {lowest} and {highest}.")
    return value


def message_size(entry: Json) -> int:
    size = len(entry.get("MessageBody", "").encode())
    for name, attribute in entry.get("MessageAttributes", {}).items():
        size += len((name + attribute["DataType"] + attribute.get("StringValue", "")).encode())
        size += len(b64decode(attribute.get("BinaryValue", "")))
    return size


def check_batch(entries: list[Json]) -> None:
    if not entries:
        raise Refusal("EmptyBatchRequest", "There should be at least one entry in the request.")
    if len(entries) > MAX_ENTRIES:
        raise Refusal("TooManyEntriesInBatchRequest", f"Maximum number of entries per request are {MAX_ENTRIES}.")
    if len({entry["Id"] for entry in entries}) < len(entries):
        raise Refusal("BatchEntryIdsNotDistinct", "Two or more batch entries have the same Id.")
    if sum(map(message_size, entries)) > MAX_BYTES:
        raise Refusal("BatchRequestTooLong", f"Batch requests cannot be longer than {MAX_BYTES} bytes.")


def check_message(entry: Json, max_bytes: int) -> None:
    attributes = entry.get("MessageAttributes", {})
    require(entry["MessageBody"], "The message body must not be empty.")
    require(message_size(entry) <= max_bytes, f"Message must be shorter than {max_bytes} bytes.")
    require(len(attributes) <= MAX_ATTRIBUTES, f"Number of message attributes exceeds {MAX_ATTRIBUTES}.")
    if FORBIDDEN_CHARACTER.search(entry["MessageBody"]):
        raise Refusal("InvalidMessageContents", "The message contains characters outside the allowed set.")
    for name, attribute in attributes.items():
        value = attribute.get("StringValue") or attribute.get("BinaryValue")
        require(ATTRIBUTE_NAME.fullmatch(name), f"The message attribute name '{name}' is invalid.")
        require(value and not FORBIDDEN_CHARACTER.search(value), f"The value of the attribute '{name}' is invalid.")
