"""A TCP proxy on loopback that adds latency."""

import socket
import socketserver
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from queue import SimpleQueue
from urllib.parse import SplitResult

CHUNK_BYTES = 256 * 1024


def receive_chunks(source: socket.socket, chunks: SimpleQueue[tuple[float, bytes]]) -> None:
    with suppress(OSError):
        while chunk := source.recv(CHUNK_BYTES):
            chunks.put((time.monotonic(), chunk))
    chunks.put((time.monotonic(), b""))


def forward_chunks(source: socket.socket, target: socket.socket, delay_seconds: float) -> None:
    """Reads on while earlier chunks wait, so that the delay does not limit the bandwidth."""
    chunks: SimpleQueue[tuple[float, bytes]] = SimpleQueue()
    threading.Thread(target=receive_chunks, args=(source, chunks), daemon=True).start()
    with suppress(OSError):
        target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        while True:
            received_at, chunk = chunks.get()
            if (remaining := received_at + delay_seconds - time.monotonic()) > 0:
                time.sleep(remaining)
            if not chunk:
                break
            target.sendall(chunk)
        target.shutdown(socket.SHUT_WR)


@contextmanager
def delayed_port(upstream: SplitResult, round_trip_seconds: float) -> Iterator[int]:
    """Listens on another port of the upstream's loopback address."""
    host, port = upstream.hostname, upstream.port
    assert host and port

    class DelayHandler(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            with socket.create_connection(address) as broker, ThreadPoolExecutor() as executor:
                executor.submit(forward_chunks, broker, self.request, round_trip_seconds / 2)
                forward_chunks(self.request, broker, round_trip_seconds / 2)

    address = (host, port)
    with socketserver.ThreadingTCPServer((host, 0), DelayHandler) as server:
        # The default backlog of five would delay parallel connections by a second.
        server.socket.listen(socket.SOMAXCONN)
        threading.Thread(target=server.serve_forever).start()
        try:
            yield server.server_address[1]
        finally:
            server.shutdown()
