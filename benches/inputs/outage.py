"""outage.py PROGRAM [WORD…]: outages with and without recovery, as a Markdown table. Replay workers run as Jobs.

Runs the rows that contain all words in their first two columns. The exit code is 1 if a row misses a goal.
"""

import contextlib
import json
import os
import subprocess
import sys
import urllib.parse
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor
from dataclasses import replace
from typing import Any, NamedTuple

import lab  # type: ignore[import-not-found]
from drill import OUTAGE_BEGINS, RATE, TRAFFIC_ENDS, Drill, Outage, Result  # type: ignore[import-not-found]

MAX_PLAIN_SECONDS, MAX_FAILED_CALLS_WITH_BREAKER = 45, 1500
MAX_SECONDS_AFTER_LONG_OUTAGE = 120
MAX_POISON_RUNS = 2
LONG_OUTAGE_ENDS = OUTAGE_BEGINS + 8 * 60
LONG = Outage(outage_ends=LONG_OUTAGE_ENDS, traffic_ends=LONG_OUTAGE_ENDS + 120, ends=LONG_OUTAGE_ENDS + 240)
BLIPS = Outage(rate=1, retry_delays=("1s",), blip_interval=15, outage_ends=285, traffic_ends=300, ends=660)
NO_RECOVERY, SCRIPT, DEFAULTS, SHORT_DELAYS, BREAKER = "no recovery", "script", "defaults", "short delays", "breaker"
RULE = {"delays": ["15s", "30s", "1m", "2m"], "pace": {"messagesPerSecond": 30}}
RULES: dict[str, dict[str, Any]] = {DEFAULTS: {}, SHORT_DELAYS: RULE, BREAKER: RULE | {"circuitBreaker": {}}}
SLOW_BATCHES = Outage(
    pipelines=3, retry_delays=("10m",), failing_tenants=0, old_poison=0, in_batches=True, prefetch=50, success_seconds=8
)
OUTAGES = {
    "plain": (Outage(), [NO_RECOVERY, SCRIPT, DEFAULTS, BREAKER]),
    # With three retries, the live traffic alone makes 80 calls a second, and the dependency never comes back.
    "collapses above 65 calls/s": (Outage(collapses_above=65, retry_delays=("1s",)), [NO_RECOVERY, SCRIPT, DEFAULTS]),
    "50 % keep failing": (Outage(failure_share=0.5, ends=720), [SHORT_DELAYS, BREAKER]),
    "limited to 40 calls/s": (Outage(refuses_above=40), [DEFAULTS, SHORT_DELAYS]),
    "one tenant of five": (Outage(failing_tenants=1), [BREAKER]),
    "60 poison messages at the head": (Outage(old_poison=60), [BREAKER]),
    "no traffic": (Outage(traffic_ends=OUTAGE_BEGINS + 1), [BREAKER]),
    "failures take 30 s": (Outage(failure_seconds=30), [BREAKER]),
    "limited, ten pipelines": (Outage(refuses_above=40, pipelines=10), [DEFAULTS]),
    "one tenant in twenty, 8 minutes": (replace(LONG, tenants=20, failing_tenants=1), [DEFAULTS]),
    "one message a minute, 8 minutes": (replace(LONG, rate=1 / 60, old_poison=0), [DEFAULTS]),
    "brief failures every 15 s": (BLIPS, [DEFAULTS]),
    "copies without a time": (Outage(rate=2, undated_copies=True, old_poison=0), [DEFAULTS]),
    "none, slow batches": (SLOW_BATCHES, [BREAKER]),
}


class Case(NamedTuple):
    outage: str
    mechanism: str
    broker: str = "43"

    @property
    def setup(self) -> Outage:
        return OUTAGES[self.outage][0]

    @property
    def parallel_drills(self) -> int:
        """On two busy cores, a drill with a goal for its time or its calls would measure the other drills."""
        is_busy = self.mechanism == DEFAULTS and self.setup.rate == RATE and self.setup.outage_ends != LONG_OUTAGE_ENDS
        if is_busy or (self.outage, self.mechanism) == ("plain", BREAKER):
            return 1 if self.setup.pipelines > 1 else 3
        return 9

    @property
    def title(self) -> str:
        return self.outage if self.broker == "43" else f"{self.outage}, RabbitMQ {'.'.join(self.broker)}"


