"""Compares the operator's collector with plain_subscriber.py, on the NATS and the Kubernetes of hack/dev.

Messages with 1 KiB of JSON fail at a steady rate: half are terminated, and half use up their deliveries. The
subscriber only counts them, while the collector copies them to the DLQ. The lag is the largest backlog, in seconds of
failures. Fails if a message is missing or repeated, or if a target is missed.
"""

import argparse
import asyncio
import json
import os
import subprocess
import sys
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from contextlib import asynccontextmanager, contextmanager
from dataclasses import dataclass

import nats  # type: ignore[import-not-found]
from nats.aio.msg import Msg  # type: ignore[import-not-found]

from benches.measurement import Measurement, body, measure_running, print_header, print_row, report_target

URL = os.environ["REDRIVE_NATS"]
# The name of the stream, its subject and the namespace.
NAME = f"bench-{os.getpid()}"
CONSUMER = "billing"
DLQ_SUBJECTS = f"redrive.dlq.{NAME}.{CONSUMER}.>"

BATCH = 100
SAMPLE_SECONDS = 0.1
STALL_SECONDS = 30
MIN_SHARE_OF_RATE = 0.97

MAX_LAG_SECONDS = 2
MAX_MIB = 64


@dataclass
class Application:
    client: nats.NATS
    rate: int
    total: int
    failed: int = 0

    async def fill(self) -> None:
        jetstream = self.client.jetstream()
        for start in range(0, self.total, BATCH):
            numbers = range(start, min(start + BATCH, self.total))
            await asyncio.gather(*(jetstream.publish(NAME, body(number).encode()) for number in numbers))

    async def on_delivery(self, message: Msg) -> None:
        # A status of the server has no reply subject.
        if message.reply:
            self.failed += 1
            await message.respond(b"-NAK" if self.failed % 2 else b"+TERM the order was not reserved")

    async def fail_steadily(self) -> float:
        """Returns the rate that it has reached."""
        inbox = self.client.new_inbox()
        await self.client.subscribe(inbox, cb=self.on_delivery)
        began = time.monotonic()
        # The server reports an exhausted message only while a request waits, so one request is left over.
        for requested in range(0, self.total + 1, BATCH):
            await asyncio.sleep(began + requested / self.rate - time.monotonic())
            await self.client.publish(f"$JS.API.CONSUMER.MSG.NEXT.{NAME}.{CONSUMER}", str(BATCH).encode(), inbox)
        while self.failed < self.total:
            await asyncio.sleep(0.01)
        return self.total / (time.monotonic() - began)


@asynccontextmanager
async def new_application(rate: int, total: int) -> AsyncIterator[Application]:
    async with await nats.connect(URL) as client:
        jetstream = client.jetstream()
        await jetstream.add_stream(name=NAME, subjects=[NAME])
        try:
            await jetstream.add_consumer(NAME, durable_name=CONSUMER, max_deliver=1, max_ack_pending=-1)
            application = Application(client, rate, total)
            await application.fill()
            yield application
        finally:
            for stream in await jetstream.streams_info():
                if NAME in stream.config.name.split("_"):
                    await jetstream.delete_stream(stream.config.name)


@contextmanager
def running(command: list[str], output: int) -> Iterator[subprocess.Popen[bytes]]:
    with subprocess.Popen(command, stdout=output) as process:
        try:
            yield process
        finally:
            process.terminate()


async def measure_under_load(
    application: Application, pid: int, count: Callable[[], Awaitable[int]]
) -> tuple[Measurement, float]:
    """Measures a process until it has counted all failures. Also returns its lag."""
    began = changed = time.monotonic()
    load = asyncio.create_task(application.fail_steadily())
    counted = backlog = 0
    while counted < application.total:
        await asyncio.sleep(SAMPLE_SECONDS)
        before, counted = counted, await count()
        backlog = max(backlog, application.failed - counted)
        if counted > before:
            changed = time.monotonic()
        elif time.monotonic() - changed > STALL_SECONDS:
            sys.exit(f"only {counted} of {application.failed} failures have arrived")
    measurement = measure_running(pid, time.monotonic() - began)
    if (rate := await load) < application.rate * MIN_SHARE_OF_RATE:
        sys.exit(f"this machine has caused only {rate:.0f} failures a second instead of {application.rate}")
    return measurement, backlog / application.rate


