"""The status is calm only when the numbers are right.

Each pipeline below has a fault that produces no error by itself, such as a renamed field or an empty price. The fault has
to show on the page, in aggrun status and in the metrics within two minutes, to fire one of the shipped alerts in a real
Prometheus, and to clear after its repair. Pipelines with healthy but messy traffic run beside them, and must raise nothing.

The top panels of the Grafana dashboard have to be calm at first, and then to list the faults. At the end the workers are
killed, and the panels have to say within two minutes that none is responding.
"""

import json
import random
import re
import signal
import socket
import threading
import time
import urllib.parse
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import dataclass
from functools import partial
from pathlib import Path

import fleet
import harness
import panels
import scraper
from fleet import KEPT, Worker
from harness import Object
from processes import Process
from verdicts import FAILURES, LINGER, STEADY, check, sleep_until, within

PREFIX = harness.unique("calm")
DAY = 86400
SHOWS_WITHIN = 120  # seconds from the first evidence
TABLES = {
    "rates": "item,unit\ncpu,2\ndisk,3\n",
    "prices": "item,unit,note\ncpu,2,\ndisk,3,\ngpu,,\n",
    "customers": "id,name\nc1,Acme\nc2,Birch\n",
    "subnets": "ip,zone\n10.0.0.0/8,office\n",
    "staff": "id,name\nc1,Ada\n",
    "guests": "id,name\nc2,Bo\n",
}


@dataclass
class Fault:
    pipeline: str
    code: str
    words: list[str]  # what its message has to say
    worker: str = "main"
    alert: str = "AggrunProblem"


FAULTS = [
    Fault("renamed", "field-vanished", ["status", "status_code"]),
    Fault("reloaded", "reload-rejected", ["rates.csv:3"], worker="other", alert="AggrunReloadRejected"),
    Fault("dead", "topic-silent", [f"{PREFIX}-dead"]),
    Fault("priced", "lookup-misses", ["gpu", "unit"]),
    Fault("billed", "lookup-misses", ["c3"]),
    Fault("zoned", "lookup-unmatched", ["subnets.csv"]),
    Fault("stored", "held-value-lapsed", ["max_gap"]),
]
HEALTHY = ["messy", "nightly", "fallback"]


def lookup(table: str, **key: str) -> Object:
    return {"file": f"{table}.csv", "key": key}


def pipeline(name: str, source: Object, **rest: object) -> Object:
    topic = f"{PREFIX}-{name}"
    usual = {"source": {"topics": topic, "format": "json"} | source, "window": "10s", "sink": {"topic": f"{topic}-out", "format": "json"}}
    return {name: harness.short_wait(usual | rest)}


def main_spec(**storage: str) -> Path:
    count = {"n": "count()"}
    cost = {"cost": "sum(n * price.unit)"}
    people = {"staff": lookup("staff", id="customer"), "guests": lookup("guests", id="customer")}
    messy = {"errors": "count_if(status >= 500)", "refunded": "sum(refund)", "coupons": "count_if(coupon != nil)", "mean_ms": "mean(ms)"}
    return harness.write_spec(
        "main",
        pipeline("renamed", {}, group_by="route", aggregates={"ratio": "count_if(status >= 500) / count()"})
        | pipeline("dead", {"max_silence": "30s"}, aggregates=count)
        | pipeline("priced", {"lookup": {"price": lookup("prices", item="item")}}, window="1mo", aggregates=cost)
        | pipeline("billed", {"lookup": {"who": lookup("customers", id="customer")}}, window="1mo", group_by="who.name", aggregates=count)
        | pipeline("zoned", {"lookup": {"net": lookup("subnets", ip="ip")}, "derive": {"zone": 'net.zone ?? "internet"'}}, group_by="zone", aggregates=count)
        | pipeline("stored", {}, window="1mo", group_by="bucket", aggregates={"gb_seconds": "integral(gb)"}, **storage)
        | pipeline("messy", {}, aggregates=messy)
        | pipeline("nightly", {}, aggregates=count)
        | pipeline("fallback", {"lookup": people, "derive": {"name": 'staff.name ?? guests.name ?? "other"'}}, group_by="name", aggregates=count),
    )


