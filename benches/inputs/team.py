"""team.py PROGRAM [MESSAGES]: twenty users of the team console on ten DLQs, as a Markdown table."""

import contextlib
import html
import json
import random
import re
import socket
import statistics
import subprocess
import sys
import tempfile
import threading
import time
import urllib.error
import urllib.request
from collections import defaultdict
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from http import HTTPStatus
from http.client import HTTPResponse, IncompleteRead
from pathlib import Path

import lab  # type: ignore[import-not-found]
import pika  # type: ignore[import-not-found]

sys.path.append(str(Path(__file__).parents[2] / "hack/python"))
import incident  # type: ignore[import-not-found]

ROOT = Path(__file__).parents[2]
MESSAGES = int(sys.argv[2]) if len(sys.argv) > 2 else 10_000
PIPELINES = [f"p{number}" for number in range(10)]
USERS = 20
MEAN_PAUSE_SECONDS = 5
MAX_WAIT_SECONDS = 1_800
MIN_ROUNDS = 3

milliseconds: defaultdict[str, list[float]] = defaultdict(list)


def chart_value(key: str) -> int:
    """A number in the console's default values. `key` is a regular expression."""
    return int(re.findall(rf"{key}: (\d+)", (ROOT / "charts/redrive/files/console-defaults.yaml").read_text())[0])


