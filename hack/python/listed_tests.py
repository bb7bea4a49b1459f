"""Prints a nextest filter for the tests that a stage of tests/real-services.tsv names.

Usage: nextest list --message-format oneline | listed_tests.py LIST STAGE

Fails if an entry selects none of the tests on standard input.
"""

import re
import sys
from dataclasses import dataclass
from pathlib import Path

# Matches the name of a case that runs on another version of RabbitMQ than 4.3.
OTHER_VERSION = re.compile(r"version_\d+_\w*40|on_(3_\d+|4_[012])($|::)")


@dataclass
class Entry:
    test: str
    cases: str

    def selects(self, name: str) -> bool:
        _, found, case = f"::{name}::".partition(f"::{self.test}::")
        if not found:
            return False
        case = case.removesuffix("::")
        return not OTHER_VERSION.search(case) if self.cases == "-" else bool(re.search(self.cases, case))


def read_entries(path: Path, stage: str) -> list[Entry]:
    rows = [line.split("\t") for line in path.read_text().splitlines()]
    return [Entry(test=row[1], cases=row[2]) for row in rows if row[0] == stage]


def main() -> None:
    path, stage = sys.argv[1:]
    names = [line.split()[-1] for line in sys.stdin if line.strip()]
    selected: set[str] = set()
    errors = []
    for entry in read_entries(Path(path), stage):
        matches = set(filter(entry.selects, names))
        if not matches:
            errors.append(f"{path}: {entry.test} (cases: {entry.cases}) selects no test that stage {stage} can run")
        selected |= matches
    print(" | ".join(f"test(={name})" for name in sorted(selected)) or "none()")
    if errors:
        sys.exit("\n".join(errors))


if __name__ == "__main__":
    main()
