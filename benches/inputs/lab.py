"""A vhost and a namespace in which the program is measured."""

import base64
import contextlib
import json
import os
import resource
import subprocess
import sys
import time
import urllib.parse
import urllib.request

import pika

PROGRAM = sys.argv[1]
NAME = f"redrive-inputs-{os.getpid()}"
DLQ = "orders.queue.dlq"
HTTP = urllib.parse.urlsplit(os.environ["REDRIVE_BROKER_43_URI"])
AMQP = urllib.parse.urlsplit(os.environ["REDRIVE_BROKER_43_AMQP_URI"])
API = f"http://{HTTP.hostname}:{HTTP.port}"
BROKER = ["--broker", API, "--username", HTTP.username]
os.environ["REDRIVE_BROKER_PASSWORD"] = HTTP.password
# kubectl and the operator must not inherit the caller's own cluster.
os.environ["KUBECONFIG"] = os.environ["REDRIVE_TEST_KUBECONFIG"]


def management(method, path, body=None):
    login = base64.b64encode(f"{HTTP.username}:{HTTP.password}".encode()).decode()
    headers = {"Authorization": f"Basic {login}", "Content-Type": "application/json"}
    request = urllib.request.Request(f"{API}/api/{path}", json.dumps(body or {}).encode(), headers, method=method)
    urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request).close()


def kubectl(*arguments, text=None):
    command = ["kubectl", "--namespace", NAME, *arguments]
    return subprocess.run(command, input=text, text=True, check=True, stdout=subprocess.PIPE).stdout


def manifest(kind, name, spec):
    return json.dumps({"apiVersion": "redrive.dev/v1alpha1", "kind": kind, "metadata": {"name": name}, "spec": spec})


def pipeline(name, **more):
    source = {"queue": {"name": f"{name}.queue"}}
    spec = {"broker": {"secretRef": {"name": "rabbit"}}, "vhost": NAME, "source": source, "retry": {"delays": ["5s"]}}
    return manifest("RetryPipeline", name, spec | more)


@contextlib.contextmanager
def channel():
    with pika.BlockingConnection(pika.URLParameters(f"{AMQP.geturl()}/{NAME}")) as connection:
        yield connection.channel()


def fill(count, size, error=None, **headers):
    """Replaces the dead letters. One in 1,000 has the header `tenant: rare`. `error` gives each its error message."""
    with channel() as open_channel:
        for queue in (DLQ, "orders.queue"):
            open_channel.queue_purge(queue)
        for number in range(count):
            own = {"tenant": "usual" if number % 1000 else "rare"}
            own |= {"x-error-type": "LookupError", "x-error-message": error(number)} if error else {}
            properties = pika.BasicProperties(headers=headers | own)
            open_channel.basic_publish("", DLQ, b"x" * size, properties)
        while open_channel.queue_declare(DLQ, passive=True).method.message_count < count:
            time.sleep(0.2)


def children_seconds():
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def peak_mib(pid):
    with open(f"/proc/{pid}/status") as status:
        return next((int(line.split()[1]) >> 10 for line in status if line.startswith("VmHWM:")), 0)


def measure(process, codes):
    """Waits for a process, and returns its processor seconds and its highest memory."""
    before, peak = children_seconds(), 0
    # The kernel's own record of the peak would include the memory of this script.
    while process.poll() is None:
        peak = max(peak, peak_mib(process.pid))
        time.sleep(0.001)
    if process.returncode not in codes:
        raise RuntimeError(f"{process.args} has ended with {process.returncode}")
    return children_seconds() - before, peak


def command(*arguments, codes=(0,)):
    process = subprocess.Popen([PROGRAM, *arguments], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    return measure(process, codes)


def with_operator(work):
    """Measures an operator from its start to the end of the work. Replay workers run inside it."""
    flags = ["--allow-local-brokers", "--watch-namespace", NAME, "--replay-runner", "in-process", "--log", "error"]
    process = subprocess.Popen([PROGRAM, "controller", *flags, "--replay-namespace", NAME], stdout=subprocess.DEVNULL)
    try:
        work()
        peak = peak_mib(process.pid)
    finally:
        process.terminate()
        seconds, _ = measure(process, (0,))
    return seconds, peak


def create_pipeline(name, **more):
    kubectl("apply", "-f", "-", text=pipeline(name, **more))
    kubectl("wait", "--for=condition=Ready", f"retrypipeline/{name}", "--timeout=5m")


def delete(*what):
    """Deletes resources, with an operator that removes their finalizers."""
    with_operator(lambda: kubectl("delete", *what))


def reconcile():
    """Makes the operator compare the pipeline with its broker, by an edit that changes nothing there."""
    edit = json.dumps({"spec": {"owner": {"team": f"t{time.time_ns()}"}}})
    generation = kubectl("patch", "rp/orders", "--type=merge", "-p", edit, "-o", "jsonpath={.metadata.generation}")
    kubectl("wait", f"--for=jsonpath={{.status.observedGeneration}}={generation}", "rp/orders", "--timeout=5m")
    kubectl("wait", "--for=condition=Ready", "rp/orders", "--timeout=5m")


def run_replays(count, **spec):
    usual = {"pipelineRef": {"name": "orders"}, "justification": "a benchmark", "guard": {"requireConsumers": False}}
    spec = usual | {"pace": {"messagesPerSecond": 1000}} | spec
    replays = [manifest("DlqReplay", f"r{time.time_ns()}-{number}", spec) for number in range(count)]
    names = kubectl("create", "-o", "name", "-f", "-", text="\n".join(replays)).split()
    kubectl("wait", "--for=condition=Succeeded", "--timeout=10m", *names)


@contextlib.contextmanager
def prepared():
    management("PUT", f"vhosts/{NAME}")
    management("PUT", f"permissions/{NAME}/{HTTP.username}", {"configure": ".*", "write": ".*", "read": ".*"})
    kubectl("create", "namespace", NAME)
    try:
        keys = {"uri": API, "amqpUri": f"amqp://{AMQP.hostname}:{AMQP.port}"}
        keys |= {"username": HTTP.username, "password": HTTP.password}
        kubectl("create", "secret", "generic", "rabbit", *(f"--from-literal={key}={keys[key]}" for key in keys))
        with_operator(lambda: create_pipeline("orders", replayPolicy={"maxRate": 1000, "allowBody": True}))
        yield
    finally:
        subprocess.run(["kubectl", "delete", "namespace", NAME, "--wait=false"], stdout=subprocess.DEVNULL)
        management("DELETE", f"vhosts/{NAME}")
