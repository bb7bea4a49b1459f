"""python3 -m sqs_proxy PORT ELASTICMQ_PORT: serves on the loopback address."""

import json
import select
import sys
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from . import services, signatures
from .accounts import Account, Principal
from .elasticmq import ElasticMq
from .faults import Call
from .protocol import Json, Refusal
from .services import Request, Response


class Proxy(ThreadingHTTPServer):
    request_queue_size = 1024

    def __init__(self, port: int, elasticmq_port: int) -> None:
        super().__init__(("127.0.0.1", port), Handler)
        self.elasticmq = ElasticMq(elasticmq_port)
        self.accounts: dict[str, Account] = {}

    def account(self, account_id: str) -> Account:
        if account := self.accounts.get(account_id):
            return account
        new = Account(self.elasticmq, f"http://127.0.0.1:{self.server_port}", account_id)
        return self.accounts.setdefault(account_id, new)


class Handler(BaseHTTPRequestHandler):
    server: Proxy
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle(self) -> None:
        # Tests kill their clients.
        with suppress(BrokenPipeError, ConnectionResetError):
            super().handle()

    def do_POST(self) -> None:
        length = int(self.headers.get("Content-Length", 0))
        body = self.rfile.read(length)
        if len(body) < length:
            raise ConnectionResetError
        response = self.serve_test(body) if self.path.startswith("/test/") else self.serve_signed(body)
        content = response.body.encode()
        self.send_response_only(response.status)
        for name, value in (response.headers | {"Content-Length": str(len(content))}).items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(content)

    def serve_test(self, body: bytes) -> Response:
        account_id, action = self.path.removeprefix("/test/").split("/")
        account = self.server.account(account_id)
        if action == "Close":
            del self.server.accounts[account_id]
        try:
            with account.changed:
                return Response(200, json.dumps(account.run_for_test(action, json.loads(body or "{}"))))
        except Refusal as refusal:
            return Response(refusal.status, json.dumps({"code": refusal.code, "message": str(refusal)}))

    def serve_signed(self, body: bytes) -> Response:
        request = services.parse(self.path, self.headers, body)
        record: Json = {
            "action": request.action,
            "permission": request.permission,
            "resource": request.resource,
            "parameters": request.parameters,
        }
        try:
            signer = signatures.verify(request.service, self.path, self.headers, body)
            caller = self.server.account(signer.account).find_caller(signer.name)
            if caller is None:
                raise signatures.unknown_key()
            account = self.server.account(request.owner or signer.account)
            record |= {"caller": caller.name, "error": None}
            with account.changed:
                account.requests.append(record)
                return self.run(request, account, caller, signer.region)
        except Refusal as refusal:
            record["error"] = refusal.query_code
            return request.refuse(refusal)

    def run(self, request: Request, account: Account, caller: Principal, region: str) -> Response:
        is_allowed = caller.may(request.permission, request.resource, request.arn(account.id))
        if not is_allowed and request.action != "GetCallerIdentity":
            raise request.denial(caller)
        if account.faults.occurs("throttling", request.action):
            code, status = request.throttled
            raise Refusal(code, "Rate exceeded", status)
        effect = account.faults.take_effect(request.action, request.resource)
        if effect.get("kind") == "Error":
            raise Refusal(effect["code"], "The test has refused this request.", effect["status"])
        if effect.get("kind") == "Stall":
            self.stall(account, effect)
        response = request.run(account, caller, region, Call(caller.name, account.faults, effect))
        if effect.get("kind") == "LoseResponse":
            raise ConnectionResetError
        return response

    def stall(self, account: Account, effect: Json) -> None:
        account.changed.wait_for(lambda: all(other.effect is not effect for other in account.faults.injections))
        # A client that waits for its response sends nothing, so a readable connection is a closed one.
        if select.select([self.connection], [], [], 0)[0]:
            raise ConnectionResetError


if __name__ == "__main__":
    Proxy(int(sys.argv[1]), int(sys.argv[2])).serve_forever()
