"""The measured commands, with the same flags on every broker."""

import sys
from dataclasses import dataclass

from benches.measurement import Measurement, inspect_causes, measure

CAUSES = 4
WITHOUT_GUARD = ["--without-consumers", "--wait-for-returns=0s"]


@dataclass
class Redrive:
    binary: str
    source_flags: list[str]

    def inspect(self, count: int, replayed: int = 0) -> tuple[Measurement, dict[str, int]]:
        """Reads `count` messages, of which a ledger must list `replayed`."""
        return inspect_causes([self.binary, "inspect", *self.source_flags, f"--scan-limit={count}"], count - replayed)

    def replay(self, *selection: str, has_guard: bool = False) -> Measurement:
        guard = [] if has_guard else WITHOUT_GUARD
        return measure([self.binary, "replay", *self.source_flags, "--yes", "--rate=100000", *guard, *selection])


def select_cause(causes: dict[str, int]) -> tuple[str, int]:
    """The flag that selects one cause, and the number of its messages."""
    if len(causes) != CAUSES:
        sys.exit(f"inspect has found {len(causes)} causes instead of {CAUSES}")
    cause = min(causes)
    return f"--cause={cause}", causes[cause]
