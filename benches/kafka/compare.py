"""Compares `redrive inspect` with kcat's dump, and `redrive replay` with plain_replay.py, on the Kafka of hack/dev.

The records have 1 KiB of JSON and Spring's headers without a trace, in twelve partitions. Times are medians of
alternating runs. A replay includes its plan, archive and audit file. Fails if the largest size misses a target.
"""

import argparse
import os
import sys
from pathlib import Path

from benches.kafka.topics import ADDRESS, DEAD_LETTER_TOPIC, WORK_TOPIC, fill, new_topic, replay_target
from benches.measurement import (
    Measurement,
    measure,
    measure_inspect,
    print_header,
    print_row,
    report_target,
    summarize,
)

ANCHORS = {"inspect": "kcat", "replay": "script"}
MAX_RATIO = 2
MAX_MIB = 128


def measure_replay(command: list[str], count: int) -> Measurement:
    with replay_target(count):
        return measure(command)


def run_each_once(binary: str, count: int, replay_flags: list[str]) -> dict[str, Measurement]:
    source = [f"--broker=kafka://{ADDRESS}", f"--queue={DEAD_LETTER_TOPIC}", f"--scan-limit={count}"]
    fastest = ["--yes", "--newer-than=24h", "--rate=100000", "--without-consumers", "--wait-for-returns=0s"]
    fastest += ["--batch=10000", "--window=1000"]
    dump = ["kcat", "-C", "-b", ADDRESS, "-t", DEAD_LETTER_TOPIC, "-e", "-q", "-f", r"%p %o %k %h %s\n"]
    script = [sys.executable, str(Path(__file__).resolve().with_name("plain_replay.py"))]
    return {
        "kcat": measure(dump),
        "inspect": measure_inspect([binary, "inspect", *source], count),
        "script": measure_replay([*script, ADDRESS, DEAD_LETTER_TOPIC, WORK_TOPIC, str(count)], count),
        "replay": measure_replay([binary, "replay", *source, *fastest, *replay_flags], count),
    }


def report_targets(results: dict[int, dict[str, Measurement]]) -> bool:
    smallest = results[min(results)]
    largest = results[max(results)]
    are_met = True
    for name, anchor in ANCHORS.items():
        ratio = largest[name].seconds / largest[anchor].seconds
        are_met &= report_target(name, ratio, f"times the time of {anchor}", MAX_RATIO, largest[name].peak_mib, MAX_MIB)
        print(
            f"From {min(results):,} to {max(results):,} records: "
            f"{largest[name].seconds / smallest[name].seconds:.1f} times the time, "
            f"{largest[name].peak_mib / smallest[name].peak_mib:.1f} times the memory."
        )
    return are_met


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, epilog="Other flags are passed to redrive replay.")
    parser.add_argument("binary", type=os.path.abspath)
    parser.add_argument("--records", type=int, nargs="+", default=[100_000, 1_000_000])
    parser.add_argument("--runs", type=int, default=3)
    options, replay_flags = parser.parse_known_args()
    results = {}
    print_header("records")
    for count in options.records:
        with new_topic(DEAD_LETTER_TOPIC):
            fill(count)
            runs = [run_each_once(options.binary, count, replay_flags) for _ in range(options.runs)]
        results[count] = {name: summarize([run[name] for run in runs]) for name in runs[0]}
        for name, result in results[count].items():
            print_row(count, name, result)
    sys.exit(0 if report_targets(results) else 1)


if __name__ == "__main__":
    main()