class Traffic(threading.Thread):
    """Sends 20 records per second to most topics."""

    def __init__(self) -> None:
        super().__init__(daemon=True)
        self.faulty = False
        self.done = threading.Event()
        self.dice = random.Random(1)
        self.producer = harness.producer()
        harness.create_topics([f"{PREFIX}-{name}" for name in [f.pipeline for f in FAULTS] + HEALTHY], 1, harness.FOR_EVER)

    def send(self, name: str, record: Object, days_ago: int = 0) -> None:
        self.producer.produce(f"{PREFIX}-{name}", json.dumps(record).encode(), timestamp=int((time.time() - days_ago * DAY) * 1000))

    def messy_record(self) -> Object:
        """Requests and payments share the topic in bursts. Some fields are optional, and one is rare."""
        if time.time() % 40 < 10:
            return {"kind": "payment", "amount": 5} | ({"refund": 5} if self.dice.random() < 0.002 else {})
        return {"kind": "request", "status": 200, "ms": 12} | ({"coupon": "x"} if self.dice.random() < 0.1 else {})

    def run(self) -> None:
        while not self.done.wait(0.05):
            self.send("renamed", {"route": "/pay", "status_code" if self.faulty else "status": 500})
            self.send("reloaded", {"item": "cpu", "n": 1})
            self.send("priced", {"item": "cpu", "n": 1})
            self.send("billed", {"customer": "c1"})
            self.send("messy", self.messy_record())
            self.send("fallback", {"customer": self.dice.choice(["c1", "c2", "c9"])})
            if self.faulty:
                self.send("zoned", {"ip": "10.0.0.7"})
            else:
                self.send("dead", {"x": 1})
                self.send("nightly", {"x": 1})
            self.producer.poll(0)
        self.producer.flush(harness.PATIENCE)

    def cause_faults(self) -> None:
        self.faulty = True
        self.send("priced", {"item": "gpu", "n": 1})
        self.send("billed", {"customer": "c3"})
        self.send("stored", {"bucket": "still", "gb": 3}, days_ago=200)
        for days_ago in range(200, -1, -5):
            self.send("stored", {"bucket": "busy", "gb": days_ago}, days_ago)


class Prometheus:
    """A server that scrapes the workers and evaluates the shipped alerts.

    One worker is a static target, which stays when the worker dies. The other is discovered and has a namespace, like a pod.
    """

    def __init__(self, static: Worker, pod: Worker, cleanup: ExitStack) -> None:
        with socket.create_server(("127.0.0.1", 0)) as free:
            self.address = f"127.0.0.1:{free.getsockname()[1]}"
        self.pods = harness.WORK / "pods.json"
        self.pods.write_text(json.dumps([{"targets": [pod.url().removeprefix("http://")], "labels": {"namespace": "prod"}}]))
        job = {
            "job_name": "aggrun",
            "static_configs": [{"targets": [static.url().removeprefix("http://")]}],
            "file_sd_configs": [{"files": [str(self.pods)], "refresh_interval": "5s"}],
        }
        config = harness.WORK / "prometheus.json"
        config.write_text(
            json.dumps(
                {
                    "global": {"scrape_interval": "5s", "evaluation_interval": "5s"},
                    "rule_files": [str(scraper.RULES)],
                    "scrape_configs": [job],
                }
            )
        )
        flags = [f"--config.file={config}", f"--storage.tsdb.path={harness.WORK / 'tsdb'}", f"--web.listen-address={self.address}"]
        cleanup.callback(Process(["prometheus", *flags], KEPT / "prometheus.log").stop)

    def get(self, path: str) -> Object:
        with fleet.DIRECT.open(f"http://{self.address}/api/v1/{path}", timeout=20) as answer:
            return dict(json.load(answer)["data"])

    def target_count(self) -> int:
        return len(self.get("targets")["activeTargets"])

    def samples(self, expression: str) -> list[Object]:
        return list(self.get(f"query?query={urllib.parse.quote(expression)}")["result"])

    def query(self, expression: str) -> list[Object]:
        """Returns the labels of the series that a query finds."""
        return [sample["metric"] for sample in self.samples(expression)]

    def top_panels(self, **chosen: str) -> Object:
        """Returns what the dashboard shows at its top. A panel that has no data is left out."""
        shown: Object = {}
        for title in "Workers", "Pipelines needing attention", "Records/s", "Results/s", "Consumer lag":
            for sample in self.samples(panels.query(title, **chosen)):
                shown[title] = float(sample["value"][1])
        rows = self.query(panels.query("Active problems", **chosen))
        if rows:
            shown["Active problems"] = sorted((row["title"], row.get("subject", "")) for row in rows)
        return shown

    def lists(self, fault: Fault) -> bool:
        rows = self.query(panels.query("Active problems"))
        return any(row.get("code") == fault.code and row["action"].endswith(f"--pipeline {fault.pipeline}") for row in rows)

    def fires(self, fault: Fault) -> bool:
        labels = f',pipeline="{fault.pipeline}",code="{fault.code}"' if fault.alert == "AggrunProblem" else ""
        return bool(self.query(f'ALERTS{{alertstate="firing",alertname="{fault.alert}"{labels}}}'))


