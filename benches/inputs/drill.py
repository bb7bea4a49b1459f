"""One outage: a producer, and a consumer whose dependency fails and comes back."""

import itertools
import random
import threading
import time
from collections import Counter, deque
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

import pika  # type: ignore[import-not-found]
from pika.adapters.blocking_connection import BlockingChannel  # type: ignore[import-not-found]

RATE = 20
TENANTS = 5
BODY = b"x" * 200
# Seconds from the start. The drill ends early once all good messages are handled.
OUTAGE_BEGINS, OUTAGE_ENDS, TRAFFIC_ENDS, DRILL_ENDS = 15, 60, 120, 260
SCRIPT_INTERVAL = 10
BLIP_SECONDS = 3
FIRST_DELAY = 300
# The interval is no multiple of the broker's 5 s between statistics, so that batches meet them at different offsets.
BATCH_SIZE, BATCH_INTERVAL = 40, 8.7
# An overloaded dependency averages its calls over the first time, and stays down for the second.
LOAD_SECONDS, COLLAPSE_SECONDS = 2, 5


@dataclass(frozen=True)
class Outage:
    # The pipelines share the traffic and the dependency.
    pipelines: int = 1
    retry_delays: tuple[str, ...] = ("1s", "2s", "4s")
    # Calls per second above which the dependency refuses the excess, or fails completely.
    refuses_above: int | None = None
    collapses_above: int | None = None
    rate: float = RATE
    outage_ends: float = OUTAGE_ENDS
    tenants: int = TENANTS
    failing_tenants: int = TENANTS
    # The consumer publishes its failures to the DLQ without a time, as Spring does.
    undated_copies: bool = False
    # The dependency fails for three seconds at this interval, instead of throughout the outage.
    blip_interval: float | None = None
    # The share of calls that keep failing after the outage.
    failure_share: float = 0
    old_poison: int = 5
    traffic_ends: float = TRAFFIC_ENDS
    ends: float = DRILL_ENDS
    in_batches: bool = False
    prefetch: int = 20
    failure_seconds: float = 0
    success_seconds: float = 0

    def is_load_sensitive(self) -> bool:
        """Whether the end of the traffic would make recovery easier."""
        return bool(self.refuses_above or self.collapses_above or self.failure_share)


@dataclass(frozen=True)
class Result:
    failed_calls: int
    # From the end of the outage until the last good message that it concerned is handled; None if one is left.
    seconds: float | None
    # Good messages that were not handled at the end of the outage, and at the end of the drill.
    backlog: int
    good_left: int
    lost: int
    duplicates: int
    # Collapses after the dependency first came back; None if it never did.
    collapses: int | None
    breaker_opened: int
    # The most replays of one poison message within the first default delay.
    poison_runs: int


class Dependency:
    def __init__(self, outage: Outage) -> None:
        self.outage = outage
        self.calls: deque[float] = deque()
        self.attempts: Counter[str] = Counter()
        self.collapsed_until = self.tokens = self.refilled_at = 0.0
        self.is_back = False
        self.collapses = 0

    def is_collapsed(self, now: float) -> bool:
        self.calls.append(now)
        while self.calls[0] < now - LOAD_SECONDS:
            self.calls.popleft()
        if self.outage.collapses_above and len(self.calls) > self.outage.collapses_above * LOAD_SECONDS:
            self.collapses += self.is_back and now >= self.collapsed_until
            self.collapsed_until = now + COLLAPSE_SECONDS
        return now < self.collapsed_until

    def take_token(self, now: float) -> bool:
        """A token bucket with the calls of one second."""
        if (rate := self.outage.refuses_above) is None:
            return True
        self.tokens, self.refilled_at = min(rate, self.tokens + (now - self.refilled_at) * rate), now
        has_token = self.tokens >= 1
        self.tokens -= has_token
        return has_token

    def call(self, now: float, name: str, tenant: int) -> bool:
        """Whether the call succeeds."""
        if self.is_collapsed(now) or not self.take_token(now):
            return False
        if now < self.outage.outage_ends:
            if self.outage.blip_interval and now % self.outage.blip_interval >= BLIP_SECONDS:
                return True
            return now < OUTAGE_BEGINS or tenant >= self.outage.failing_tenants
        self.is_back = True
        self.attempts[name] += 1
        # A message needs the same number of calls under every mechanism.
        return random.Random(f"{name}/{self.attempts[name]}").random() >= self.outage.failure_share


