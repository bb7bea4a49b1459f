"""Provides inputs, tables and an HTTP server, and runs the generator of each language."""

import json
import os
import random
import string
import subprocess
import sys
import threading
import time
import uuid
from datetime import UTC, datetime
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import psycopg

NAMES = (
    "Ada Okafor,Liam O'Brien,José García,Mei Chen,Priya Raman,Jan van der Berg,Zoë Müller,Tom Lee,"
    "Anne-Marie Roux,Yusuf Demir"
).split(",")
SCHEMA = """
drop table if exists orders, customers;
create table customers (id uuid primary key, email text unique, name text unique, billing_id text);
create table orders (id bigint, customer_id uuid references customers, note text, currency text not null default 'EUR',
    total int not null default 1 check (total > 0), created_at timestamptz default now());
"""


class Handler(BaseHTTPRequestHandler):
    """The first segment of the path selects the response."""

    def do_GET(self):
        resource = self.path.split("/")[1]
        if resource == "reports":
            # Longer than the clients wait, to provoke their timeout errors.
            time.sleep(1)
        elif resource != "exports":
            self.send_response({"customers": 404, "products": 404, "charges": 429, "stock": 503}[resource])
            self.end_headers()

    def log_message(self, *args):
        pass


def create_input(name):
    user = "".join(c for c in name.lower().replace(" ", random.choice("._")) if c in string.ascii_lowercase + "._")
    return {
        "id": str(uuid.UUID(int=random.getrandbits(128), version=4)),
        "number": random.randrange(1, 10 ** random.randint(2, 8)),
        "token": "cus_" + "".join(random.choices(string.ascii_letters + string.digits, k=14)),
        "sku": "".join(random.choices(string.ascii_uppercase, k=3)) + f"-{random.randrange(10000):04}",
        "name": name,
        "email": f"{user}@{random.choice(['example.com', 'mail.example.org', 'example.net'])}",
        "time": datetime.fromtimestamp(random.randrange(1_700_000_000, 1_760_000_000), UTC).isoformat(),
    }


random.seed(1)
server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
threading.Thread(target=server.serve_forever, daemon=True).start()
for command in (
    [sys.executable, "errors.py"],
    ["node", "errors.mjs"],
    ["./errors-go"],
    ["java", "-cp", ".:jars/*", "Errors"],
):
    inputs = [create_input(name) for name in NAMES]
    with psycopg.connect(os.environ["DATABASE_URL"]) as db:
        db.execute(SCHEMA)
        db.cursor().executemany("insert into customers values (%(id)s, %(email)s, %(name)s)", inputs)
    variables = {"INPUTS": json.dumps(inputs), "API_URL": f"http://127.0.0.1:{server.server_port}"}
    for line in subprocess.check_output(command, env=os.environ | variables).splitlines():
        cause, error_type, message = json.loads(line)
        print(json.dumps({"cause": cause, "type": error_type, "message": message[:1000]}, ensure_ascii=False))
