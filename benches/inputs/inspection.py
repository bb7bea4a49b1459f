"""inspection.py BINARY [BINARY...]: `redrive inspect` on 100,000 dead letters, as medians of alternating runs."""

import json
import statistics
import subprocess
import sys
import time

import lab  # type: ignore[import-not-found]
import pika  # type: ignore[import-not-found]

MESSAGES = 100_000
RUNS = 5


def order(number: int, items: int) -> str:
    lines = [{"sku": f"A-{number % 977 + item}", "quantity": item, "price": 9.5} for item in range(items)]
    customer = {"id": f"c{number}", "address": {"country": "DE", "city": f"city {number % 300}"}}
    body = {"id": f"o{number}", "total": number, "tenant": f"t{number % 20}", "customer": customer, "items": lines}
    return json.dumps(body | ({"currency": "EUR"} if number % 7 else {}))


def error(number: int) -> dict[str, str]:
    text = f"order {number} was not reserved"
    frames = "".join(f"\n\tat org.springframework.amqp.Listener.step{at}(Listener.java:{at})" for at in range(15))
    inner = f"java.io.IOException: status {500 + number % 4}\n\tat shop.Stock.reserve(Stock.java:7)"
    stack = f"shop.OrderException: {text}{frames}\nCaused by: {inner}{frames}"
    return {"x-error-type": "shop.OrderException", "x-error-message": text, "x-error-stack": stack}


def fill(items: int, has_error: bool) -> None:
    with lab.channel() as channel:
        channel.queue_delete(lab.DLQ)
        channel.queue_declare(lab.DLQ, durable=True)
        expiry = {"x-message-ttl": 0, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": lab.DLQ}
        channel.queue_declare("orders", durable=True, arguments=expiry)
        for number in range(MESSAGES):
            headers = {"version": f"4.{number % 3}"} | (error(number) if has_error else {})
            channel.basic_publish("", "orders", order(number, items), pika.BasicProperties(headers=headers))
        while channel.queue_declare(lab.DLQ, passive=True).method.message_count < MESSAGES:
            time.sleep(0.2)


def inspect(binary: str) -> tuple[float, float, float]:
    queue = ["--amqp", f"amqp://{lab.AMQP.hostname}:{lab.AMQP.port}", "--vhost", lab.NAME, "--queue", lab.DLQ]
    command = [binary, "inspect", *lab.BROKER, *queue, "--show-header", "version"]
    start = time.monotonic()
    cpu, peak = lab.measure(subprocess.Popen(command, stdout=subprocess.DEVNULL), (0,))
    return time.monotonic() - start, cpu, peak


print("| dead letters | binary | seconds | CPU seconds | peak memory, MiB |\n|---|---|---|---|---|")
lab.management("PUT", f"vhosts/{lab.NAME}")
try:
    lab.management("PUT", f"permissions/{lab.NAME}/{lab.HTTP.username}", dict(configure=".*", write=".*", read=".*"))
    for items, has_error in [(2, False), (80, False), (2, True)]:
        fill(items, has_error)
        name = f"{len(order(1, items))} bytes of JSON, {'a stack trace' if has_error else 'no error'}"
        runs = [[inspect(binary) for binary in sys.argv[1:]] for _ in range(RUNS)]
        for binary, results in zip(sys.argv[1:], zip(*runs, strict=True), strict=True):
            seconds, cpu, peak = map(statistics.median, zip(*results, strict=True))
            print(f"| {name} | {binary} | {seconds:.2f} | {cpu:.2f} | {peak} |", flush=True)
finally:
    lab.management("DELETE", f"vhosts/{lab.NAME}")