CASES = [
    *(Case("plain", mechanism, "40") for mechanism in (DEFAULTS, BREAKER)),
    *(Case(outage, mechanism) for outage, (_, mechanisms) in OUTAGES.items() for mechanism in mechanisms),
]


def address(broker: str, kind: str) -> urllib.parse.SplitResult:
    return urllib.parse.urlsplit(os.environ[f"REDRIVE_BROKER_{broker}_{kind}"])


@contextlib.contextmanager
def vhost(broker: str) -> Iterator[None]:
    """A vhost, and the Secret rabbit-BROKER."""
    http, amqp = address(broker, "URI"), address(broker, "AMQP_URI")
    lab.API = f"http://{http.hostname}:{http.port}"
    lab.management("PUT", f"vhosts/{lab.NAME}")
    rights = dict.fromkeys(("configure", "write", "read"), ".*")
    lab.management("PUT", f"permissions/{lab.NAME}/{http.username}", rights)
    keys = {"uri": lab.API, "amqpUri": f"amqp://{amqp.hostname}:{amqp.port}"}
    keys |= {"username": str(http.username), "password": str(http.password)}
    lab.kubectl("create", "secret", "generic", f"rabbit-{broker}", *(f"--from-literal={k}={keys[k]}" for k in keys))
    try:
        yield
    finally:
        lab.API = f"http://{http.hostname}:{http.port}"
        lab.management("DELETE", f"vhosts/{lab.NAME}")


@contextlib.contextmanager
def operator() -> Iterator[None]:
    """A namespace with an operator, whose poll and survey have their default intervals."""
    subprocess.run([os.environ["REDRIVE_DEV"], "image", lab.PROGRAM], check=True, capture_output=True)
    lab.kubectl("create", "namespace", lab.NAME)
    lab.kubectl("apply", "--server-side", "--force-conflicts", "-f", "admission/roles.yaml")
    worker = "redrive-replay-worker"
    lab.kubectl("create", "serviceaccount", worker)
    lab.kubectl("create", "rolebinding", worker, f"--clusterrole={worker}", f"--serviceaccount={lab.NAME}:{worker}")
    flags = ["--allow-local-brokers", "--watch-namespace", lab.NAME, "--replay-namespace", lab.NAME, "--log", "error"]
    flags += ["--replay-runner", "job", "--replay-image", "localhost/redrive:dev", "--replay-host-network"]
    with subprocess.Popen([lab.PROGRAM, "controller", *flags], stdout=subprocess.DEVNULL) as process:
        try:
            yield
        finally:
            lab.kubectl("delete", "retrypipelines,dlqreplays", "--all")
            process.terminate()
            subprocess.run(["kubectl", "delete", "namespace", lab.NAME, "--wait=false"], stdout=subprocess.DEVNULL)


def run(case: Case) -> Result:
    names = [f"p{CASES.index(case)}-{number}" for number in range(case.setup.pipelines)]
    rule = RULES.get(case.mechanism)
    spec = {"broker": {"secretRef": {"name": f"rabbit-{case.broker}"}}, "retry": {"delays": case.setup.retry_delays}}
    for name in names:
        lab.create_pipeline(name, **spec, **({} if rule is None else {"recovery": rule}))
    uri = f"{address(case.broker, 'AMQP_URI').geturl()}/{lab.NAME}"
    drill = Drill(uri, [f"{name}.queue" for name in names], case.setup)
    drill.run(with_script=case.mechanism == SCRIPT, until=TRAFFIC_ENDS if rule is None else case.setup.ends)
    events = json.loads(lab.kubectl("get", "events", "--field-selector=reason=CircuitBreakerOpen", "-o", "json"))
    lab.kubectl("delete", "retrypipeline", *names, "--cascade=foreground")
    return drill.result(breaker_opened=sum(event["involvedObject"]["name"] in names for event in events["items"]))


def max_seconds(case: Case, backlog: int) -> float | None:
    if case.mechanism != DEFAULTS:
        return None
    if case.setup.refuses_above:
        # The documented default, not status.recovery.rateLimit: a limit that is too low must not relax the goal.
        return float(30 + 2 * backlog / min(case.setup.refuses_above - RATE, 2 * RATE))
    if case.setup.outage_ends == LONG_OUTAGE_ENDS:
        return MAX_SECONDS_AFTER_LONG_OUTAGE
    return MAX_PLAIN_SECONDS if case.outage == "plain" else None