class Drill:
    def __init__(self, uri: str, queues: list[str], outage: Outage) -> None:
        self.uri, self.queues, self.outage = uri, queues, outage
        self.dependency = Dependency(outage)
        self.began = float("inf")
        self.is_over = threading.Event()
        self.published: dict[str, float] = {}
        self.handled: dict[str, float] = {}
        self.failed: set[str] = set()
        self.poison_replays: dict[str, list[float]] = {}
        self.failed_calls = self.duplicates = 0

    def now(self) -> float:
        return time.monotonic() - self.began

    def connect(self) -> pika.BlockingConnection:
        return pika.BlockingConnection(pika.URLParameters(f"{self.uri}?heartbeat=0"))

    def publish(self, channel: BlockingChannel, queue: str, name: str, tenant: int) -> None:
        properties = pika.BasicProperties(message_id=name, delivery_mode=2, headers={"tenant": tenant})
        properties.timestamp = None if self.outage.undated_copies else int(time.time())
        channel.basic_publish("", queue, BODY, properties, mandatory=True)
        self.published[name] = self.now()

    def produce(self, channel: BlockingChannel) -> None:
        """One message in a hundred is poison."""
        chance = random.Random(1)
        for number, queue in enumerate(itertools.cycle(self.queues)):
            is_late = number >= self.outage.traffic_ends * self.outage.rate
            if is_late and not (self.outage.is_load_sensitive() and self.good_left() & self.failed):
                return
            if self.is_over.wait(number / self.outage.rate - self.now()):
                return
            kind = "poison" if chance.randrange(100) == 0 else "good"
            if is_late and self.outage.failure_share:
                # Some new messages are always in a retry, so the drill can't wait for them.
                kind = "background"
            self.publish(channel, queue, f"{kind}-{number}", chance.randrange(self.outage.tenants))

    def produce_batches(self, channel: BlockingChannel) -> None:
        """One poison message for each pipeline, so that its retry queue is not empty, and then only good messages."""
        for queue in self.queues:
            self.publish(channel, queue, f"poison-{queue}", 0)
        for batch, queue in enumerate(itertools.cycle(self.queues)):
            at = OUTAGE_BEGINS + batch * BATCH_INTERVAL
            if at >= self.outage.traffic_ends or self.is_over.wait(at - self.now()):
                return
            for number in range(BATCH_SIZE):
                self.publish(channel, queue, f"good-{batch}-{number}", 0)

    def script(self, channel: BlockingChannel) -> None:
        """What teams write themselves: the whole DLQ again, at full speed, with all its retries."""
        (queue,) = self.queues
        while not self.is_over.wait(SCRIPT_INTERVAL):
            for _ in range(channel.queue_declare(f"{queue}.dlq", passive=True).method.message_count):
                delivery, properties, body = channel.basic_get(f"{queue}.dlq")
                properties.headers = {"tenant": properties.headers["tenant"]}
                channel.basic_publish("", queue, body, properties)
                channel.basic_ack(delivery.delivery_tag)

    def run_publisher(self, publisher: Callable[[BlockingChannel], None]) -> None:
        with self.connect() as connection:
            channel = connection.channel()
            channel.confirm_delivery()
            publisher(channel)

    def consume(
        self, channel: BlockingChannel, delivery: pika.spec.Basic.Deliver, properties: pika.BasicProperties, _: bytes
    ) -> None:
        def reject() -> None:
            if self.outage.undated_copies:
                properties.headers["x-exception-message"] = "Invalid" if is_poison else "Connection refused"
                channel.basic_publish("", f"{self.queues[0]}.dlq", BODY, properties)
                channel.basic_ack(delivery.delivery_tag)
            else:
                channel.basic_reject(delivery.delivery_tag, requeue=False)

        def acknowledge() -> None:
            self.duplicates += name in self.handled
            self.handled.setdefault(name, self.now())
            channel.basic_ack(delivery.delivery_tag)

        name = properties.message_id
        is_poison = name.startswith("poison")
        if is_poison and "x-redrive-recovery-count" in properties.headers:
            self.poison_replays.setdefault(name, []).append(self.now())
        if not self.dependency.call(self.now(), name, properties.headers["tenant"]):
            self.failed_calls += 1
            self.failed.add(name)
            channel.connection.call_later(self.outage.failure_seconds, reject)
        elif is_poison:
            reject()
        else:
            channel.connection.call_later(self.outage.success_seconds, acknowledge)

    def good_left(self) -> set[str]:
        return {name for name in list(self.published) if name.startswith("good") and name not in self.handled}

    def run(self, with_script: bool, until: float) -> None:
        """Old poison enters the DLQ when the outage begins, so that recovery meets it first."""
        with self.connect() as connection, ThreadPoolExecutor() as pool:
            channel = connection.channel()
            channel.basic_qos(prefetch_count=self.outage.prefetch)
            for queue in self.queues:
                channel.basic_consume(queue, self.consume)
            self.began = time.monotonic()
            producer = pool.submit(self.run_publisher, self.produce_batches if self.outage.in_batches else self.produce)
            tasks = [producer, pool.submit(self.run_publisher, self.script)] if with_script else [producer]
            try:
                connection.sleep(OUTAGE_BEGINS)
                for number in range(self.outage.old_poison):
                    self.publish(channel, f"{self.queues[number % len(self.queues)]}.dlq", f"poison-old-{number}", 0)
                outage_ends = self.outage.outage_ends
                while self.now() < until and (not producer.done() or self.now() < outage_ends or self.good_left()):
                    connection.sleep(0.2)
            finally:
                self.is_over.set()
            # The last published messages are still in flight.
            connection.sleep(1)
            for task in tasks:
                task.result()

    def result(self, breaker_opened: int) -> Result:
        """Consumes what is left. No other client may use the queues."""
        found: Counter[str] = Counter()
        suffixes = ["", ".dlq", *(f".retry.{number}" for number in range(len(self.outage.retry_delays)))]
        queues = [queue + suffix for queue in self.queues for suffix in suffixes]
        with self.connect() as connection:
            channel = connection.channel()
            for queue in queues:
                channel.basic_consume(queue, lambda _c, _d, p, _b: found.update([p.message_id]), auto_ack=True)
            for _ in range(15):
                connection.sleep(2)
                lost = self.published.keys() - self.handled.keys() - found.keys()
                if not lost:
                    break
        good = {name: self.handled.get(name, float("inf")) for name in self.published if name.startswith("good")}
        backlog = {name for name, handled in good.items() if self.published[name] < self.outage.outage_ends <= handled}
        last = max((good[name] for name in good.keys() & (backlog | self.failed)), default=0)
        # A second allows for the time between a replay and its delivery.
        runs = [sum(at < times[0] + FIRST_DELAY - 1 for at in times) for times in self.poison_replays.values()]
        return Result(
            failed_calls=self.failed_calls,
            seconds=None if self.good_left() else max(0, last - self.outage.outage_ends),
            backlog=len(backlog),
            good_left=len(self.good_left()),
            lost=len(lost),
            duplicates=self.duplicates + sum(count - (name not in self.handled) for name, count in found.items()),
            collapses=self.dependency.collapses if self.dependency.is_back else None,
            breaker_opened=breaker_opened,
            poison_runs=max(runs, default=0),
        )
