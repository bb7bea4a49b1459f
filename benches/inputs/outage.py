"""outage.py PROGRAM [CASE…]: outages with and without recovery, as a Markdown table. Replay workers run as Jobs.

The exit code is 1 if a message is lost, if recovery leaves a good message, or if the circuit breaker saves less than
half of the calls in the plain outage.
"""

import contextlib
import json
import os
import subprocess
import sys
import urllib.parse
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor
from typing import Any, NamedTuple

import lab  # type: ignore[import-not-found]
from drill import DRILL_ENDS, OUTAGE_BEGINS, TRAFFIC_ENDS, Drill, Outage, Result  # type: ignore[import-not-found]

PARALLEL_DRILLS = 5
RETRY_DELAYS = ["1s", "2s", "4s"]
# Seconds. A message that is replayed during the outage waits for the first delay, and then for the next attempt.
LONGEST_DEFAULT_WAIT = 300 + 300
RULE = {"delays": ["15s", "30s", "1m", "2m"], "pace": {"messagesPerSecond": 30}}
RULES: dict[str, dict[str, Any] | None] = {
    "no recovery": None,
    "script": None,
    "recovery": RULE,
    "recovery with its defaults": {},
    "recovery and breaker": RULE | {"circuitBreaker": {}},
}
OUTAGES = {
    "plain": Outage(),
    "collapses above 65 calls/s": Outage(capacity=65),
    "one tenant of five": Outage(failing_tenants=1),
    "60 poison messages at the head": Outage(old_poison=60),
    "no traffic": Outage(traffic_ends=OUTAGE_BEGINS + 1),
    "failures take 30 s": Outage(failure_seconds=30),
}


class Case(NamedTuple):
    outage: str
    mechanism: str
    broker: str = "43"


CASES = [
    *(Case("plain", mechanism, broker) for broker in ("43", "40") for mechanism in RULES),
    Case("collapses above 65 calls/s", "script"),
    *(Case(outage, "recovery and breaker") for outage in list(OUTAGES)[1:]),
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


def run(case: Case) -> tuple[Result, int]:
    """The result, and how often the circuit breaker has opened."""
    name, rule = f"p{CASES.index(case)}", RULES[case.mechanism]
    spec = {"broker": {"secretRef": {"name": f"rabbit-{case.broker}"}}, "retry": {"delays": RETRY_DELAYS}}
    lab.create_pipeline(name, **spec, **({} if rule is None else {"recovery": rule}))
    queue = f"{name}.queue"
    drill = Drill(f"{address(case.broker, 'AMQP_URI').geturl()}/{lab.NAME}", queue, OUTAGES[case.outage])
    if case.mechanism == "no recovery":
        drill.run(with_script=False, until=TRAFFIC_ENDS)
    elif case.mechanism == "recovery with its defaults":
        drill.run(with_script=False, until=DRILL_ENDS + LONGEST_DEFAULT_WAIT)
    else:
        drill.run(with_script=case.mechanism == "script")
    events = lab.kubectl("get", "events", f"--field-selector=involvedObject.name={name}", "-o", "json")
    opened = sum(event["reason"] == "CircuitBreakerOpen" for event in json.loads(events)["items"])
    lab.kubectl("delete", "retrypipeline", name, "--cascade=foreground")
    retry_queues = [f"{queue}.retry.{number}" for number in range(len(RETRY_DELAYS))]
    return drill.result([queue, f"{queue}.dlq", *retry_queues]), opened


def main() -> int:
    cases = [case for case in CASES if all(word in " ".join(case) for word in sys.argv[2:])]
    print("| outage | mechanism | RabbitMQ | failed calls | seconds to recover | good left | lost | twice | opened |")
    print("|---" * 9 + "|")
    results = {}
    with operator(), vhost("43"), vhost("40"), ProcessPoolExecutor(PARALLEL_DRILLS) as pool:
        for case, (result, opened) in zip(cases, pool.map(run, cases), strict=True):
            results[case] = result
            seconds = "never" if result.seconds is None else f"{result.seconds:.0f}"
            counts = (f"{count:,}" for count in (result.good_left, result.lost, result.duplicates, opened))
            cells = [case.outage, case.mechanism, ".".join(case.broker), f"{result.failed_calls:,}", seconds, *counts]
            print(f"| {' | '.join(cells)} |", flush=True)
    return int(any(has_failed(case, results) for case in results))


def has_failed(case: Case, results: dict[Case, Result]) -> bool:
    result, baseline = results[case], results.get(case._replace(mechanism="no recovery"))
    saves_little = "breaker" in case.mechanism and baseline and result.failed_calls > baseline.failed_calls / 2
    return bool(result.lost or (RULES[case.mechanism] is not None and result.good_left) or saves_little)


if __name__ == "__main__":
    sys.exit(main())
