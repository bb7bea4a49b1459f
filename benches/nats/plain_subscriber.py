"""plain_subscriber.py URL STREAM.CONSUMER SUBJECT: counts the failed messages of a consumer, and stores nothing.

Answers requests on SUBJECT with the count. Prints one line when it has subscribed.
"""

import asyncio
import json
import sys

import nats  # type: ignore[import-not-found]
from nats.aio.msg import Msg  # type: ignore[import-not-found]

failed: set[int] = set()


async def on_advisory(advisory: Msg) -> None:
    failed.add(json.loads(advisory.data)["stream_seq"])


async def main(url: str, consumer: str, subject: str) -> None:
    client = await nats.connect(url)
    for kind in ("MAX_DELIVERIES", "MSG_TERMINATED"):
        await client.subscribe(f"$JS.EVENT.ADVISORY.CONSUMER.{kind}.{consumer}", cb=on_advisory)
    requests = await client.subscribe(subject)
    await client.flush()
    print("subscribed", flush=True)
    async for request in requests.messages:
        await request.respond(str(len(failed)).encode())


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
