"""Measures the CPU time of tests and their servers. "CPU time" in tests/README.md explains the method.

Usage: cpu_time.py sample STATE_ROOT CLUSTER...   prints the servers' CPU time each second, until its parent exits
       cpu_time.py report TIMES SAMPLES TABLE     prints the CPU time of each module, and writes each test's to TABLE

hack/lib/timed-test writes TIMES, and SAMPLES is the output of `sample`.
"""

import os
import sys
import time
from collections import Counter, defaultdict
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

PROC = Path("/proc")
INTERVAL_SECONDS = 1
# The nextest group of the tests that start brokers in a cluster of their own.
OWN_BROKERS = "brokers"
# Modules that only group other modules.
PARENT_MODULES = {"internal_tests", "rabbitmq", "brokers"}


@dataclass(frozen=True)
class Process:
    pid: int
    parent: int
    name: str
    start_ticks: int
    cpu_ticks: int

    @property
    def identity(self) -> str:
        """The start of the process's pid file. The start time distinguishes processes that reuse a pid."""
        return f"{self.pid} {self.start_ticks}"


@dataclass
class Test:
    binary: str
    name: str
    cluster: str
    group: str
    start: float
    elapsed: float
    own_cpu: float
    server_cpu: float = 0

    @property
    def module(self) -> str:
        segments = self.name.split("::")
        depth = next(index for index, segment in enumerate(segments) if segment not in PARENT_MODULES)
        return f"{self.binary} {'::'.join(segments[: depth + 1])}"

    @property
    def cpu(self) -> float:
        return self.own_cpu + self.server_cpu

    def overlap(self, start: float, end: float) -> float:
        return max(0, min(end, self.start + self.elapsed) - max(start, self.start))


def has_proc() -> bool:
    return (PROC / "self/stat").exists()


def read_processes() -> list[Process]:
    """Returns all processes in the order of their start, so that parents precede their children."""
    processes = []
    for pid in filter(str.isdigit, os.listdir(PROC)):
        with suppress(OSError, IndexError):  # The process has ended.
            head, _, tail = (PROC / pid / "stat").read_text(errors="replace").rpartition(") ")
            fields = tail.split()
            processes.append(
                Process(
                    pid=int(pid),
                    parent=int(fields[1]),
                    name=head.partition("(")[2],
                    start_ticks=int(fields[19]),
                    cpu_ticks=int(fields[11]) + int(fields[12]),
                )
            )
    return sorted(processes, key=lambda process: (process.start_ticks, process.pid))


def read_pid_files(states: set[Path]) -> dict[str, str]:
    """Returns the cluster of each daemon that hack/dev has started, by the daemon's identity."""
    clusters = {}
    for state in states:
        with suppress(OSError):  # The cluster is being removed.
            for path in state.glob("run/*.pid"):
                clusters[" ".join(path.read_text().split()[:2])] = state.name
    return clusters


def find_cluster_of_shim(process: Process, states: set[Path]) -> str | None:
    """A pod's shim is no child of containerd, but names containerd's socket in its arguments."""
    if process.name.startswith("containerd-shim"):
        with suppress(OSError):
            arguments = (PROC / str(process.pid) / "cmdline").read_text(errors="replace")
            return next((state.name for state in states if f"{state}/" in arguments), None)
    return None


def sample(state_root: Path, clusters: list[str]) -> None:
    parent = os.getppid()
    ticks_per_second = os.sysconf("SC_CLK_TCK")
    start = time.time()
    previous_ticks = {process.identity: process.cpu_ticks for process in read_processes()}
    while os.getppid() == parent:
        time.sleep(INTERVAL_SECONDS)
        end = time.time()
        states = {state for name in clusters for pattern in (name, f"{name}-*") for state in state_root.glob(pattern)}
        daemons = read_pid_files(states)
        processes = read_processes()
        servers: dict[int, str] = {}
        used_ticks: Counter[str] = Counter()
        for process in processes:
            cluster = daemons.get(process.identity) or servers.get(process.parent)
            if cluster := cluster or find_cluster_of_shim(process, states):
                servers[process.pid] = cluster
                used_ticks[cluster] += process.cpu_ticks - previous_ticks.get(process.identity, 0)
        for cluster, ticks in used_ticks.items():
            os.write(sys.stdout.fileno(), f"{start} {end} {cluster} {ticks / ticks_per_second}\n".encode())
        previous_ticks = {process.identity: process.cpu_ticks for process in processes}
        start = end


