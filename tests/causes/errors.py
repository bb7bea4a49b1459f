"""Prints [cause, type, message] for each scenario and input."""

import json
import os
import socket
import sqlite3
from datetime import datetime
from types import SimpleNamespace

import httpx
import jsonschema
import psycopg
import pydantic
import requests

API = os.environ["API_URL"]
sql = psycopg.connect(os.environ["DATABASE_URL"], autocommit=True).execute
http = httpx.Client()
sqlite = sqlite3.connect(":memory:")
sqlite.execute("create table users (email text unique, billing_id text unique)")
SCHEMA = {"properties": {"quantity": {"type": "integer"}}}


class Order(pydantic.BaseModel):
    customer: str
    quantity: int
    note: str = ""


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return listener.getsockname()[1]


def insert_twice(column, value):
    sqlite.execute(f"insert into users ({column}) values (?), (?)", [value, value])


def get(path, timeout=10):
    requests.get(API + path, timeout=timeout).raise_for_status()


SCENARIOS = {
    "psycopg/unique-email": lambda x: sql("insert into customers values (gen_random_uuid(), %s)", [x.email]),
    "psycopg/unique-name": lambda x: sql("insert into customers values (gen_random_uuid(), null, %s)", [x.name]),
    "psycopg/foreign-key": lambda x: sql("insert into orders values (%s, gen_random_uuid())", [x.number]),
    "psycopg/null-currency": lambda x: sql("insert into orders values (%s, %s, %s, null)", [x.number, x.id, x.name]),
    "psycopg/token-as-uuid": lambda x: sql("select * from customers where id = %s", [x.token]),
    "sqlite/unique-email": lambda x: insert_twice("email", x.email),
    "sqlite/unique-billing-id": lambda x: insert_twice("billing_id", x.token),
    "requests/404-customer": lambda x: get(f"/customers/{x.token}"),
    "requests/404-product": lambda x: get(f"/products/{x.sku}"),
    "requests/429": lambda x: get(f"/charges/{x.id}"),
    "requests/timeout": lambda x: get(f"/reports/{x.number}", 0.1),
    "requests/refused": lambda x: requests.get(f"http://127.0.0.1:{free_port()}/orders/{x.id}", timeout=10),
    "httpx/503": lambda x: http.get(f"{API}/stock/{x.sku}", params={"at": x.time}).raise_for_status(),
    "json/truncated": lambda x: json.loads(json.dumps(vars(x))[: 20 + x.number % 150]),
    "json/two-documents": lambda x: json.loads(json.dumps(vars(x)) * 2),
    "pydantic/missing-quantity": lambda x: Order(customer=x.token, note=x.name),
    "pydantic/missing-customer": lambda x: Order(quantity=x.number, note=x.email),
    "pydantic/sku-as-quantity": lambda x: Order(customer=x.token, quantity=x.sku),
    "jsonschema/string-quantity": lambda x: jsonschema.validate({"quantity": str(x.number)}, SCHEMA),
    "runtime/missing-key-currency": lambda x: vars(x)["currency"],
    "runtime/missing-key-address": lambda x: vars(x)["address"],
    "runtime/unknown-customer": lambda x: {}[x.token],
    "runtime/date-format": lambda x: datetime.strptime(x.time, "%Y-%m-%d %H:%M:%S"),
    "runtime/missing-file": lambda x: open(f"invoices/{x.time[:10]}/{x.id}.pdf"),
}

for cause, scenario in SCENARIOS.items():
    for values in json.loads(os.environ["INPUTS"]):
        try:
            scenario(SimpleNamespace(**values))
        except Exception as error:
            print(json.dumps([f"python/{cause}", type(error).__name__, str(error)]))
        else:
            raise SystemExit(f"{cause} did not fail")
