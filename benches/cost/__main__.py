"""Measures whole `redrive replay` commands without a cluster, each against an anchor of the same run.

REDRIVE_BENCH_BINARY names the binary, and the variables of `hack/dev env` name the brokers. Messages have 1 KiB and
four alternating causes. Times and ratios are medians, and memory is the highest peak. Fails if a row misses its goal.
"""

import argparse
import os
import sys
from functools import partial

from benches.cost import kafka_rows, rabbitmq_rows
from benches.cost.table import Row, print_header, report_row

MIN_MESSAGES = 100
ROWS = {
    "kafka-one": Row(kafka_rows.compare_one, "inspect", 1),
    # Equal times would miss a goal of exactly 1 in half of all runs.
    "kafka-one-growth": Row(kafka_rows.compare_one_growth, "a tenth of the records", 1.1),
    "classic-one": Row(partial(rabbitmq_rows.compare_one, "classic"), "inspect", 1.3),
    "quorum-one": Row(partial(rabbitmq_rows.compare_one, "quorum"), "inspect", 1.3),
    "kafka-cause": Row(kafka_rows.compare_cause, "inspect", 5),
    "classic-cause": Row(partial(rabbitmq_rows.compare_cause, "classic"), "inspect", 2),
    "quorum-cause": Row(partial(rabbitmq_rows.compare_cause, "quorum"), "inspect", 4),
    "kafka-all": Row(kafka_rows.compare_all, "plain script", 3.5),
    # 0.9 of the shovel's speed.
    "quorum-all": Row(rabbitmq_rows.compare_all, "shovel", 1 / 0.9),
    "kafka-outdated": Row(kafka_rows.compare_outdated, "inspect of the work topic", 1.5),
    "kafka-growth": Row(kafka_rows.compare_growth, "a tenth of the records", max_mib=128),
    "quorum-growth": Row(rabbitmq_rows.compare_growth, "a tenth of the messages", max_mib=128),
    "quorum-guard": Row(rabbitmq_rows.compare_guard, "without the guard", 1.4, max_mib=128),
    "quorum-latency": Row(rabbitmq_rows.compare_latency, "without the proxy"),
}


def main() -> None:
    parser = argparse.ArgumentParser(prog="hack/bench cost", description=__doc__)
    parser.add_argument("--rows", nargs="+", choices=ROWS, default=list(ROWS), metavar="ROW", help="%(choices)s")
    sizes = "default: %(default)s; twice as many in kafka-all, ten times as many in kafka-outdated and the growth rows"
    parser.add_argument("--messages", type=int, default=100_000, help=sizes)
    parser.add_argument("--runs", type=int, default=3, help="default: %(default)s")
    options = parser.parse_args()
    if options.messages < MIN_MESSAGES or options.runs < 1:
        parser.error(f"--messages must be at least {MIN_MESSAGES}, and --runs at least 1")
    binary = os.path.abspath(os.environ.get("REDRIVE_BENCH_BINARY", ""))
    if not os.path.isfile(binary):
        parser.error("set REDRIVE_BENCH_BINARY to the path of the binary")
    print_header()
    are_met = True
    for name in options.rows:
        runs = [ROWS[name].compare(binary, options.messages) for _ in range(options.runs)]
        are_met &= report_row(name, ROWS[name], runs)
    sys.exit(0 if are_met else 1)


if __name__ == "__main__":
    main()
