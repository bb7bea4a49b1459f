"""The requests of SQS, STS and Lambda, each in its own protocol."""

import json
from abc import ABC, abstractmethod
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from email.message import Message
from urllib.parse import parse_qsl, unquote, urlsplit
from uuid import uuid4
from xml.sax.saxutils import escape

from .accounts import Account, Principal
from .faults import Call
from .protocol import REGION, Json, Refusal
from .signatures import SECRET_KEY, TOKEN_PREFIX
from .sqs import no_such_queue, queue_name

MAX_EVENT_BYTES = 1 << 20


@dataclass
class Response:
    status: int
    body: str
    headers: dict[str, str] = field(default_factory=dict)


class Request(ABC):
    service: str
    # The code and the status.
    throttled: tuple[str, int]
    denied_code = "AccessDeniedException"

    action: str
    permission: str
    resource: str
    parameters: Json
    # The account of the resource, if it need not be the caller's.
    owner: str | None = None

    @abstractmethod
    def arn(self, account: str) -> str: ...

    @abstractmethod
    def run(self, account: Account, caller: Principal, region: str, call: Call) -> Response: ...

    @abstractmethod
    def refuse(self, refusal: Refusal) -> Response: ...

    def denial(self, caller: Principal) -> Refusal:
        what = f"{self.permission} on resource: {self.arn(caller.account)}"
        return Refusal(self.denied_code, f"User: {caller.arn} is not authorized to perform: {what}", 403)


class SqsRequest(Request):
    service = "sqs"
    throttled = ("RequestThrottled", 400)

    def __init__(self, headers: Message, body: bytes) -> None:
        self.action = headers["X-Amz-Target"].removeprefix("AmazonSQS.")
        self.permission = f"sqs:{self.action.removesuffix('Batch')}"
        self.parameters = json.loads(body)
        self.resource = queue_name(self.parameters)

    def arn(self, account: str) -> str:
        return f"arn:aws:sqs:{REGION}:{account}:{self.resource}"

    def run(self, account: Account, caller: Principal, region: str, call: Call) -> Response:
        if region != REGION and self.resource:
            raise no_such_queue()
        result = account.sqs.run(self.action, self.parameters, call) if region == REGION else {}
        return Response(200, json.dumps(result), {"Content-Type": "application/x-amz-json-1.0"})

    def refuse(self, refusal: Refusal) -> Response:
        body = json.dumps({"__type": f"com.amazonaws.sqs#{refusal.code}", "message": str(refusal)})
        side = "Sender" if refusal.is_sender_fault else "Receiver"
        return Response(refusal.status, body, {"x-amzn-query-error": f"{refusal.query_code};{side}"})


def to_xml(content: Json | str) -> str:
    if isinstance(content, str):
        return escape(content)
    return "".join(f"<{name}>{to_xml(value)}</{name}>" for name, value in content.items())


class StsRequest(Request):
    service = "sts"
    throttled = ("Throttling", 400)
    denied_code = "AccessDenied"

    def __init__(self, body: bytes) -> None:
        self.parameters = dict(parse_qsl(body.decode()))
        self.action = self.parameters.get("Action", "")
        self.permission = f"sts:{self.action}"
        self.role_arn: str = self.parameters.get("RoleArn", "")
        self.resource = self.role_arn.rpartition("/")[2]
        self.owner = self.role_arn.split(":")[4] if self.role_arn else None

    def arn(self, account: str) -> str:
        return self.role_arn

    def run(self, account: Account, caller: Principal, region: str, call: Call) -> Response:
        match self.action:
            case "GetCallerIdentity":
                result = {"Account": caller.account, "Arn": caller.arn, "UserId": caller.name}
            case "AssumeRole":
                result = self.assume(account.principals.get(self.resource), caller)
            case _:
                raise Refusal("InvalidAction", f"The proxy does not know {self.action}.")
        return Response(200, to_xml({f"{self.action}Response": {f"{self.action}Result": result}}))

    def assume(self, role: Principal | None, caller: Principal) -> Json:
        if not (role and role.trusts(self.parameters.get("ExternalId"))):
            raise self.denial(caller)
        end = datetime.now(UTC) + timedelta(seconds=role.session_seconds)
        credentials = {
            "AccessKeyId": f"ASIA{role.account}{role.name}",
            "SecretAccessKey": SECRET_KEY,
            "SessionToken": f"{TOKEN_PREFIX}{int(end.timestamp())}",
            "Expiration": f"{end:%Y-%m-%dT%H:%M:%SZ}",
        }
        return {"Credentials": credentials, "AssumedRoleUser": {"Arn": role.arn, "AssumedRoleId": role.name}}

    def refuse(self, refusal: Refusal) -> Response:
        error = {"Code": refusal.code, "Message": str(refusal)}
        return Response(refusal.status, to_xml({"ErrorResponse": {"Error": error}}))


class LambdaRequest(Request):
    service = "lambda"
    throttled = ("TooManyRequestsException", 429)
    action = "Invoke"
    permission = "lambda:InvokeFunction"

    def __init__(self, target: str, headers: Message, body: bytes) -> None:
        url = urlsplit(target)
        function = unquote(url.path.split("/")[3]).rpartition(":function:")[2]
        self.resource, _, qualifier = function.partition(":")
        self.payload = body
        self.parameters = {
            "qualifier": dict(parse_qsl(url.query)).get("Qualifier", qualifier or None),
            "invocation_type": headers.get("X-Amz-Invocation-Type", "RequestResponse"),
            "payload": body.decode(errors="replace"),
        }

    def arn(self, account: str) -> str:
        return f"arn:aws:lambda:{REGION}:{account}:function:{self.resource}"

    def run(self, account: Account, caller: Principal, region: str, call: Call) -> Response:
        if region != REGION or self.resource not in account.invocations:
            raise Refusal("ResourceNotFoundException", f"Function not found: {self.arn(account.id)}", 404)
        if len(self.payload) > MAX_EVENT_BYTES:
            raise Refusal("RequestTooLargeException", f"Request must be smaller than {MAX_EVENT_BYTES} bytes.", 413)
        try:
            json.loads(self.payload or "{}")
        except ValueError:
            raise Refusal("InvalidRequestContentException", "Could not parse request body into json.") from None
        request_id = str(uuid4())
        invocation_type = self.parameters["invocation_type"]
        if invocation_type != "DryRun":
            account.invocations[self.resource].append(self.parameters | {"request_id": request_id})
        status = {"RequestResponse": 200, "Event": 202, "DryRun": 204}[invocation_type]
        return Response(status, "", {"x-amzn-RequestId": request_id})

    def refuse(self, refusal: Refusal) -> Response:
        return Response(refusal.status, json.dumps({"Message": str(refusal)}), {"x-amzn-ErrorType": refusal.code})


def parse(target: str, headers: Message, body: bytes) -> Request:
    if target.startswith("/2015-03-31/functions/"):
        return LambdaRequest(target, headers, body)
    return SqsRequest(headers, body) if "X-Amz-Target" in headers else StsRequest(body)
