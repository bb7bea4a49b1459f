"""The client for ElasticMQ, which stores the messages and applies redrive policies."""

import json
from http.client import HTTPConnection
from queue import Empty, LifoQueue

from .protocol import Json, Refusal


class ElasticMq:
    def __init__(self, port: int) -> None:
        self.port = port
        self.idle: LifoQueue[HTTPConnection] = LifoQueue()

    def url(self, name: str) -> str:
        return f"http://127.0.0.1:{self.port}/000000000000/{name}"

    def call(self, action: str, request: Json) -> Json:
        try:
            connection = self.idle.get_nowait()
        except Empty:
            connection = HTTPConnection("127.0.0.1", self.port, timeout=120)
        headers = {"Content-Type": "application/x-amz-json-1.0", "X-Amz-Target": f"AmazonSQS.{action}"}
        connection.request("POST", "/", json.dumps(request).encode(), headers)
        response = connection.getresponse()
        body: Json = json.loads(response.read() or "{}")
        self.idle.put(connection)
        if response.status != 200:
            raise Refusal(body["__type"].rpartition("#")[2], body.get("Message", ""), response.status)
        return body
