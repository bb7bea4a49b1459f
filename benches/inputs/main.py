"""main.py PROGRAM: processor time and highest memory of the program as its input grows, as a Markdown table."""

import json
import tempfile
import time

import lab


def row(what, sizes, results):
    seconds, peaks = zip(*results)
    cells = ([f"{size:,}" for size in sizes], [f"{one:.2f}" for one in seconds], map(str, peaks))
    print("| " + " | ".join([what, *(" / ".join(cell) for cell in cells)]) + " |", flush=True)


def rows(sizes, prepare, measurements):
    """A row for each measurement. All of them share the preparation of a size."""
    results = []
    for size in sizes:
        prepare(size)
        results.append([measurement() for measurement in measurements.values()])
    for what, column in zip(measurements, zip(*results)):
        row(what, sizes, column)


def plan(text, *flags, codes):
    with tempfile.NamedTemporaryFile("w", suffix=".yaml") as file:
        file.write(text)
        file.flush()
        return lab.command("diff", "-f", file.name, *flags, codes=codes)


def manifests():
    def pipelines(count, **more):
        return "\n---\n".join(lab.pipeline(f"p{number}", **more) for number in range(count))

    def aliases(count):
        keys = ", ".join(f"k{number}: v" for number in range(count))
        return f"a: &a {{{keys}}}\nb: [{', '.join(['*a'] * count)}]\n"

    def config_maps(count):
        return "\n---\n".join(['{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a"}}'] * count)

    for what, sizes, text, code in [
        ("`diff -f`, pipelines", [200, 600, 2_000], pipelines, 0),
        ("the same, each with an error", [200, 600, 2_000], lambda count: pipelines(count, retri={}), 1),
        ("`diff -f` refuses ConfigMaps", [2_000, 6_000, 20_000], config_maps, 1),
        ("`diff -f` refuses a map of N keys with N aliases", [2_000, 6_000, 20_000], aliases, 1),
        ("`diff -f` refuses nested lists", [10_000, 30_000, 1_000_000], lambda depth: "[" * depth, 1),
    ]:
        row(what, sizes, [plan(text(size), codes=(code,)) for size in sizes])


def inspect():
    return lab.command("inspect", "orders", "-n", lab.NAME, "--scan-limit", "1000000")


def replay(**spec):
    return lambda: lab.with_operator(lambda: lab.run_replays(1, **spec))


def distinct_error(number: int) -> str:
    """An error message with an id, an address, and a word that no other message has."""
    word = "".join("klmnopqrst"[int(digit)] for digit in str(number))
    return f"order {number} of the customer {word} was not found at 10.0.3.7:5432, after 3 attempts in 250 ms"


def messages():
    rare = replay(select={"headers": {"tenant": "rare"}})
    small = {"`inspect`, messages of 200 bytes": inspect, "a replay of 1 in 1,000 of them": rare}
    rows([10_000, 100_000, 500_000], lambda count: lab.fill(count, 200), small)
    distinct = {"`inspect`, the same with another cause in each message": inspect}
    rows([10_000, 100_000, 500_000], lambda count: lab.fill(count, 200, distinct_error), distinct)
    large = {"`inspect`, messages of 5 MB": inspect, "a replay of all of them": replay()}
    rows([10, 30, 100], lambda count: lab.fill(count, 5_000_000), large)


def expressions():
    def dry_run(what, expression):
        return {what: replay(dryRun=True, select={"expression": expression})}

    pattern = dry_run("a dry run with a regular expression", 'headers["tenant"].matches("^\\\\w{1,100}$")')
    rows([1_000, 3_000, 10_000], lambda count: lab.fill(count, 200), pattern)
    header = dry_run("the same, `(a*)*b` in headers of 100 KB", 'headers["text"].matches("(a*)*b")')
    rows([200, 600, 2_000], lambda count: lab.fill(count, 200, text="a" * 100_000), header)
    body = dry_run("a dry run with `contains` in bodies of 1 MB", 'string(body).contains("xy")')
    rows([20, 60, 200], lambda count: lab.fill(count, 1_000_000), body)


