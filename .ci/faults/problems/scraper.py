"""Scrapes the workers as Prometheus would, and has promtool evaluate the shipped alerts on those series."""

import collections
import json
import os
import re
import shlex
import subprocess
import threading
import time

import harness
from fleet import KEPT, Worker
from harness import Object

INTERVAL = 5  # seconds
RULES = harness.ROOT / "deploy/prometheus/rules.yaml"


class Scraper(threading.Thread):
    def __init__(self, workers: list[Worker]) -> None:
        super().__init__(daemon=True)
        self.workers = workers  # The check adds to this list.
        self.began = time.monotonic()
        self.done = threading.Event()
        self.used = set(re.findall(r"aggrun_\w+", RULES.read_text()))
        self.scrapes: dict[int, dict[str, str]] = {}  # by step, the value of each series

    def step(self) -> int:
        return int((time.monotonic() - self.began) / INTERVAL)

    def run(self) -> None:
        while not self.done.wait(INTERVAL - (time.monotonic() - self.began) % INTERVAL):
            step = self.step()
            self.scrapes[step] = {series: value for worker in self.workers for series, value in self.scrape(worker).items()}

    def scrape(self, worker: Worker) -> dict[str, str]:
        target = f'job="aggrun",instance="{worker.url().removeprefix("http://")}"'
        samples = re.findall(r"(?m)^(\w+)\{(.*)\} (\S+)$", worker.get("/metrics"))
        return {f"{name}{{{target},{labels}}}": value for name, labels, value in samples if name in self.used}

    def codes(self) -> set[str]:
        """Returns the codes of all problems that the gauge has shown so far."""
        names = {series for scrape in list(self.scrapes.values()) for series in scrape}
        return set(re.findall(r'(?m)^aggrun_problems\{.*\bcode="([^"]+)"', "\n".join(names)))

    def input_series(self) -> list[Object]:
        """Returns the scrapes in promtool's notation. As in Prometheus, a series that a scrape lacks is stale."""
        values = collections.defaultdict(list)
        names = sorted({series for scrape in self.scrapes.values() for series in scrape})
        for step in range(max(self.scrapes) + 1):
            for series in names:
                values[series].append(self.scrapes[step].get(series, "stale") if step in self.scrapes else "_")
        return [{"series": series, "values": " ".join(values[series])} for series in names]

    def promtool(self, name: str, assertions: Object) -> subprocess.CompletedProcess[str]:
        test = {"interval": f"{INTERVAL}s", "input_series": self.input_series()} | assertions
        path = KEPT / f"promtool-{name}.json"
        path.write_text(json.dumps({"rule_files": [str(RULES)], "evaluation_interval": f"{INTERVAL}s", "tests": [test]}, indent=1))
        command = [*shlex.split(os.environ.get("PROMTOOL", "promtool")), "test", "rules", str(path)]
        return subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

    def notifications(self, alerts: list[str], step: int) -> str:
        """Returns the labels and annotations of firing alerts. promtool prints them only when it is told to expect none."""
        ran = self.promtool("texts", {"alert_rule_test": [{"alertname": alert, "eval_time": f"{step * INTERVAL}s"} for alert in alerts]})
        (KEPT / "alerts.txt").write_text(ran.stdout)
        return ran.stdout


def firing(labels: str, step: int) -> Object:
    """Asserts that exactly one alert with these labels fires at a step."""
    query = f'count(ALERTS{{alertstate="firing",{labels}}})'
    return {"expr": query, "eval_time": f"{step * INTERVAL}s", "exp_samples": [{"labels": "{}", "value": 1}]}


def silent(labels: str, step: int) -> Object:
    return {"expr": f'ALERTS{{alertstate="firing",{labels}}}', "eval_time": f"{step * INTERVAL}s"}


def never_fired(step: int) -> Object:
    return {"expr": 'max_over_time(ALERTS{alertstate="firing"}[1d])', "eval_time": f"{step * INTERVAL}s"}
