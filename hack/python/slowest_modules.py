"""Prints the ten test modules with the largest sum of durations, from nextest's JUnit reports.

Usage: slowest_modules.py REPORT...
"""

import sys
from collections import defaultdict
from xml.etree import ElementTree

SHOWN = 10


def read_durations(reports: list[str]) -> dict[str, list[float]]:
    """Returns the durations of the tests in seconds, by test binary and top-level module."""
    durations: dict[str, list[float]] = defaultdict(list)
    for report in reports:
        for case in ElementTree.parse(report).iter("testcase"):
            binary = case.attrib["classname"].removeprefix("redrive::")
            module = case.attrib["name"].split("::")[0]
            durations[f"{binary} {module}"].append(float(case.attrib["time"]))
    return durations


def main() -> None:
    durations = read_durations(sys.argv[1:])
    print(f"{'module':<32}{'tests':>6}{'seconds':>9}{'slowest':>9}")
    for module, seconds in sorted(durations.items(), key=lambda item: -sum(item[1]))[:SHOWN]:
        print(f"{module:<32}{len(seconds):>6}{sum(seconds):>9.0f}{max(seconds):>9.0f}")


if __name__ == "__main__":
    main()
