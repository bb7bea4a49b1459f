"""What all parts share: JSON documents, refusals and the region."""

from typing import Any

Json = dict[str, Any]

REGION = "eu-west-1"

# SQS also sends the codes of its older protocol, and the SDKs prefer them.
QUERY_CODES = {
    "QueueDoesNotExist": "AWS.SimpleQueueService.NonExistentQueue",
    "BatchEntryIdsNotDistinct": "AWS.SimpleQueueService.BatchEntryIdsNotDistinct",
    "BatchRequestTooLong": "AWS.SimpleQueueService.BatchRequestTooLong",
    "EmptyBatchRequest": "AWS.SimpleQueueService.EmptyBatchRequest",
    "MessageNotInflight": "AWS.SimpleQueueService.MessageNotInflight",
    "TooManyEntriesInBatchRequest": "AWS.SimpleQueueService.TooManyEntriesInBatchRequest",
    "AccessDeniedException": "AccessDenied",
}


class Refusal(Exception):
    """The error of a request, or of one entry of a batch."""

    def __init__(self, code: str, message: str, status: int = 400) -> None:
        super().__init__(message)
        self.code = code
        self.status = status

    @property
    def query_code(self) -> str:
        return QUERY_CODES.get(self.code, self.code)

    @property
    def is_sender_fault(self) -> bool:
        return self.status < 500
