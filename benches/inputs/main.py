"""main.py PROGRAM: processor time and highest memory of the program as its input grows, as a Markdown table."""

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
        return lab.command("plan", "-f", file.name, *flags, codes=codes)


def manifests():
    def pipelines(count, **more):
        return "\n---\n".join(lab.pipeline(f"p{number}", **more) for number in range(count))

    def aliases(count):
        keys = ", ".join(f"k{number}: v" for number in range(count))
        return f"a: &a {{{keys}}}\nb: [{', '.join(['*a'] * count)}]\n"

    for what, sizes, text, code in [
        ("`plan -f`, pipelines", [200, 600, 2_000], pipelines, 0),
        ("the same, each with an error", [200, 600, 2_000], lambda count: pipelines(count, retri={}), 1),
        ("`plan -f` refuses a map of N keys with N aliases", [2_000, 6_000, 20_000], aliases, 1),
        ("`plan -f` refuses nested lists", [10_000, 30_000, 1_000_000], lambda depth: "[" * depth, 1),
    ]:
        row(what, sizes, [plan(text(size), codes=(code,)) for size in sizes])


def inspect():
    return lab.command("inspect", "orders", "-n", lab.NAME, "--scan-limit", "1000000")


def replay(**spec):
    return lambda: lab.with_operator(lambda: lab.run_replays(1, **spec))


def messages():
    rare = replay(select={"headers": {"tenant": "rare"}})
    small = {"`inspect`, messages of 200 bytes": inspect, "a replay of 1 in 1,000 of them": rare}
    rows([10_000, 100_000, 500_000], lambda count: lab.fill(count, 200), small)
    large = {"`inspect`, messages of 5 MB": inspect, "a replay of all of them": replay()}
    rows([10, 30, 100], lambda count: lab.fill(count, 5_000_000), large)
    pattern = replay(dryRun=True, select={"expression": 'headers["tenant"].matches("^\\\\w{1,100}$")'})
    rows([1_000, 3_000, 10_000], lambda count: lab.fill(count, 200), {"a dry run with a regular expression": pattern})


def small_replays():
    sizes, results, durations = [10, 30], [], []
    for count in sizes:
        lab.fill(count, 200)
        start = time.monotonic()
        results.append(lab.with_operator(lambda: lab.run_replays(count, select={"limit": 1})))
        durations.append(f"{time.monotonic() - start:.0f}")
    row(f"replays of one message, created at once; all have ended after {' / '.join(durations)} s", sizes, results)


def declare_queues(count):
    """A tenth of them are work queues with a dead-letter queue."""
    with lab.channel() as channel:
        for number in range(count):
            chain = {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": f"q{number + 1}"}
            channel.queue_declare(f"q{number}", durable=True, arguments={} if number % 10 else chain)


def queues():
    measurements = {
        "`import`, queues in the vhost": lambda: lab.command("import", "--vhost", lab.NAME, *lab.BROKER, codes=(0, 2)),
        "`plan --broker` there": lambda: plan(lab.pipeline("bills"), *lab.BROKER, codes=(0, 2)),
    }
    rows([1_000, 3_000, 10_000], declare_queues, measurements)


print("| measured | input | processor seconds | highest memory, MiB |\n|---|---|---|---|")
manifests()
with lab.prepared():
    messages()
    small_replays()
    queues()
