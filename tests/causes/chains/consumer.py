"""Provokes faults in Python libraries."""

import json
import os
import traceback
from collections.abc import Callable
from datetime import datetime
from pathlib import Path
from types import SimpleNamespace as Order

import httpx
import jinja2
import pydantic
import pymysql
import requests
import sqlalchemy
import tenacity
import yaml
from report import shorten_chain

API, TAX, MAIL = (os.environ[name] for name in ("API", "TAX", "MAIL"))
database = pymysql.connect(unix_socket="db.sock", database="shop", autocommit=True)
engine = sqlalchemy.create_engine("mysql+pymysql:///shop?unix_socket=db.sock")


class BillingError(Exception):
    pass


def execute(sql: str, *values: object) -> object:
    return database.cursor().execute(sql, values)


def save_payment(order: Order) -> None:
    with engine.begin() as connection:
        connection.execute(sqlalchemy.text("insert into payments values (:id)"), {"id": order.id + 1})


def get_invoice(order: Order, base: str, status: int = 200) -> None:
    requests.get(f"{base}/invoices/{order.id}", headers={"respond": str(status)}).raise_for_status()


@tenacity.retry(stop=tenacity.stop_after_attempt(2))
def sync_ledger(order: Order, status: int) -> object:
    return httpx.get(f"{API}/ledger/{order.id}", headers={"respond": str(status)}).raise_for_status().json()


def get_rate(order: Order) -> object:
    return httpx.get(f"{TAX}/rates/{order.id}")


def get_exemption(order: Order) -> object:
    return httpx.get(f"{TAX}/exemptions/{order.id}")


def read_buyer(event: dict[str, str]) -> str:
    return event["id"]


def read_seller(profile: dict[str, str]) -> str:
    return profile["id"]


def refuse(reason: str) -> None:
    raise BillingError(reason)


FAULTS: dict[str, Callable[[Order], object]] = {
    "code lock-timeout": lambda o: execute("update stock set amount = %s", o.id),
    "code unknown-column": lambda o: execute("select vat from invoices where id = %s", o.id),
    "code bad-date": lambda o: execute("update invoices set due = %s", f"{o.index + 13}/03/2025"),
    "code too-long": lambda o: execute("update invoices set country = %s", o.name),
    "code out-of-range": lambda o: execute("update invoices set cents = %s", o.id * 1000),
    "plain duplicate": lambda o: execute("insert into invoices (id) values (%s)", o.id),
    "plain foreign-key": save_payment,
    "plain not-a-number": lambda o: pydantic.create_model("Line", amount=(int, ...))(amount=o.slug),
    "plain yaml": lambda o: yaml.safe_load(f"order: {o.id}\nnote: urgent: {o.id}"),
    "plain date-format": lambda o: datetime.strptime(f"{o.index + 1}.4.2025", "%Y-%m-%d"),
    "status unauthorized": lambda o: get_invoice(o, API, 401),
    "status gone": lambda o: get_invoice(o, API, 410),
    "status bad-gateway": lambda o: get_invoice(o, API, 502),
    "target tax-down": lambda o: get_invoice(o, TAX),
    "target mail-down": lambda o: get_invoice(o, MAIL),
    "wrapper disconnected": lambda o: sync_ledger(o, 0),
    "wrapper empty-response": lambda o: sync_ledger(o, 200),
    "wrapper throttled": lambda o: sync_ledger(o, 429),
    "outage rates-down": lambda o: get_rate(o) if o.index % 3 else get_exemption(o),
    "place buyer": lambda o: read_buyer({"name": o.name}),
    "place seller": lambda o: read_seller({"name": o.name}),
    "word template": lambda o: jinja2.Environment(loader=jinja2.DictLoader({})).get_template(o.slug),
    "word image": lambda o: Path(f"images/{o.slug}.png").read_bytes(),
    "language credit": lambda o: refuse(f"发票{o.id}超出客户信用额度"),
    "language voided": lambda o: refuse(f"发票{o.id}已作废，无法收款"),
}
for label, handle in FAULTS.items():
    for fields in json.loads(os.environ["ORDERS"]):
        try:
            handle(Order(**fields))
        except Exception as error:
            stack = shorten_chain("".join(traceback.format_exception(error)))
            print(json.dumps([label, type(error).__name__, str(error), stack]))
