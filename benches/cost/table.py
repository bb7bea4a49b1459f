"""The rows, their goals, and their output as a Markdown table."""

import statistics
from collections.abc import Callable
from dataclasses import dataclass

from benches.measurement import Measurement, summarize


@dataclass
class Comparison:
    messages: int
    moved: int
    replay: Measurement
    anchor: Measurement


@dataclass
class Row:
    compare: Callable[[str, int], Comparison]
    anchor: str
    max_ratio: float | None = None
    max_mib: int | None = None


def print_cells(*cells: str) -> None:
    print(f"| {' | '.join(cells)} |", flush=True)


def print_header() -> None:
    columns = ["row", "moved", "seconds", "CPU seconds", "with the broker", "peak MiB", "messages a second"]
    columns += ["anchor", "its seconds", "its CPU seconds with the broker", "time ratio", "goal"]
    print_cells(*columns)
    print_cells(*["---"] * len(columns))


def report_row(name: str, row: Row, runs: list[Comparison]) -> bool:
    """Prints the row, and returns whether it meets its goal."""
    replay = summarize([run.replay for run in runs])
    anchor = summarize([run.anchor for run in runs])
    ratio = statistics.median(run.replay.seconds / run.anchor.seconds for run in runs)
    goals = {}
    if row.max_ratio is not None:
        goals[f"at most {row.max_ratio:.3g}"] = ratio <= row.max_ratio
    if row.max_mib is not None:
        growth = replay.peak_mib / anchor.peak_mib
        goals[f"under {row.max_mib} MiB (grew {growth:.1f} times)"] = replay.peak_mib < row.max_mib
    print_cells(
        name,
        f"{runs[0].moved:,} of {runs[0].messages:,}",
        f"{replay.seconds:.2f}",
        f"{replay.cpu_seconds:.2f}",
        f"{replay.machine_cpu_seconds:.2f}",
        f"{replay.peak_mib:.0f}",
        f"{runs[0].moved / replay.seconds:,.0f}" if runs[0].moved > 1 else "",
        row.anchor,
        f"{anchor.seconds:.2f}",
        f"{anchor.machine_cpu_seconds:.2f}",
        f"{ratio:.2f}",
        ", ".join(f"{goal}: {'met' if is_met else 'MISSED'}" for goal, is_met in goals.items()) or "none",
    )
    return all(goals.values())
