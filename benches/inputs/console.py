"""console.py PROGRAM: response times and memory of the console, as a Markdown table."""

import contextlib
import json
import re
import statistics
import subprocess
import sys
import time
import urllib.request
from collections.abc import Callable, Iterator

import lab  # type: ignore[import-not-found]

MESSAGES = 100_000
PIPELINES = 1_000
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


def dead_letters() -> None:
    uri = f"{lab.AMQP.geturl()}/{lab.NAME}"
    command = [sys.executable, "hack/python/incident.py", uri, "orders.queue", str(MESSAGES)]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as incident:
        assert incident.stdout and incident.stdout.readline()
        incident.terminate()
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
        pages = [PIPELINE, f"{PIPELINE}?text=currency", link(page, "causes"), link(page, "messages")]
        row("after it: pipeline, search for text, cause, message", ", ".join(median(fetch, path) for path in pages))
        row("highest memory", f"{lab.peak_mib(pid)} MiB")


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
    dead_letters()
    overview()
