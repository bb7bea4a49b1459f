"""The comparisons on Kafka."""

import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager

from benches.cost import plain_replay
from benches.cost.commands import WITHOUT_GUARD, Redrive, select_cause
from benches.cost.table import Comparison
from benches.kafka.topics import (
    ADDRESS,
    DEAD_LETTER_TOPIC,
    PARTITIONS,
    WORK_TOPIC,
    fill,
    fill_work_topic,
    new_topic,
    replay_target,
)
from benches.measurement import Measurement, measure

# The exit code of a dry run that holds outdated records.
RECORDS_STAY = 3


@contextmanager
def filled_topic(binary: str, count: int) -> Iterator[Redrive]:
    with new_topic(DEAD_LETTER_TOPIC):
        fill(count)
        yield Redrive(binary, [f"--broker=kafka://{ADDRESS}", f"--queue={DEAD_LETTER_TOPIC}"])


def replay_and_verify(redrive: Redrive, count: int, moved: int, *selection: str) -> Measurement:
    with replay_target(moved):
        # The work topic starts empty, so Redrive could not check any key.
        measurement = redrive.replay("--outdated=include", *selection)
        redrive.inspect(count, replayed=moved)
    return measurement


def replay_middle_record(redrive: Redrive, count: int) -> Measurement:
    return replay_and_verify(redrive, count, 1, f"--message-id=2:{count // PARTITIONS // 2}")


def compare_one(binary: str, count: int) -> Comparison:
    with filled_topic(binary, count) as redrive:
        inspection, _ = redrive.inspect(count)
        return Comparison(count, 1, replay_middle_record(redrive, count), inspection)


def compare_one_growth(binary: str, count: int) -> Comparison:
    with filled_topic(binary, count) as redrive:
        small = replay_middle_record(redrive, count)
    with filled_topic(binary, 10 * count) as redrive:
        return Comparison(10 * count, 1, replay_middle_record(redrive, 10 * count), small)


def compare_cause(binary: str, count: int) -> Comparison:
    with filled_topic(binary, count) as redrive:
        inspection, causes = redrive.inspect(count)
        cause, moved = select_cause(causes)
        return Comparison(count, moved, replay_and_verify(redrive, count, moved, cause), inspection)


def compare_all(binary: str, count: int) -> Comparison:
    records = 2 * count
    script = [sys.executable, plain_replay.__file__, ADDRESS, DEAD_LETTER_TOPIC, WORK_TOPIC, str(records)]
    with filled_topic(binary, records) as redrive:
        with replay_target(records):
            anchor = measure(script)
        return Comparison(records, records, replay_and_verify(redrive, records, records), anchor)


def replay_all(binary: str, count: int) -> Measurement:
    with filled_topic(binary, count) as redrive:
        return replay_and_verify(redrive, count, count)


def compare_growth(binary: str, count: int) -> Comparison:
    small = replay_all(binary, count)
    return Comparison(10 * count, 10 * count, replay_all(binary, 10 * count), small)


def measure_plan(redrive: Redrive, expected: str) -> Measurement:
    command = [redrive.binary, "replay", *redrive.source_flags, *WITHOUT_GUARD, "--dry-run"]
    with tempfile.TemporaryFile("w+") as output:
        measurement = measure(command, output.fileno(), RECORDS_STAY)
        output.seek(0)
        plan = " ".join(output.read().split())
    if expected not in plan or "it is unknown whether" in plan:
        sys.exit(f"the plan has not checked all records, or lacks {expected!r}: {plan}")
    return measurement


def compare_outdated(binary: str, count: int) -> Comparison:
    failed, later = count // 50, 10 * count
    with filled_topic(binary, failed) as redrive, new_topic(WORK_TOPIC):
        outdated = fill_work_topic(failed, later)
        work_topic = Redrive(binary, [f"--broker=kafka://{ADDRESS}", f"--queue={WORK_TOPIC}"])
        inspection, _ = work_topic.inspect(later)
        plan = measure_plan(redrive, f"{outdated:,} of {failed:,}")
        return Comparison(failed, 0, plan, inspection)