def read_tests(path: Path) -> list[Test]:
    tests = []
    for line in path.read_text().splitlines():
        *numbers, cluster, group, binary, name = line.split()
        # Bash writes the locale's decimal separator.
        start, elapsed, user, system = (float(number.replace(",", ".")) for number in numbers)
        binary = binary.partition("::")[2] or "lib"
        tests.append(Test(binary, name, cluster, group, start, elapsed, own_cpu=user + system))
    return tests


def charge_servers(tests: list[Test], samples: Path) -> float:
    """Divides each sample among the tests that used its cluster. Returns the seconds that no test is charged."""
    by_cluster: dict[str, list[Test]] = defaultdict(list)
    for test in tests:
        by_cluster[test.cluster].append(test)
    with_own_brokers = [test for test in tests if test.group == OWN_BROKERS]
    uncharged = 0.0
    for line in samples.read_text().splitlines():
        start, end, cluster, seconds = line.split()
        users = by_cluster.get(cluster, with_own_brokers)
        overlaps = [test.overlap(float(start), float(end)) for test in users]
        if total := sum(overlaps):
            for test, overlap in zip(users, overlaps, strict=True):
                test.server_cpu += float(seconds) * overlap / total
        else:
            uncharged += float(seconds)
    return uncharged


def print_row(label: str, tests: list[Test]) -> None:
    own = sum(test.own_cpu for test in tests)
    servers = sum(test.server_cpu for test in tests)
    longest = max((test.elapsed for test in tests), default=0)
    print(f"{label:<48}{len(tests):>6}{own + servers:>9.1f}{own:>9.1f}{servers:>9.1f}{longest:>9.1f}")


def write_table(tests: list[Test], path: Path) -> None:
    rows = [
        f"{test.binary}\t{test.name}\t{test.cpu:.3f}\t{test.own_cpu:.3f}\t{test.server_cpu:.3f}\t{test.elapsed:.3f}\n"
        for test in tests
    ]
    path.write_text("binary\ttest\tCPU\town\tservers\telapsed\n" + "".join(rows))


def report(times: Path, samples: Path, table: Path) -> None:
    tests = read_tests(times)
    uncharged = charge_servers(tests, samples)
    tests.sort(key=lambda test: -test.cpu)
    write_table(tests, table)
    modules: dict[str, list[Test]] = defaultdict(list)
    for test in tests:
        modules[test.module].append(test)
    print(f"{'module':<48}{'tests':>6}{'CPU':>9}{'own':>9}{'servers':>9}{'longest':>9}")
    for module in sorted(modules, key=lambda module: -sum(test.cpu for test in modules[module])):
        print_row(module, modules[module])
    print_row("all modules", tests)
    if not has_proc():
        print("The servers' CPU time is missing, because this system has no /proc.")
    elif uncharged:
        print(f"The servers used another {uncharged:.0f} s while none of their tests ran.")
    print(f'{table} lists each test. "CPU time" in tests/README.md explains the figures.')


def main() -> None:
    match sys.argv[1:]:
        case ["sample", state_root, *clusters]:
            if has_proc():
                sample(Path(state_root), clusters)
        case ["report", times, samples, table]:
            report(Path(times), Path(samples), Path(table))
        case _:
            sys.exit(__doc__)


if __name__ == "__main__":
    main()