def small_replays():
    sizes, results, durations = [10, 30, 60], [], []
    for count in sizes:
        lab.fill(count, 200)
        start = time.monotonic()
        results.append(lab.with_operator(lambda: lab.run_replays(count, select={"limit": 1})))
        durations.append(f"{time.monotonic() - start:.0f}")
    row(f"replays of one message, created at once; all have ended after {' / '.join(durations)} s", sizes, results)


def finished_replays():
    def add_dry_runs(count):
        existing = len(lab.kubectl("get", "dlqreplays", "-o", "name").split())
        lab.with_operator(lambda: lab.run_replays(count - existing, dryRun=True))

    def start():
        lab.reconcile()
        # Nothing shows that the operator has read a finished replay.
        time.sleep(5)

    lab.delete("dlqreplays", "--all")
    lab.fill(10, 200)
    rows([30, 100, 300], add_dry_runs, {"the operator starts, finished replays": lambda: lab.with_operator(start)})
    lab.delete("dlqreplays", "--all")


def large_pipelines():
    def create(delays):
        """With half as many quarantine categories, and twice as many bindings."""
        name = f"large{delays}"
        bindings = [{"exchange": name, "routingKey": f"key{number}"} for number in range(2 * delays)]
        source = {"queue": {"name": name}, "exchange": {"name": name, "type": "topic"}, "bindings": bindings}
        categories = [f"c{number}" for number in range(delays // 2)]
        quarantine = [{"category": category, "headers": {"x-opt-category": category}} for category in categories]
        retry = {"delays": [f"{number + 1}s" for number in range(delays)]}
        spec = {"source": source, "retry": retry, "deadLetter": {"quarantine": quarantine}, "deletionPolicy": "Delete"}
        result = lab.with_operator(lambda: lab.create_pipeline(name, **spec))
        lab.delete("retrypipeline", name)
        return result

    sizes = [4, 12, 32]
    row("one pipeline until Ready: N delays, N/2 categories, 2N bindings", sizes, map(create, sizes))


def large_inventories():
    def add_unknown_queues(count):
        names = [f"{number:0120}" for number in range(count)]
        groups = [{"kind": "Queue", "state": "Created", "names": names[at : at + 500]} for at in range(0, count, 500)]
        with tempfile.NamedTemporaryFile("w") as file:
            json.dump([{"op": "add", "path": "/status/inventory/-", "value": group} for group in groups], file)
            file.flush()
            lab.kubectl("patch", "rp/orders", "--subresource=status", "--type=json", "--patch-file", file.name)

    def repair():
        result = lab.with_operator(lab.reconcile)
        if "0" * 100 in lab.kubectl("get", "retrypipeline/orders", "-o", "json"):
            raise RuntimeError("the status still has the unknown queues")
        return result

    rows([1_000, 3_000, 10_000], add_unknown_queues, {"the operator removes unknown queues from a status": repair})


def declare_queues(count):
    """A tenth of them are work queues with a dead-letter queue."""
    with lab.channel() as channel:
        for number in range(count):
            chain = {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": f"q{number + 1}"}
            channel.queue_declare(f"q{number}", durable=True, arguments={} if number % 10 else chain)


def delete_queues(count: int) -> None:
    """Deleting them with their vhost can take longer than the management API keeps a request open."""
    with lab.channel() as channel:
        for number in range(count):
            channel.queue_delete(f"q{number}")


def queues():
    measurements = {
        "`import`, queues in the vhost": lambda: lab.command("import", "--vhost", lab.NAME, *lab.BROKER, codes=(0, 2)),
        "`diff --broker` there": lambda: plan(lab.pipeline("bills"), *lab.BROKER, codes=(0, 2)),
        "the operator starts and compares one pipeline there": lambda: lab.with_operator(lab.reconcile),
    }
    sizes = [1_000, 3_000, 10_000]
    rows(sizes, declare_queues, measurements)
    delete_queues(max(sizes))


print("| measured | input | processor seconds | highest memory, MiB |\n|---|---|---|---|")
manifests()
with lab.prepared():
    messages()
    expressions()
    small_replays()
    finished_replays()
    large_pipelines()
    large_inventories()
    queues()
