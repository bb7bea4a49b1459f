"""console.py PROGRAM [MESSAGES]: response times and memory of the console, as a Markdown table."""

import contextlib
import json
import random
import re
import statistics
import subprocess
import sys
import time
import urllib.request
import uuid
from collections.abc import Callable, Iterator
from pathlib import Path

import lab  # type: ignore[import-not-found]
import pika  # type: ignore[import-not-found]

sys.path.append(str(Path(__file__).parents[2] / "hack/python"))
import incident  # type: ignore[import-not-found]

MESSAGES = int(sys.argv[2]) if len(sys.argv) > 2 else 100_000
MAX_SEARCH_MILLISECONDS = 1_000
MAX_MIB = 200
FIRST_ORDER = 7_000_000
PIPELINES = max(2, MESSAGES // 100)
PIPELINE = f"/pipelines/{lab.NAME}/orders"

Fetch = Callable[[str], tuple[float, str]]


@contextlib.contextmanager
def console() -> Iterator[tuple[Fetch, int]]:
    """A function that returns the milliseconds and the HTML of a page, and the console's process id."""
    with subprocess.Popen([lab.PROGRAM, "console", "-n", lab.NAME], stdout=subprocess.PIPE, text=True) as process:
        assert process.stdout
        address = process.stdout.readline().split()[-1]
        browser = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPCookieProcessor())

        def fetch(path: str) -> tuple[float, str]:
            start = time.monotonic()
            page = browser.open(address.split("/?")[0] + path).read().decode()
            return 1_000 * (time.monotonic() - start), page

        try:
            browser.open(address).close()
            yield fetch, process.pid
        finally:
            process.terminate()


def row(what: str, result: str) -> None:
    print(f"| {what} | {result} |", flush=True)


def median(fetch: Fetch, path: str) -> str:
    return f"{statistics.median(fetch(path)[0] for _ in range(9)):.0f} ms"


def link(page: str, part: str) -> str:
    return str(re.findall(f'href="([^"]*/{part}/[^"]*)"', page)[0])


def order(number: int, chance: random.Random) -> str:
    """JSON with random ids, names and prices, and with escapes."""

    def word() -> str:
        return "".join(chance.choice("bdfghklmnprstvw") + chance.choice("aeiouaeiouü") for _ in range(3)).title()

    def item() -> dict[str, object]:
        amounts = {"quantity": chance.randint(1, 9), "unitPrice": chance.randint(99, 49_999) / 100, "taxRate": 0.19}
        return {"sku": f"A-{chance.randrange(100_000)}", "title": f"{word()} {word()}", **amounts}

    customer = {"id": str(uuid.uuid4()), "name": f"{word()} {word()}", "email": f"{word()}@example.com"}
    address = {"street": f"{word()} {chance.randint(1, 200)}", "zip": chance.randrange(100_000), "city": word()}
    payment = {"method": chance.choice(["card", "invoice"]), "reference": chance.randbytes(8).hex(), "currency": "EUR"}
    items = [item() for _ in range(chance.randint(1, 8))]
    parts = {"customer": customer, "shippingAddress": address, "payment": payment, "items": items}
    return json.dumps(parts | {"orderNumber": f"N{FIRST_ORDER + number}"})


def fill() -> None:
    policy = {"visibleHeaders": ["tenant", "traceparent"]}
    lab.kubectl("patch", "rp/orders", "--type=merge", "-p", json.dumps({"spec": {"replayPolicy": policy}}))
    chance, now, size = random.Random(1), int(time.time()), 0
    with lab.channel() as channel:
        for number in range(MESSAGES):
            age, tenant, error = incident.failure(number, chance)
            headers = {**error, "x-error-time": now - age, "x-death": incident.deaths("orders.queue", now - age - 15)}
            headers |= {"tenant": tenant, "traceparent": f"00-{uuid.uuid4().hex}-{chance.randbytes(8).hex()}-01"}
            properties = pika.BasicProperties("application/json", message_id=str(uuid.uuid4()), headers=headers)
            body = order(number, chance)
            size += len(body)
            channel.basic_publish("", lab.DLQ, body, properties)
        while channel.queue_declare(lab.DLQ, passive=True).method.message_count < MESSAGES:
            time.sleep(0.2)
    row("the mean size of a body", f"{size // MESSAGES} bytes")


def search(fetch: Fetch, text: str, matches: int) -> float:
    """The console keeps results, so only the first search for a text reads the bodies."""
    milliseconds, page = fetch(f"{PIPELINE}?text={text}")
    assert f"{MESSAGES:,} messages read" in page and "cover the first" not in page, "messages are missing"
    # The section "What happened" has its own gaps, about messages that have left the DLQ.
    about_dlq = re.sub(r'<section[^>]* id="stories".*?</section>', "", page, flags=re.DOTALL)
    assert "Not searched" not in about_dlq, "parts of messages are missing"
    assert f" of {matches:,}</span>" in page and f"<mark>{text}</mark>" in page, f"wrong result for {text}"
    return milliseconds


def dead_letters() -> bool:
    """Returns whether the search and the memory are within their goals."""
    fill()
    with console() as (fetch, pid):
        start = time.monotonic()
        (first, page), slowest = fetch(PIPELINE), 0.0
        row(f"the first page of a pipeline with {MESSAGES:,} dead letters", f"{first:.0f} ms")
        while f"{MESSAGES:,} messages read" not in page:
            if "can't be read" in page:
                raise RuntimeError(page)
            time.sleep(1)
            milliseconds, page = fetch(PIPELINE)
            slowest = max(slowest, milliseconds)
        row("the scan, and the slowest page meanwhile", f"{time.monotonic() - start:.0f} s, {slowest:.0f} ms")
        pages = [PIPELINE, link(page, "causes"), link(page, "messages")]
        row("after it: pipeline, cause, message", ", ".join(median(fetch, path) for path in pages))
        times = [search(fetch, f"N{FIRST_ORDER + (MESSAGES - 1) * step // 8}", 1) for step in range(9)]
        row("search for one body: median, slowest", f"{statistics.median(times):.0f} ms, {max(times):.0f} ms")
        times.append(search(fetch, "orderNumber", MESSAGES))
        row("search that matches all bodies", f"{times[-1]:.0f} ms")
        peak: int = lab.peak_mib(pid)
        row("highest memory", f"{peak} MiB")
        return max(times) <= MAX_SEARCH_MILLISECONDS and peak < MAX_MIB


def overview() -> None:
    """The copies have the status of a real pipeline. No operator runs."""
    original = json.loads(lab.kubectl("get", "rp/orders", "-o", "json"))
    copies = [original | {"metadata": {"name": f"p{number}"}} for number in range(PIPELINES - 1)]
    text = json.dumps({"apiVersion": "v1", "kind": "List", "items": copies})
    lab.kubectl("create", "-f", "-", text=text)
    lab.kubectl("apply", "--server-side", "--subresource=status", "-f", "-", text=text)
    with console() as (fetch, pid):
        assert fetch("/")[1].count('class="row"') == PIPELINES
        row(f"the overview of {PIPELINES:,} pipelines; memory", f"{median(fetch, '/')}; {lab.peak_mib(pid)} MiB")


print("| measured | result |\n|---|---|")
with lab.prepared():
    is_within_goals = dead_letters()
    overview()
if not is_within_goals:
    sys.exit(f"the goals are {MAX_SEARCH_MILLISECONDS} ms for a search, and less than {MAX_MIB} MiB")
