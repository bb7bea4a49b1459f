"""draw.py PROMETHEUS VARIABLE=VALUE…: draws the first screen of each dashboard, with its own layout and queries."""

import json
import re
import sys
import time
from pathlib import Path
from string import Template
from urllib.parse import urlencode
from urllib.request import urlopen

from matplotlib import pyplot

PROMETHEUS = sys.argv[1]
VARIABLES = dict(argument.split("=", 1) for argument in sys.argv[2:]) | {"__rate_interval": "30s"}
END = int(time.time())
SECONDS = 360
# Of Grafana's grid.
COLUMNS, ROWS = 24, 23


def series(panel, since):
    """Legend, labels and samples of each series of a panel."""
    for target in panel["targets"]:
        expression = Template(target["expr"]).safe_substitute(VARIABLES)
        query = urlencode({"query": expression, "start": since, "end": END, "step": 5})
        with urlopen(f"{PROMETHEUS}/api/v1/query_range?{query}") as answer:
            for found in json.load(answer)["data"]["result"]:
                labels = found["metric"]
                legend = re.sub(r"{{(\w+)}}", lambda name: labels.get(name[1], ""), target.get("legendFormat", ""))
                yield legend, labels, [((at - END) / 60, float(value)) for at, value in found["values"]]


def number(panel, value):
    formats = {"percentunit": "{:.0%}", "s": "{:.0f} s"}
    return formats.get(panel["fieldConfig"]["defaults"].get("unit"), "{:g}").format(value)


def stat(axes, panel):
    texts = [legend or number(panel, samples[0][1]) for legend, _, samples in series(panel, END)]
    axes.text(0.5, 0.5, "\n".join(texts) or "No data", ha="center", va="center", size=10, color="C0")
    axes.set(xticks=[], yticks=[])


def table(axes, panel):
    rows = [labels for _, labels, _ in series(panel, END)]
    if rows:
        cells = [list(row.values()) for row in rows]
        axes.table(cells, colLabels=list(rows[0]), loc="upper left", cellLoc="left", colLoc="left", edges="open")
    axes.set(xticks=[], yticks=[])


def timeseries(axes, panel):
    for legend, _, samples in series(panel, END - SECONDS):
        axes.plot(*zip(*samples), label=legend)
    axes.set(xlim=(-SECONDS / 60, 0), ylim=(0, 1.5 * max(1, axes.get_ylim()[1])))
    axes.xaxis.set_major_formatter("{x:g} min")
    axes.yaxis.set_major_formatter("{x:g}")
    if axes.lines:
        axes.legend(loc="upper left", frameon=False, fontsize=6.5, ncols=2)


def draw(file):
    figure = pyplot.figure(figsize=(15, 7.5))
    for panel in json.loads(file.read_text())["panels"]:
        x, y, width, height = (panel["gridPos"][key] for key in "xywh")
        if panel["type"] == "row" and y + height < ROWS:
            figure.text(0.005, 1 - (y + 0.8) / ROWS, panel["title"], size=11, weight="bold")
        elif panel["type"] != "row" and y + height <= ROWS:
            box = ((x + 0.6) / COLUMNS, 1 - (y + height - 0.7) / ROWS, (width - 1) / COLUMNS, (height - 1.6) / ROWS)
            axes = figure.add_axes(box)
            axes.set_title(panel["title"], loc="left")
            {"stat": stat, "table": table, "timeseries": timeseries}[panel["type"]](axes, panel)
    figure.savefig(f"docs/images/dashboard-{file.stem}.png", metadata={"Software": None})


pyplot.rcParams.update({"font.size": 8, "axes.edgecolor": "lightgray"})
for dashboard in Path("charts/redrive/dashboards").glob("*.json"):
    draw(dashboard)
