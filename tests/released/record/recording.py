"""Runs the released binary, and writes its results into the folder of one broker."""

import gzip
import json
import subprocess
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

NAMESPACE = "released-brokers"
# Each broker gets a dead letter for each order.
ORDERS = [json.dumps({"order": number, "note": "Größe"}, ensure_ascii=False) for number in range(5)]
VARIED_BODIES = [b"", b"\x00\xff", "Größe".encode("utf-16"), gzip.compress(ORDERS[0].encode(), mtime=0)]
# Puts the order's number into the operator's audit records.
AUDITED_KEY = {"messageKey": {"body": "/order"}, "replayPolicy": {"allowBody": True, "auditHeaders": ["/order"]}}
UNATTENDED = ["--yes", "--without-consumers", "--wait-for-returns=0s"]


def kubectl(*arguments, text=None):
    command = ["kubectl", "--namespace", NAMESPACE, *arguments]
    return subprocess.run(command, input=text, text=True, check=True, stdout=subprocess.PIPE).stdout


def manifest(kind, name, spec):
    return json.dumps({"apiVersion": "redrive.dev/v1alpha1", "kind": kind, "metadata": {"name": name}, "spec": spec})


def create_replay(name, **fields):
    guard = {"requireConsumers": False, "waitForReturns": "0s"}
    spec = {"pipelineRef": {"name": "orders"}, "justification": "recorded for later versions", "guard": guard}
    kubectl("create", "-f", "-", text=manifest("DlqReplay", name, spec | fields))


@dataclass
class Recording:
    binary: Path
    folder: Path

    def write(self, name, text):
        (self.folder / name).write_text(text)

    def write_lines(self, name, values):
        self.write(name, "".join(json.dumps(value) + "\n" for value in values))

    def redrive(self, *arguments, text=""):
        command = [self.binary, *arguments]
        ended = subprocess.run(command, input=text, cwd=self.folder, text=True, check=True, stdout=subprocess.PIPE)
        return ended.stdout

    def replay_one(self, *flags):
        files = ["--archive=replay.archive.jsonl", "--audit-file=replay.audit.jsonl"]
        self.redrive("replay", "--limit=1", *UNATTENDED, *files, *flags)

    @contextmanager
    def pipeline(self, spec, secret, *flags):
        """Runs the operator with the Secret `broker` and the pipeline `orders`."""
        kubectl("create", "namespace", NAMESPACE)
        scope = ["--watch-namespace", NAMESPACE, "--replay-namespace", NAMESPACE, "--cluster-id=released-cluster"]
        local = ["--allow-local-brokers", "--replay-runner=in-process"]
        operator = subprocess.Popen([self.binary, "controller", *scope, *local, *flags])
        try:
            kubectl("create", "secret", "generic", "broker", *(f"--from-literal={key}={secret[key]}" for key in secret))
            kubectl("create", "-f", "-", text=manifest("RetryPipeline", "orders", AUDITED_KEY | spec))
            kubectl("wait", "--for=condition=Ready", "--timeout=2m", "retrypipeline/orders")
            yield
        finally:
            try:
                kubectl("delete", "dlqreplays,retrypipelines", "--all", "--timeout=2m")
            finally:
                operator.terminate()
                operator.wait()
            kubectl("delete", "namespace", NAMESPACE)

    def record_plan(self):
        """Lets the operator replay one message, and plan the rest."""
        create_replay("finished", select={"limit": 1})
        kubectl("wait", "--for=condition=Succeeded", "--timeout=3m", "dlqreplay/finished")
        create_replay("planned", suspend=True)
        kubectl("wait", "--for=jsonpath={.status.plan.exact.digest}", "--timeout=3m", "dlqreplay/planned")
        uid = kubectl("get", "dlqreplay/planned", "-o", "jsonpath={.metadata.uid}")
        resources = {
            "pipeline.yaml": "retrypipeline/orders",
            "finished-replay.yaml": "dlqreplay/finished",
            "planned-replay.yaml": "dlqreplay/planned",
            "planned-replay-fingerprints.yaml": f"configmap/redrive-plan-{uid}",
        }
        for name, resource in resources.items():
            self.write(name, kubectl("get", resource, "-o", "yaml"))
