"""A payment service that prints each charge. The tutorial stops it to cause an outage."""

from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, HTTPServer


class Payments(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        print(self.rfile.read(int(self.headers["Content-Length"])).decode(), flush=True)
        self.send_response_only(HTTPStatus.NO_CONTENT)
        self.end_headers()


HTTPServer(("127.0.0.1", 8099), Payments).serve_forever()
