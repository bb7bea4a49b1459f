"""An account with its users, roles and functions, and the actions with which a test controls it."""

from dataclasses import dataclass
from fnmatch import fnmatchcase
from threading import Condition

from .elasticmq import ElasticMq
from .faults import Call, Faults, Injection
from .protocol import Json
from .sqs import Sqs


@dataclass
class Principal:
    account: str
    name: str
    # Patterns of an IAM action, and of the name or ARN of a resource.
    allowed: list[list[str]]
    is_role: bool = False
    external_id: str | None = None
    session_seconds: int = 3600

    @property
    def arn(self) -> str:
        if self.is_role:
            return f"arn:aws:sts::{self.account}:assumed-role/{self.name}/session"
        return f"arn:aws:iam::{self.account}:user/{self.name}"

    def trusts(self, external_id: str | None) -> bool:
        if self.external_id is None:
            return self.is_role
        return external_id is not None and fnmatchcase(external_id, self.external_id)

    def may(self, permission: str, name: str, arn: str) -> bool:
        resources = [resource for action, resource in self.allowed if fnmatchcase(permission, action)]
        return any(fnmatchcase(name, resource) or fnmatchcase(arn, resource) for resource in resources)


class Account:
    def __init__(self, server: ElasticMq, endpoint: str, account_id: str) -> None:
        self.id = account_id
        # A request holds this lock except while it waits, so the proxy's state always matches ElasticMQ's.
        self.changed = Condition()
        self.faults = Faults()
        self.sqs = Sqs(server, endpoint, account_id, self.faults, self.changed)
        self.principals: dict[str, Principal] = {}
        self.invocations: dict[str, list[Json]] = {}
        self.requests: list[Json] = []

    def find_caller(self, name: str) -> Principal | None:
        """Users whose names begin with `admin` need not be created."""
        admin = Principal(self.id, name, [["*", "*"]]) if name.startswith("admin") else None
        return self.principals.get(name, admin)

    def run_for_test(self, action: str, request: Json) -> object:
        match action:
            case "SetFaults":
                self.faults.enabled = request
                for queue in self.sqs.queues.values():
                    queue.late_until = 0
            case "GetOccurredFaults":
                return self.faults.occurred
            case "Inject":
                self.faults.injections.append(Injection(**request))
            case "ClearInjections":
                self.faults.injections.clear()
            case "ExpireLeases":
                self.sqs.find(request).expire_leases()
            case "PutPrincipal":
                self.principals[request["name"]] = Principal(self.id, **request)
            case "SetSessionSeconds":
                self.principals[request["name"]].session_seconds = request["seconds"]
            case "CreateFunction":
                self.invocations[request["name"]] = []
            case "GetInvocations":
                return self.invocations[request["name"]]
            case "GetRequests":
                return self.requests
            case "ClearRequests":
                self.requests.clear()
            case "Close":
                self.faults.injections.clear()
                while self.sqs.queues:
                    self.sqs.queues.popitem()[1].call("DeleteQueue", {})
            case _:
                return self.sqs.run(action, request, Call("", Faults(), {}))
        self.changed.notify_all()
        return {}
