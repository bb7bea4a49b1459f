"""Compares `redrive inspect` with kcat's dump, on the Kafka of hack/dev.

The records have 1 KiB of JSON and Spring's headers without a trace, in twelve partitions. Times are medians of
alternating runs. Fails if the largest size misses a target.
"""

import argparse
import os
import sys

from benches.kafka.topics import ADDRESS, DEAD_LETTER_TOPIC, fill, new_topic
from benches.measurement import (
    Measurement,
    measure,
    measure_inspect,
    print_header,
    print_row,
    report_target,
    summarize,
)

MAX_RATIO = 2
MAX_MIB = 128


def run_each_once(binary: str, count: int) -> dict[str, Measurement]:
    source = [f"--broker=kafka://{ADDRESS}", f"--queue={DEAD_LETTER_TOPIC}", f"--scan-limit={count}"]
    dump = ["kcat", "-C", "-b", ADDRESS, "-t", DEAD_LETTER_TOPIC, "-e", "-q", "-f", r"%p %o %k %h %s\n"]
    return {"kcat": measure(dump), "inspect": measure_inspect([binary, "inspect", *source], count)}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", type=os.path.abspath)
    parser.add_argument("--records", type=int, nargs="+", default=[100_000, 1_000_000])
    parser.add_argument("--runs", type=int, default=3)
    options = parser.parse_args()
    results = {}
    print_header("records")
    for count in options.records:
        with new_topic(DEAD_LETTER_TOPIC):
            fill(count)
            runs = [run_each_once(options.binary, count) for _ in range(options.runs)]
        results[count] = {name: summarize([run[name] for run in runs]) for name in runs[0]}
        for name, result in results[count].items():
            print_row(count, name, result)
    largest = results[max(results)]
    ratio = largest["inspect"].seconds / largest["kcat"].seconds
    is_met = report_target("inspect", ratio, "times the time of kcat", MAX_RATIO, largest["inspect"].peak_mib, MAX_MIB)
    sys.exit(0 if is_met else 1)


if __name__ == "__main__":
    main()
