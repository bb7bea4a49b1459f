"""What the comparisons of whole commands share: the bodies, the measurement of a command, and the table."""

import json
import math
import os
import statistics
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

BODY_BYTES = 1024


@dataclass
class Measurement:
    seconds: float
    cpu_seconds: float
    peak_mib: float
    # Includes the broker.
    machine_cpu_seconds: float = math.nan


def body(number: int) -> str:
    items = [{"sku": f"A-{number % 977 + item}", "quantity": item, "price": 9.5} for item in range(4)]
    order = {"id": number, "tenant": f"t{number % 20}", "items": items, "note": ""}
    room = BODY_BYTES - len(json.dumps(order))
    return json.dumps(order | {"note": os.urandom(room // 2 + 1).hex()[:room]})


def read_machine_cpu_seconds() -> float:
    user, nice, system, _, _, interrupts, soft_interrupts = map(int, Path("/proc/stat").read_text().split()[1:8])
    return (user + nice + system + interrupts + soft_interrupts) / os.sysconf("SC_CLK_TCK")


def measure(command: list[str], output: int = subprocess.DEVNULL, exit_code: int = 0) -> Measurement:
    with tempfile.TemporaryDirectory() as directory:
        timed = ["/usr/bin/time", "--format=%e %U %S %M", "--output=usage", *command]
        before = read_machine_cpu_seconds()
        ended = subprocess.run(timed, cwd=directory, stdout=output, stderr=subprocess.PIPE, text=True)
        machine_cpu_seconds = read_machine_cpu_seconds() - before
        if ended.returncode != exit_code:
            sys.exit(f"{' '.join(command)} has ended with {ended.returncode}:\n{ended.stderr[-2000:]}")
        seconds, user, system, peak_kib = map(float, Path(directory, "usage").read_text().split()[-4:])
    return Measurement(seconds, user + system, peak_kib / 1024, machine_cpu_seconds)


def measure_running(pid: int, seconds: float) -> Measurement:
    """The CPU time and the peak memory of a process since its start."""
    user, system = Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2].split()[11:13]
    peak_kib = Path(f"/proc/{pid}/status").read_text().partition("VmHWM:")[2].split()[0]
    return Measurement(seconds, (int(user) + int(system)) / os.sysconf("SC_CLK_TCK"), int(peak_kib) / 1024)


def inspect_causes(command: list[str], count: int) -> tuple[Measurement, dict[str, int]]:
    """Measures `redrive inspect`, which must find `count` messages. Also returns the count for each cause id."""
    with tempfile.TemporaryFile() as report:
        measurement = measure([*command, "--output=json"], report.fileno())
        report.seek(0)
        causes = {cause["id"]: cause["count"] for cause in json.load(report).get("causes", [])}
    if sum(causes.values()) != count:
        sys.exit(f"inspect has counted {sum(causes.values())} messages instead of {count}")
    return measurement, causes


def measure_inspect(command: list[str], count: int) -> Measurement:
    return inspect_causes(command, count)[0]


def summarize(runs: list[Measurement]) -> Measurement:
    return Measurement(
        statistics.median(run.seconds for run in runs),
        statistics.median(run.cpu_seconds for run in runs),
        max(run.peak_mib for run in runs),
        statistics.median(run.machine_cpu_seconds for run in runs),
    )


def print_header(unit: str) -> None:
    print(f"| {unit} | program | seconds | CPU seconds | peak memory, MiB |\n|---|---|---|---|---|", flush=True)


def print_row(count: int, program: str, result: Measurement) -> None:
    figures = f"{result.seconds:.1f} | {result.cpu_seconds:.1f} | {result.peak_mib:.0f}"
    print(f"| {count:,} | {program} | {figures} |", flush=True)


def report_target(name: str, figure: float, unit: str, limit: float, peak_mib: float, max_mib: int) -> bool:
    is_met = figure <= limit and peak_mib < max_mib
    print(
        f"\n{name} {'meets' if is_met else 'MISSES'} its targets: {figure:.3f} {unit} (at most {limit}), "
        f"{peak_mib:.0f} MiB (under {max_mib})."
    )
    return is_met
