"""The comparisons on RabbitMQ."""

from benches.cost.commands import Redrive, select_cause
from benches.cost.consumer import running_consumer
from benches.cost.dead_letters import message_id
from benches.cost.proxy import delayed_port
from benches.cost.table import Comparison
from benches.cost.vhost import AMQP, HTTP, Vhost, filled_vhost
from benches.measurement import Measurement

EARLY_MESSAGE = 10
ROUND_TRIP_SECONDS = 0.02


def inspect_queue(binary: str, vhost: Vhost, count: int) -> tuple[Measurement, dict[str, int]]:
    inspected = Redrive(binary, vhost.source_flags()).inspect(count)
    vhost.require_depths(count, 0)
    return inspected


def replay_and_verify(binary: str, vhost: Vhost, count: int, moved: int, *selection: str) -> Measurement:
    measurement = Redrive(binary, vhost.source_flags()).replay(*selection)
    vhost.require_depths(count - moved, moved)
    return measurement


def replay_all(binary: str, count: int) -> Measurement:
    with filled_vhost("quorum", count) as vhost:
        return replay_and_verify(binary, vhost, count, count)


def compare_one(queue_type: str, binary: str, count: int) -> Comparison:
    with filled_vhost(queue_type, count) as vhost:
        inspection, _ = inspect_queue(binary, vhost, count)
        replay = replay_and_verify(binary, vhost, count, 1, f"--message-id={message_id(EARLY_MESSAGE)}")
    return Comparison(count, 1, replay, inspection)


def compare_cause(queue_type: str, binary: str, count: int) -> Comparison:
    with filled_vhost(queue_type, count) as vhost:
        inspection, causes = inspect_queue(binary, vhost, count)
        cause, moved = select_cause(causes)
        return Comparison(count, moved, replay_and_verify(binary, vhost, count, moved, cause), inspection)


def compare_all(binary: str, count: int) -> Comparison:
    with filled_vhost("quorum", count) as vhost:
        # The shovel can lose its last acknowledgements, so its source is not checked.
        shovel = vhost.measure_shovel(count)
    return Comparison(count, count, replay_all(binary, count), shovel)


def compare_growth(binary: str, count: int) -> Comparison:
    small = replay_all(binary, count)
    return Comparison(10 * count, 10 * count, replay_all(binary, 10 * count), small)


def replay_to_consumer(binary: str, count: int, has_guard: bool) -> tuple[int, Measurement]:
    with filled_vhost("quorum", count) as vhost:
        _, causes = inspect_queue(binary, vhost, count)
        cause, moved = select_cause(causes)
        with running_consumer(vhost, moved):
            replay = Redrive(binary, vhost.source_flags()).replay(cause, has_guard=has_guard)
        vhost.require_depths(count - moved, 0)
    return moved, replay


def compare_guard(binary: str, count: int) -> Comparison:
    _, unguarded = replay_to_consumer(binary, count, has_guard=False)
    moved, guarded = replay_to_consumer(binary, count, has_guard=True)
    return Comparison(count, moved, guarded, unguarded)


def compare_latency(binary: str, count: int) -> Comparison:
    direct = compare_cause("quorum", binary, count).replay
    with filled_vhost("quorum", count) as vhost:
        _, causes = inspect_queue(binary, vhost, count)
        cause, moved = select_cause(causes)
        with delayed_port(HTTP, ROUND_TRIP_SECONDS) as http_port, delayed_port(AMQP, ROUND_TRIP_SECONDS) as amqp_port:
            replay = Redrive(binary, vhost.source_flags(http_port, amqp_port)).replay(cause)
        vhost.require_depths(count - moved, moved)
    return Comparison(count, moved, replay, direct)
