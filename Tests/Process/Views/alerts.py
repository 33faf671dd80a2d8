"""Evaluates alert rules on scraped metrics, with `promtool`."""

import json
import re
import subprocess
import tempfile
from pathlib import Path

SCRAPE_INTERVAL_SECONDS = 15
# Prometheus's default. A slower gateway counts as down.
SCRAPE_SECONDS_MAX = 10
# The alerts of a lasting state are those after this many equal scrapes, which are three minutes.
LASTING_SCRAPES = 13


def parse_labels(text):
    return dict(re.findall(r'(\w+)="((?:[^"\\]|\\.)*)"', text))


def samples(text):
    """Yields the name, the labels and the value of each line of an exposition."""
    for name, labels, value in re.findall(r"(?m)^(\w+)(?:\{(.*)\})? (\S+)$", text):
        yield name, parse_labels(labels), float(value)


def input_series(scrapes, names):
    series = {}
    for number, scrape in enumerate(scrapes):
        for gateway, text in scrape.items():
            for name, labels, value in [("up", {}, int(text is not None)), *samples(text or "")]:
                if name in names:
                    pairs = ",".join(f'{label}="{word}"' for label, word in (labels | {"job": "stormo", "instance": gateway}).items())
                    series.setdefault(f"{name}{{{pairs}}}", ["stale"] * len(scrapes))[number] = f"{value:f}"
    return [{"series": name, "values": " ".join(values)} for name, values in series.items()]


def fired_alerts(rules, scrapes):
    """Returns the labels of each alert that fires at some time. A scrape has each gateway's metrics, or None if it did not answer."""
    seconds = SCRAPE_INTERVAL_SECONDS * (len(scrapes) - 1)
    query = {"expr": f'last_over_time(ALERTS{{alertstate="firing"}}[{seconds + 1}s])', "eval_time": f"{seconds}s", "exp_samples": []}
    interval, names = f"{SCRAPE_INTERVAL_SECONDS}s", set(re.findall(r"\w+", rules.read_text()))
    test = {"interval": interval, "input_series": input_series(scrapes, names), "promql_expr_test": [query]}
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder, "test.yml")
        path.write_text(json.dumps({"rule_files": [str(rules)], "evaluation_interval": interval, "tests": [test]}))
        result = subprocess.run(["promtool", "test", "rules", path], capture_output=True, text=True, check=False)
    # The test expects no alert, so its failure lists those that fired.
    output = result.stdout + result.stderr
    fired = [parse_labels(labels) for labels in re.findall(r"\{(.*?)\}", output.partition("got:")[2])]
    assert bool(fired) == bool(result.returncode), output
    return fired
