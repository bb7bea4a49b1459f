"""The files of a server's streams, with exhausted and terminated messages. Unlike snapshots, they keep all times."""

import asyncio
import json
import subprocess
import tarfile
import tempfile
import time
from contextlib import contextmanager, suppress
from pathlib import Path

import nats
from recording import ORDERS, VARIED_BODIES, kubectl, manifest

QUEUE = "--queue=ORDERS/billing"
DLQ_STREAM = "REDRIVE_DLQ_ORDERS_billing"
OWN_COPY = "redrive.dlq.ORDERS.billing.failed.{}.on.orders.created"
SPEC = {
    "broker": {"nats": {"secretRef": {"name": "broker"}, "stream": "ORDERS", "consumer": "billing"}},
    "source": {"ownership": "External"},
}


@contextmanager
def run_server(directory):
    binary = subprocess.check_output(["hack/tools", "nats-server"], text=True).strip()
    listen = ["--addr=127.0.0.1", "--port=-1", f"--ports_file_dir={directory}"]
    with subprocess.Popen([binary, *listen, "--jetstream", f"--store_dir={directory}"]) as server:
        try:
            while not (ports := "".join(file.read_text() for file in directory.glob("*.ports"))):
                assert server.poll() is None, "nats-server has ended"
                time.sleep(0.1)
            yield json.loads(ports)["nats"][0]
        finally:
            server.terminate()


async def create_consumer(url):
    async with await nats.connect(url) as client:
        await client.jetstream().add_stream(name="ORDERS", subjects=["orders.>"])
        await client.jetstream().add_consumer("ORDERS", durable_name="billing", max_deliver=1)


async def fail_orders(url):
    async with await nats.connect(url) as client:
        jetstream = client.jetstream()
        subscription = await jetstream.pull_subscribe_bind("billing", "ORDERS")
        for number, order in enumerate(ORDERS):
            await jetstream.publish("orders.created", order.encode(), headers={"Nats-Msg-Id": f"m{number}"})
            [message] = await subscription.fetch(1)
            await client.request(message.reply, b"+TERM CardDeclined: no funds" if number % 2 else b"-NAK", timeout=10)
            # The server reports an exhausted message when it would deliver it again.
            with suppress(TimeoutError):
                await subscription.fetch(1, timeout=1)


@contextmanager
def record_streams(recording, prefix):
    """Runs a server with the consumer, and then saves its dead letters and its files."""
    with tempfile.TemporaryDirectory() as directory:
        with run_server(Path(directory)) as url:
            asyncio.run(create_consumer(url))
            yield url
            recording.write(f"{prefix}export.jsonl", recording.redrive("export", "--broker", url, QUEUE))
        with tarfile.open(recording.folder / f"{prefix}streams.tar.gz", "w:gz") as archive:
            archive.add(Path(directory, "jetstream/$G/streams"), ".")


async def publish_own_copies(url):
    """Dead letters that a consumer publishes itself."""
    async with await nats.connect(url) as client:
        for number, body in enumerate(VARIED_BODIES):
            headers = {"x-error-type": "KeyError", "Redrive-Failure": "{}"} if number % 2 else None
            await client.jetstream().publish(OWN_COPY.format(number), body, headers=headers)


async def read_dead_letters(url):
    """Each message as `STREAM.MSG.GET` returns it."""
    async with await nats.connect(url) as client:
        state = (await client.jetstream().stream_info(DLQ_STREAM)).state
        requests = [json.dumps({"seq": number}).encode() for number in range(state.first_seq, state.last_seq + 1)]
        replies = [await client.request(f"$JS.API.STREAM.MSG.GET.{DLQ_STREAM}", request) for request in requests]
        return [json.loads(reply.data)["message"] for reply in replies]


def record_varied(recording):
    with tempfile.TemporaryDirectory() as directory, run_server(Path(directory)) as url:
        asyncio.run(create_consumer(url))
        recording.redrive("apply", "-f", "-", "--broker", url, text=manifest("RetryPipeline", "orders", SPEC))
        asyncio.run(fail_orders(url))
        asyncio.run(publish_own_copies(url))
        recording.write("varied-export.jsonl", recording.redrive("export", "--broker", url, QUEUE))
        recording.write_lines("varied-messages.jsonl", asyncio.run(read_dead_letters(url)))


def record(recording):
    record_varied(recording)
    with record_streams(recording, "applied-") as url:
        recording.redrive("apply", "-f", "-", "--broker", url, text=manifest("RetryPipeline", "orders", SPEC))
        asyncio.run(fail_orders(url))
        recording.replay_one("--broker", url, QUEUE)
    with record_streams(recording, "") as url, recording.pipeline(SPEC, {"url": url}, "--poll-interval=5s"):
        asyncio.run(fail_orders(url))
        collected = f"--for=jsonpath={{.status.collector.collected}}={len(ORDERS)}"
        kubectl("wait", collected, "--timeout=2m", "retrypipeline/orders")
        recording.record_plan()
