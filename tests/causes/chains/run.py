"""Provides inputs, tables and an HTTP server, and runs the consumer of each language."""

import json
import os
import random
import socket
import subprocess
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pymysql

NAMES = "Ines Duarte,Bo Lindqvist,Chidi Eze,Maeve O'Hara,Renée Colin,Ravi,Ana de Leon,Kai Sato,Olga Petrov,Sam Hill"
SLUGS = "oak-desk lamp wool-rug tea-pot bar-stool mirror linen-sheet-set vase sofa-bed wall-clock"
SCHEMA = [
    "create database shop",
    "use shop",
    "create table invoices (id int primary key, due date, country char(2), cents smallint not null default 0)",
    "create table payments (invoice int references invoices (id))",
    "create table stock (amount int) select 1 as amount",
    "set global innodb_lock_wait_timeout = 0",
]


class Handler(BaseHTTPRequestHandler):
    """A request header selects the response, so that the URL does not reveal the fault."""

    def do_GET(self) -> None:
        if status := int(self.headers["respond"]):
            self.send_response(status)
            if status == 302:
                self.send_header("Location", self.path)
            self.end_headers()

    def log_message(self, format: str, *args: object) -> None:
        pass


random.seed(2)
orders = [
    {"index": index, "id": random.randrange(100, 10 ** random.randint(3, 7)), "name": name, "slug": slug}
    for index, (name, slug) in enumerate(zip(NAMES.split(","), SLUGS.split(), strict=True))
]
cursor = pymysql.connect(unix_socket="db.sock", autocommit=True).cursor()
for statement in SCHEMA:
    cursor.execute(statement)
cursor.executemany("insert into invoices (id) values (%(id)s)", orders)
cursor.execute("begin")
cursor.execute("select * from stock for update")

server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
threading.Thread(target=server.serve_forever, daemon=True).start()
variables = {"ORDERS": json.dumps(orders), "API": f"http://127.0.0.1:{server.server_port}"}
# Sockets that are bound but don't listen refuse connections.
stopped = {"TAX": socket.socket(), "MAIL": socket.socket()}
for name, reserved in stopped.items():
    reserved.bind(("127.0.0.1", 0))
    variables[name] = f"http://127.0.0.1:{reserved.getsockname()[1]}"

for language, command in {
    "python": [sys.executable, "consumer.py"],
    "node": ["node", "consumer.mjs"],
    "java": ["java", "-Dfile.encoding=UTF-8", "-cp", ".:jars/*", "com.shop.Consumer"],
    "php": [f"{sys.argv[1]}/php/run", "php-amqplib"],
    "ruby": [f"{sys.argv[1]}/ruby/run", "bunny"],
}.items():
    output = subprocess.check_output(command, env=os.environ | variables, encoding="utf-8")
    for line in output.replace(os.getcwd(), "/app").replace(sys.base_prefix, "/usr/local").splitlines():
        label, error_type, message, stack = json.loads(line)
        kind, cause = label.split()
        headers = {"x-error-type": error_type, "x-error-message": message[:1000], "x-error-stack": stack}
        print(json.dumps({"cause": f"{language}/{cause}", "kind": kind, "headers": headers}, ensure_ascii=False))
