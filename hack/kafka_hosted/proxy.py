"""proxy.py HOST PORT KAFKA_PORT: Kafka without topic ids and some APIs, and with Event Hubs' limit on requests.

Kafka's listener must advertise PORT. A request that is too large or was not offered closes the connection.
"""

import asyncio
import contextlib
import struct
import sys
from asyncio import StreamReader, StreamWriter

MAX_REQUEST_BYTES = 1_046_528
API_VERSIONS = 18
ABSENT = -1
MAX_VERSIONS = {
    0: 7,  # Produce
    1: 11,  # Fetch
    3: 5,  # Metadata
    8: 9,  # OffsetCommit
    9: 9,  # OffsetFetch
    19: 6,  # CreateTopics
    20: 5,  # DeleteTopics
    23: ABSENT,  # OffsetForLeaderEpoch
    32: ABSENT,  # DescribeConfigs
    60: ABSENT,  # DescribeCluster
    68: ABSENT,  # ConsumerGroupHeartbeat
    69: ABSENT,  # ConsumerGroupDescribe
    75: ABSENT,  # DescribeTopicPartitions
}


def cap_versions(response: bytes, version: int) -> bytes:
    """Rewrites a response to ApiVersions. Kafka has fewer than 127 APIs, so their compact count is one byte."""
    has_error = any(response[4:6])
    if has_error:
        return response
    is_compact = version >= 3
    entry = struct.Struct(">hhhx" if is_compact else ">hhh")
    start, count = (7, response[6] - 1) if is_compact else (10, int.from_bytes(response[6:10]))
    end = start + count * entry.size
    entries = [
        entry.pack(key, oldest, min(newest, MAX_VERSIONS.get(key, newest)))
        for key, oldest, newest in entry.iter_unpack(response[start:end])
        if MAX_VERSIONS.get(key) != ABSENT
    ]
    length = bytes([len(entries) + 1]) if is_compact else len(entries).to_bytes(4)
    return response[:6] + length + b"".join(entries) + response[end:]


async def read_frame(reader: StreamReader) -> bytes:
    return await reader.readexactly(int.from_bytes(await reader.readexactly(4)))


async def write_frame(writer: StreamWriter, frame: bytes) -> None:
    writer.write(len(frame).to_bytes(4) + frame)
    await writer.drain()


async def forward_requests(client: StreamReader, kafka: StreamWriter, negotiations: dict[bytes, int]) -> None:
    with contextlib.closing(kafka), contextlib.suppress(EOFError, ConnectionError):
        while request := await read_frame(client):
            key, version, correlation_id, id_length = struct.unpack_from(">hh4sh", request)
            if len(request) > MAX_REQUEST_BYTES or version > MAX_VERSIONS.get(key, version):
                client_id = request[10 : 10 + id_length].decode()
                print(f"{client_id}: refused API {key}, version {version}, with {len(request)} bytes", flush=True)
                return
            if key == API_VERSIONS:
                negotiations[correlation_id] = version
            await write_frame(kafka, request)


async def forward_responses(kafka: StreamReader, client: StreamWriter, negotiations: dict[bytes, int]) -> None:
    with contextlib.closing(client), contextlib.suppress(EOFError, ConnectionError):
        while response := await read_frame(kafka):
            version = negotiations.pop(response[:4], None)
            await write_frame(client, response if version is None else cap_versions(response, version))


async def serve(host: str, port: int, kafka_port: int) -> None:
    async def handle_connection(from_client: StreamReader, to_client: StreamWriter) -> None:
        with contextlib.closing(to_client):
            from_kafka, to_kafka = await asyncio.open_connection(host, kafka_port)
            # The version of each unanswered ApiVersions request, by correlation id.
            negotiations: dict[bytes, int] = {}
            await asyncio.gather(
                forward_requests(from_client, to_kafka, negotiations),
                forward_responses(from_kafka, to_client, negotiations),
            )

    server = await asyncio.start_server(handle_connection, host, port)
    await server.serve_forever()


if __name__ == "__main__":
    asyncio.run(serve(sys.argv[1], int(sys.argv[2]), int(sys.argv[3])))
