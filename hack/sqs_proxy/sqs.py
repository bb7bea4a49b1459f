"""The SQS of one account."""

import json
import time
from threading import Condition

from . import batches, limits
from .elasticmq import ElasticMq
from .faults import Call, Faults
from .protocol import Json, Refusal
from .queues import KEPT_ATTRIBUTES, Queue
from .receives import receive

# How often a long poll looks for messages whose delay or visibility timeout has ended.
POLL_SECONDS = 0.5
MAX_LISTED_QUEUES = 1000


def queue_name(request: Json) -> str:
    return str(request.get("QueueName") or request.get("QueueUrl", "").rpartition("/")[2])


def no_such_queue() -> Refusal:
    return Refusal("QueueDoesNotExist", "The specified queue does not exist.")


class Sqs:
    def __init__(self, server: ElasticMq, endpoint: str, account: str, faults: Faults, changed: Condition) -> None:
        self.server = server
        self.account = account
        self.base_url = f"{endpoint}/{account}"
        self.faults = faults
        self.changed = changed
        self.queues: dict[str, Queue] = {}
        # By stored name. Dead letters keep the ARN of a deleted source.
        self.arns: dict[str, str] = {}

    def run(self, action: str, request: Json, call: Call) -> Json:
        match action:
            case "CreateQueue":
                return self.create(request["QueueName"], request.get("Attributes", {}))
            case "ListQueues":
                names = [name for name in self.queues if name.startswith(request.get("QueueNamePrefix", ""))]
                return self.page("QueueUrls", names, request, call)
        queue = self.find(request)
        match action:
            case "GetQueueUrl":
                return {"QueueUrl": f"{self.base_url}/{queue.name}"}
            case "GetQueueAttributes":
                return {"Attributes": queue.read_attributes(request.get("AttributeNames", []), call.faults)}
            case "SetQueueAttributes":
                stored = self.configure(queue, request["Attributes"])
                return queue.call(action, {"Attributes": stored}) if stored else {}
            case "ListDeadLetterSourceQueues":
                names = [name for name, source in self.queues.items() if source.dlq and source.dlq.arn == queue.arn]
                return self.page("queueUrls", names, request, call)
            case "ListQueueTags":
                return queue.call(action, {})
            case "TagQueue":
                return queue.call(action, {"Tags": request["Tags"]})
            case "DeleteQueue":
                return self.queues.pop(queue.name).call(action, {})
            case "PurgeQueue":
                queue.leases.clear()
                return queue.call(action, {})
            case "ReceiveMessage":
                return self.poll(queue, request, call)
        if action.removesuffix("Batch") not in batches.PREPARE:
            raise Refusal("UnsupportedOperation", f"The proxy does not know {action}.")
        self.freeze_counts(queue)
        self.changed.notify_all()
        if action.endswith("Batch"):
            return batches.run_batch(queue, action, request.get("Entries", []), call)
        return batches.run_single(queue, action, request, call)

    def find(self, request: Json) -> Queue:
        url = request.get("QueueUrl", "")
        owner = url.split("/")[-2] if "/" in url else request.get("QueueOwnerAWSAccountId", self.account)
        if owner != self.account or queue_name(request) not in self.queues:
            raise no_such_queue()
        return self.queues[queue_name(request)]

    def create(self, name: str, attributes: Json) -> Json:
        limits.require(limits.QUEUE_NAME.fullmatch(name), "A name has up to 80 letters, digits, - and _.")
        queue = self.queues.get(name) or Queue(self.server, self.account, name)
        stored = self.configure(queue, attributes)
        self.server.call("CreateQueue", {"QueueName": queue.stored_name, "Attributes": stored})
        self.queues[name] = queue
        self.arns[queue.stored_name] = queue.arn
        return {"QueueUrl": f"{self.base_url}/{name}"}

    def configure(self, queue: Queue, attributes: Json) -> Json:
        """Returns the attributes for ElasticMQ."""
        stored = {name: value for name, value in attributes.items() if name not in KEPT_ATTRIBUTES}
        shown = dict(attributes)
        if "RedrivePolicy" in attributes:
            limits.require(attributes["RedrivePolicy"], "ElasticMQ can't remove a redrive policy.")
            policy = json.loads(attributes["RedrivePolicy"])
            policy["maxReceiveCount"] = int(policy["maxReceiveCount"])
            prefix, _, name = policy["deadLetterTargetArn"].rpartition(":")
            limits.require(name in self.queues, "Dead letter target does not exist.")
            limits.require(self.queues[name].is_fifo == queue.is_fifo, "Dead-letter queue must be of the same type.")
            queue.dlq = self.queues[name]
            shown["RedrivePolicy"] = json.dumps(policy)
            stored["RedrivePolicy"] = json.dumps(policy | {"deadLetterTargetArn": f"{prefix}:{queue.dlq.stored_name}"})
        queue.attributes |= shown
        return stored

    def page(self, field: str, names: list[str], request: Json, call: Call) -> Json:
        start = int(request.get("NextToken", 0))
        size = limits.number(request, "MaxResults", MAX_LISTED_QUEUES, 1, MAX_LISTED_QUEUES)
        if len(names) > 1 and call.faults.occurs("pages"):
            size = 1
        page: Json = {field: [f"{self.base_url}/{name}" for name in sorted(names)[start : start + size]]}
        # Without MaxResults, AWS cuts the list off and does not say so.
        if "MaxResults" in request and start + size < len(names):
            page["NextToken"] = str(start + size)
        return page if page[field] else {}

    def freeze_counts(self, queue: Queue) -> None:
        for changing in filter(None, [queue, queue.dlq]):
            changing.freeze_counts(self.faults.enabled.get("late_counts", 0))

    def poll(self, queue: Queue, request: Json, call: Call) -> Json:
        wait = limits.number(request, "WaitTimeSeconds", queue.setting("ReceiveMessageWaitTimeSeconds"), 0, 20)
        if not wait and call.faults.occurs("short_batches", "short poll"):
            return {}
        deadline = time.monotonic() + wait
        self.freeze_counts(queue)
        # As on AWS, a poll goes on after its sender has gone, and may hide messages that nobody gets.
        while not (messages := receive(queue, request, call)):
            if time.monotonic() >= deadline:
                return {}
            self.changed.wait(min(POLL_SECONDS, deadline - time.monotonic()))
        for message in messages:
            if source := message.get("Attributes", {}).get("DeadLetterQueueSourceArn"):
                message["Attributes"]["DeadLetterQueueSourceArn"] = self.arns[source.rpartition(":")[2]]
        return {"Messages": messages}