def missed_goals(case: Case, results: dict[Case, Result]) -> Iterator[str]:
    result = results[case]
    # The name, the measured value and the maximum. A goal without a maximum does not apply.
    goals = [
        ("lost messages", result.lost, 0),
        ("seconds to recover", result.seconds, max_seconds(case, result.backlog)),
    ]
    if case.mechanism in RULES and not case.setup.failure_share:
        goals.append(("good messages given up or not handled", result.good_left, 0))
    if case.mechanism == DEFAULTS:
        goals.append(("runs of a poison message within its first delay", result.poison_runs, MAX_POISON_RUNS))
    if case.setup.collapses_above and case.mechanism != SCRIPT:
        goals.append(("collapses", result.collapses, 0))
    if case.setup.collapses_above and case.mechanism == SCRIPT and result.collapses == 0:
        yield "the script does not overload the dependency, so the drill proves nothing"
    if case.mechanism == BREAKER and case.outage == "plain":
        goals.append(("failed calls", result.failed_calls, MAX_FAILED_CALLS_WITH_BREAKER))
    if case.mechanism == BREAKER and case.setup.failure_share:
        baseline = results[case._replace(mechanism=SHORT_DELAYS)]
        goals.append(("good messages not handled, compared with no breaker", result.good_left, baseline.good_left))
    if not case.setup.failing_tenants:
        goals.append(("breaker opened without failures", result.breaker_opened, 0))
    for name, value, maximum in goals:
        if maximum is not None and (value is None or value > maximum):
            measured = "not recovered" if value is None else f"{round(value, 1):,}"
            yield f"{name}: {measured}; the goal is at most {round(maximum, 1):,}"


def to_row(case: Case, result: Result) -> dict[str, str]:
    seconds = "not recovered" if result.seconds is None else f"{result.seconds:.0f}"
    if goal := max_seconds(case, result.backlog):
        seconds += f" ({goal:.0f})"
    collapses = "stays down" if result.collapses is None else str(result.collapses)
    return {
        "outage": case.title,
        "mechanism": case.mechanism,
        "failed calls": f"{result.failed_calls:,}",
        "backlog": f"{result.backlog:,}" if case.setup.failing_tenants else "",
        "seconds to recover (goal)": seconds if case.setup.failing_tenants else "",
        "good messages not handled": f"{result.good_left:,}",
        "runs of poison": str(result.poison_runs) if case.mechanism == DEFAULTS else "",
        "collapses": collapses if case.setup.collapses_above else "",
        "breaker opened": str(result.breaker_opened) if case.mechanism == BREAKER else "",
    }


def select_cases(words: list[str]) -> list[Case]:
    """The matching rows, and the rows that their goals compare them with."""
    selected = {case for case in CASES if all(word in f"{case.title} {case.mechanism}" for word in words)}
    selected |= {case._replace(mechanism=SHORT_DELAYS) for case in selected if case.setup.failure_share}
    return sorted(selected, key=CASES.index)


def main() -> int:
    if not (cases := select_cases(sys.argv[2:])):
        print(f"no row contains all of {sys.argv[2:]}", file=sys.stderr)
        return 2
    results: dict[Case, Result] = {}
    with operator(), vhost("43"), vhost("40"):
        for parallel in sorted({case.parallel_drills for case in cases}):
            group = sorted((case for case in cases if case.parallel_drills == parallel), key=lambda c: -c.setup.ends)
            with ProcessPoolExecutor(parallel) as pool:
                for case, result in zip(group, pool.map(run, group), strict=True):
                    print(f"{case.title} | {case.mechanism}: {result}", file=sys.stderr)
                    results[case] = result
    rows = [to_row(case, results[case]) for case in cases]
    print(f"| {' | '.join(rows[0])} |\n{'|---' * len(rows[0])}|")
    for row in rows:
        print(f"| {' | '.join(row.values())} |")
    lost, duplicates = sum(r.lost for r in results.values()), sum(r.duplicates for r in results.values())
    print(f"\nIn total, the drills lost {lost:,} messages and duplicated {duplicates:,}.", flush=True)
    missed = [f"{case.title} | {case.mechanism}: {goal}" for case in cases for goal in missed_goals(case, results)]
    for line in missed:
        print(f"MISSED {line}", file=sys.stderr)
    return int(bool(missed))


if __name__ == "__main__":
    sys.exit(main())