async def measure_subscriber(application: Application) -> tuple[Measurement, float]:
    subject = f"{NAME}.count"

    async def count() -> int:
        return int((await application.client.request(subject, timeout=STALL_SECONDS)).data)

    command = [sys.executable, "-B", "-m", "benches.nats.plain_subscriber", URL, f"{NAME}.{CONSUMER}", subject]
    with running(command, subprocess.PIPE) as subscriber:
        if not (subscriber.stdout and subscriber.stdout.readline()):
            sys.exit("the subscriber has not started")
        return await measure_under_load(application, subscriber.pid, count)


def kubectl(*arguments: str, text: str | None = None) -> None:
    command = ["kubectl", "--namespace", NAME, *arguments]
    subprocess.run(command, input=text, text=True, check=True, stdout=subprocess.DEVNULL)


@contextmanager
def ready_pipeline() -> Iterator[None]:
    broker = {"nats": {"secretRef": {"name": "nats"}, "stream": NAME, "consumer": CONSUMER}}
    pipeline = {
        "apiVersion": "redrive.dev/v1alpha1",
        "kind": "RetryPipeline",
        "metadata": {"name": "orders"},
        "spec": {"broker": broker, "source": {"ownership": "External"}, "deletionPolicy": "Retain"},
    }
    kubectl("create", "namespace", NAME)
    try:
        kubectl("create", "secret", "generic", "nats", f"--from-literal=url={URL}")
        kubectl("create", "-f", "-", text=json.dumps(pipeline))
        kubectl("wait", "--for=condition=Ready", "retrypipeline/orders", "--timeout=1m")
        yield
    finally:
        subprocess.run(["kubectl", "delete", "namespace", NAME, "--timeout=1m"], check=True, stdout=subprocess.DEVNULL)


def require_each_once(binary: str, total: int) -> None:
    command = [binary, "export", f"--broker={URL}", f"--queue={NAME}/{CONSUMER}", f"--scan-limit={2 * total}"]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as export:
        numbers = sorted(json.loads(json.loads(line)["body"])["id"] for line in export.stdout or [])
    if export.returncode or numbers != list(range(total)):
        sys.exit(f"the export has {len(numbers)} copies of {len(set(numbers))} messages, but {total} have failed")


async def measure_collector(application: Application, binary: str) -> tuple[Measurement, float]:
    jetstream = application.client.jetstream()
    command = [binary, "controller", "--allow-local-brokers", f"--watch-namespace={NAME}", "--log=error"]
    with running(command, sys.stderr.fileno()) as operator, ready_pipeline():
        dlq = await jetstream.find_stream_name_by_subject(DLQ_SUBJECTS)

        async def count() -> int:
            return int((await jetstream.stream_info(dlq)).state.messages)

        return await measure_under_load(application, operator.pid, count)


async def compare(binary: str, rate: int, total: int) -> bool:
    async with new_application(rate, total) as application:
        subscriber, subscriber_lag = await measure_subscriber(application)
    async with new_application(rate, total) as application:
        collector, lag = await measure_collector(application, binary)
        await asyncio.to_thread(require_each_once, binary, total)
    print_header("failures")
    print_row(total, "plain subscriber", subscriber)
    print_row(total, "operator", collector)
    print(f"\nAt {rate:,} failures a second, the plain subscriber has {subscriber_lag:.3f} seconds of lag.")
    return report_target("the collector", lag, "seconds of lag", MAX_LAG_SECONDS, collector.peak_mib, MAX_MIB)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", type=os.path.abspath)
    parser.add_argument("--rate", type=int, default=2000, help="failures a second")
    parser.add_argument("--seconds", type=int, default=40, help="the duration of the failures, for each program")
    options = parser.parse_args()
    # kubectl and the operator must not inherit the caller's own cluster.
    os.environ["KUBECONFIG"] = os.environ["REDRIVE_TEST_KUBECONFIG"]
    sys.exit(0 if asyncio.run(compare(options.binary, options.rate, options.rate * options.seconds)) else 1)


if __name__ == "__main__":
    main()