def prepare() -> None:
    """The random part of each body does not compress, so that the scans need more memory than they may take."""
    rule = {"apiGroups": ["redrive.dev"], "resources": ["*"], "verbs": ["get", "list", "inspect", "read-bodies"]}
    role = {"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "Role", "metadata": {"name": "read"}, "rules": [rule]}
    lab.kubectl("create", "-f", "-", text=json.dumps(role))
    lab.kubectl("create", "rolebinding", "read", "--role=read", "--group=redrive:oncall")
    lab.with_operator(lambda: [lab.create_pipeline(name, replayPolicy={"allowBody": True}) for name in PIPELINES])
    chance, now = random.Random(1), int(time.time())
    for name in PIPELINES:
        with lab.channel() as channel:
            for number in range(MESSAGES):
                age, _, error = incident.failure(number, chance)
                headers = error | {"x-error-time": now - age}
                properties = pika.BasicProperties("application/json", message_id=str(number), headers=headers)
                body = json.dumps({"order": f"N{number:07}", "document": chance.randbytes(2_000).hex()})
                channel.basic_publish("", f"{name}.queue.dlq", body, properties)
            while channel.queue_declare(f"{name}.queue.dlq", passive=True).method.message_count < MESSAGES:
                time.sleep(0.2)


@contextlib.contextmanager
def team_console() -> Iterator[tuple[str, int]]:
    """The URL and the process id of a console with the chart's limits for scans."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        address = listener.getsockname()
    url = f"http://127.0.0.1:{address[1]}"
    with contextlib.ExitStack() as stack:
        command = ["node", f"{ROOT}/tests/console/provider.mjs", "--redirect-uri", f"{url}/auth/callback"]
        provider = stack.enter_context(subprocess.Popen(command, stdout=subprocess.PIPE, text=True))
        stack.callback(provider.terminate)
        assert provider.stdout
        directory = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        issuer = provider.stdout.readline().strip()
        settings = {
            "url": url,
            "listen": url.removeprefix("http://"),
            "oidc": {"issuer": issuer, "clientId": "redrive", "clientSecretFile": f"{directory}/secret"},
            "groups": ["oncall"],
            "secrets": {lab.NAME: ["rabbit"]},
            "allowLocalBrokers": True,
            **{key: chart_value(key) for key in ("scanMemoryMiB", "minScanIntervalSeconds")},
        }
        (directory / "secret").write_text("test-secret")
        (directory / "config").write_text(json.dumps(settings))
        command = [lab.PROGRAM, "console", "--team-config", f"{directory}/config"]
        log = stack.enter_context((directory / "log").open("w"))
        console = stack.enter_context(subprocess.Popen(command, stdout=log, stderr=log))
        stack.callback(console.terminate)
        while "is listening" not in (directory / "log").read_text():
            assert console.poll() is None, (directory / "log").read_text()
            time.sleep(0.1)
        yield url, console.pid


def find_address(page: str, part: str) -> str:
    return html.unescape(str(re.findall(f'(?:href|action)="([^"]*/{part}[^"]*)"', page)[0]))


def paced(what: str) -> Iterator[None]:
    """Yields after each of a user's pauses."""
    deadline = time.monotonic() + MAX_WAIT_SECONDS
    while time.monotonic() < deadline:
        time.sleep(random.uniform(0, 2 * MEAN_PAUSE_SECONDS))
        yield
    raise TimeoutError(what)


class User:
    def __init__(self, url: str, number: int) -> None:
        self.url, self.pipeline = url, f"/pipelines/{lab.NAME}/{PIPELINES[number % len(PIPELINES)]}"
        sign_in = ["node", f"{ROOT}/tests/console/sign-in.mjs", url, f"user{number}", "oncall"]
        self.browser = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        self.browser.addheaders = [("Cookie", subprocess.check_output(sign_in, text=True).strip()), ("Origin", url)]

    def send(self, path: str, form: bytes | None = None) -> HTTPResponse:
        response: HTTPResponse = self.browser.open(self.url + path, form, MAX_WAIT_SECONDS)
        return response

    def read(self, kind: str, path: str) -> str:
        """Repeats the request until the page shows a finished scan, as the page's script does."""
        for _ in paced(path):
            start = time.monotonic()
            page = self.send(path).read().decode()
            is_finished = f"{MESSAGES:,} messages read" in page or "<h2>Timeline" in page
            milliseconds[kind if is_finished else "waiting for a scan"].append(1_000 * (time.monotonic() - start))
            if is_finished:
                break
        return page

    def browse(self, stop: threading.Event) -> None:
        rounds = 0
        while rounds < MIN_ROUNDS or not stop.is_set():
            page = self.read("pipeline", self.pipeline)
            self.read("cause", find_address(page, "causes/"))
            self.read("message", find_address(page, "messages/"))
            order = f"N{random.randrange(MESSAGES):07}"
            page = self.read("search in bodies", f"{self.pipeline}?text={order}")
            assert f"<mark>{order}</mark>" in page or "beyond the console" in page, f"{order} is missing silently"
            rounds += 1

    def export(self) -> int:
        """Repeats the export until it succeeds. Returns the number of downloads that the console has aborted."""
        aborted = 0
        for _ in paced("export"):
            try:
                lines = self.send(f"{self.pipeline}/export", b"").read().count(b"\n")
            except IncompleteRead as error:
                print(f"an export was aborted after {len(error.partial.splitlines())} messages", file=sys.stderr)
                aborted += 1
            except urllib.error.HTTPError as error:
                page = error.read().decode()
                assert error.code == HTTPStatus.CONFLICT and "limit of parallel exports" in page, page
            else:
                assert lines == MESSAGES, f"an export has only {lines} messages"
                break
        return aborted

    def searchable_bodies(self) -> int:
        page = self.read("search in bodies", f"{self.pipeline}?text=document")
        return int(re.findall(r"1 to \d+ of ([\d,]+)", page)[-1].replace(",", ""))


def measure(url: str) -> Iterator[tuple[str, str]]:
    """All users browse from the start. When all queues are read, one user of each queue also exports it."""
    users, stop = [User(url, number) for number in range(USERS)], threading.Event()
    exporters = users[: len(PIPELINES)]
    with ThreadPoolExecutor(USERS + len(exporters)) as pool:
        start = time.monotonic()
        browsing = pool.map(lambda user: user.browse(stop), users)
        try:
            list(pool.map(lambda user: user.read("pipeline", user.pipeline), exporters))
            yield f"until {len(PIPELINES)} DLQs of {MESSAGES:,} messages are read", f"{time.monotonic() - start:.0f} s"
            start = time.monotonic()
            aborted = sum(pool.map(User.export, exporters))
            yield "until each DLQ is exported; aborted downloads", f"{time.monotonic() - start:.0f} s; {aborted}"
        finally:
            stop.set()
        list(browsing)
        bodies = list(pool.map(User.searchable_bodies, exporters))
    for kind, times in milliseconds.items():
        yield f"{kind}: median and slowest of {len(times)}", f"{statistics.median(times):.0f} ms, {max(times):.0f} ms"
    yield "bodies of one DLQ that a search covers", f"{min(bodies):,} to {max(bodies):,}"


print("| measured | result |\n|---|---|")
with lab.prepared():
    prepare()
    with team_console() as (console_url, pid):
        for what, result in measure(console_url):
            print(f"| {what} | {result} |", flush=True)
        peak, limit = lab.peak_mib(pid), chart_value(r"limits:\s+memory")
print(f"| peak memory with {USERS} users; the chart's limit | {peak} MiB; {limit} MiB |")
if peak >= limit:
    sys.exit("the console exceeds console.resources.limits.memory")