class Scenario:
    def __init__(self, cleanup: ExitStack) -> None:
        for name, text in TABLES.items():
            (harness.WORK / f"{name}.csv").write_text(text)
        self.traffic = Traffic()
        self.traffic.start()
        cleanup.callback(self.traffic.join)
        cleanup.callback(self.traffic.done.set)
        # A rejected reload concerns all pipelines of its worker, so it gets a worker of its own.
        reloaded = pipeline("reloaded", {"lookup": {"price": lookup("rates", item="item")}}, aggregates={"cost": "sum(n * price.unit)"})
        self.workers = {"main": Worker("main", main_spec()), "other": Worker("other", harness.write_spec("other", reloaded))}
        for worker in self.workers.values():
            cleanup.callback(worker.process.kill)
        for worker in self.workers.values():
            self.await_start(worker)
        self.prometheus = Prometheus(self.workers["main"], self.workers["other"], cleanup)

    def await_start(self, worker: Worker) -> None:
        within(harness.PATIENCE, lambda: worker.get("/startedz") or not worker.running())
        harness.expect(worker.get("/startedz"), f"{worker.name} did not start:\n{worker.log.read_text()}")

    def status(self, name: str, worker: str = "main") -> Object:
        pipelines: list[Object] = json.loads(self.workers[worker].get("/status.json"))["pipelines"]
        return next(p for p in pipelines if p["name"] == name)

    def is_active(self, fault: Fault) -> bool:
        return any(p["code"] == fault.code for p in self.status(fault.pipeline, fault.worker)["problems"])

    def expect_all(self, seconds: float, holds: Callable[[Fault], bool], what: str) -> None:
        deadline = time.monotonic() + seconds
        for fault in FAULTS:
            held = within(deadline - time.monotonic(), partial(holds, fault))
            check(held, f"{fault.pipeline}: {fault.code} {what}", self.status(fault.pipeline, fault.worker))

    def expect_shown(self, fault: Fault) -> None:
        worker = self.workers[fault.worker]
        views = {
            "the page": re.sub(r"<wbr>", "", worker.get(f"/?pipeline={fault.pipeline}")).partition(f'data-code="{fault.code}"')[2].partition("</article>")[0],
            "aggrun status": fleet.status(fault.pipeline, [worker], "--pipeline", fault.pipeline).partition(fault.code)[2],
        }
        for view, text in views.items():
            check(all(word in text for word in fault.words), f"{fault.pipeline}: {view} names {', '.join(fault.words)}", text)
        series = rf'(?m)^aggrun_problems\{{code="{fault.code}",pipeline="{fault.pipeline}"'
        check(re.search(series, worker.get("/metrics")), f"{fault.pipeline}: the metrics show it")

    def edit(self, table: str, old: str, new: str) -> None:
        path = harness.WORK / f"{table}.csv"
        path.write_text(path.read_text().replace(old, new))

    def repair(self) -> None:
        self.traffic.faulty = False
        self.edit("rates", "3,5", "3.5")
        self.edit("prices", "gpu,,", "gpu,9,")
        self.edit("customers", "c2,Birch", "c2,Birch\nc3,Cedar")
        self.edit("subnets", "10.0.0.0/8", "10.0.0.7")
        main_spec(max_gap="3650d")
        for worker in self.workers.values():
            worker.process.send_signal(signal.SIGHUP)

    def expect_calm_dashboard(self) -> None:
        shown = self.prometheus.top_panels()
        is_calm = "Active problems" not in shown and shown.get("Pipelines needing attention") == 0
        is_working = shown.get("Workers") == 2 and shown.get("Records/s", 0) > 0
        check(is_calm and is_working, "the dashboard is calm, with two workers that read records", shown)

    def expect_dead(self, what: str, subjects: list[str], pipelines: int, **chosen: str) -> None:
        """Waits until the top panels name the installations without a worker, and show nothing that is left from before."""
        began = time.monotonic()
        rows = [("No worker is responding", subject) for subject in subjects]
        expected = {"Workers": 0, "Pipelines needing attention": pipelines, "Active problems": rows}
        shown = within(SHOWS_WITHIN, lambda: self.prometheus.top_panels(**chosen) == expected)
        check(shown, f"the dashboard shows {what} ({time.monotonic() - began:.0f} s)", self.prometheus.top_panels(**chosen))

    def kill_workers(self) -> None:
        # The target goes first. Otherwise a failed scrape could end the series, as it does for a static target.
        self.prometheus.pods.write_text("[]")
        harness.until("Prometheus to drop the pod", lambda: self.prometheus.target_count() == 1)
        self.workers["other"].process.kill()
        self.expect_dead("a namespace whose pods have vanished", ["prod/aggrun"], 1, namespace="prod")

        self.workers["main"].process.kill()
        self.expect_dead("that all workers are dead", ["aggrun", "prod/aggrun"], len(FAULTS) + len(HEALTHY))
        up = [sample["value"][1] for sample in self.prometheus.samples("up")]
        check(up == ["0"], "one target is down, and the other has vanished", up)

    def run(self) -> None:
        time.sleep(STEADY)
        check(len(self.prometheus.query("up == 1")) == 2, "Prometheus scrapes both workers")
        raised = self.prometheus.query("max_over_time(aggrun_problems[1h])")
        check(not raised, "nothing is raised before the faults", raised)
        self.expect_calm_dashboard()

        began = time.monotonic()
        self.traffic.cause_faults()
        self.edit("rates", "disk,3", "disk,3,5")
        self.workers["other"].process.send_signal(signal.SIGHUP)
        self.expect_all(SHOWS_WITHIN, self.is_active, "appears within two minutes")
        for fault in FAULTS:
            self.expect_shown(fault)
        self.expect_all(90, self.prometheus.fires, "fires its alert")
        self.expect_all(0, self.prometheus.lists, "is on the dashboard, with the command that shows its message")
        note = fleet.status("nightly", [self.workers["main"]], "--pipeline", "nightly")
        check("note[topic-silent]" in note and "max_silence" in note, "a topic that stops at night gets a note", note)
        sleep_until(began + LINGER + 30)
        self.expect_all(0, self.is_active, "stays until it is repaired")

        self.repair()
        self.expect_all(SHOWS_WITHIN, lambda fault: not self.is_active(fault), "clears after its repair")
        time.sleep(30)  # A problem that a reload has only hidden is back by then.
        self.expect_all(0, lambda fault: not self.is_active(fault) and not self.prometheus.fires(fault), "stays away, and its alert has ended")
        raised = self.prometheus.query(f'max_over_time(aggrun_problems{{pipeline=~"{"|".join(HEALTHY)}"}}[1h])')
        check(not raised, "the healthy pipelines have raised nothing", raised)
        self.kill_workers()


def main() -> None:
    KEPT.mkdir(parents=True, exist_ok=True)
    with harness.cleaning_up(PREFIX), harness.cleaning_up(fleet.GROUP), ExitStack() as cleanup:
        Scenario(cleanup).run()
    harness.expect(not FAILURES, "\nFAIL ".join(FAILURES))


if __name__ == "__main__":
    main()
