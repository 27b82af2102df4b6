"""Measures how the cost of commands grows with the number of topics, when each topic has another schema and two sinks.

A proxy in front of each registry counts the requests. The last release, in $OLD, shows how many are enough.
"""

import os
import re
import signal
import statistics
import time
from collections import Counter
from pathlib import Path
from typing import NamedTuple

import costs
import harness
import instruments
import processes
import workers
from harness import WORK, expect
from instruments import Instrument
from registry_proxy import Proxy

SOURCES = Proxy(harness.SOURCE_REGISTRY)
SINKS = Proxy(harness.SINK_REGISTRY)
FLAGS = ["--source-registry", SOURCES.url, "--sink-registry", SINKS.url]
MOST_GROWTH = 12  # for ten times as many topics
SLOW_REQUEST = 0.1  # seconds
LONGEST_WAIT = 1800  # These seconds only have to end a hang.
EVERYTHING = ["--from", "earliest", "--to", "latest"]


class Cost(NamedTuple):
    seconds: float  # This is user and system time.
    megabytes: float  # This is the peak of resident memory.
    requests: float

    def __str__(self) -> str:
        return f"{self.seconds:.2f} s, {self.megabytes:.0f} MB, {self.requests:.0f} requests"


def take_requests(what: str) -> int:
    """Returns the number of requests since the last call, and logs their kinds."""
    kinds: Counter[str] = Counter()
    for name, proxy in ("source", SOURCES), ("sink", SINKS):
        kinds.update(f"{name} " + re.sub(r"[^/=]+-(value|key)|\d+", "*", request) for request in proxy.requests)
        proxy.requests.clear()
    with (WORK / "requests.log").open("a") as log:
        print(what, *(f"{count:8} {kind}" for kind, count in kinds.most_common()), sep="\n", file=log)
    return kinds.total()


class Site:
    """Some topics with a few records each, whose pipeline has already run."""

    def __init__(self, name: str, count: int, first_starts: int = 1) -> None:
        self.name = f"{name}-{count}"
        self.topics = [Instrument(f"{self.name}.t{n}", n) for n in range(count)]
        self.pipeline = harness.short_wait(instruments.pipeline(self.name, {"size": "1s"}, "1m"))
        self.spec = harness.write_spec(self.name, {self.name: self.pipeline})
        self.minute = (int(time.time()) // 60 - 5) * 60
        for first in range(0, count, 300):  # A broker takes too long for thousands at once.
            harness.create_topics([topic.topic for topic in self.topics[first : first + 300]], 1)
        producer = harness.producer()
        for topic in self.topics:
            topic.register()
            for n in range(8):
                producer.produce(topic.topic, topic.encode(topic.measure(self.minute * 1000 + n * 250)))
        expect(producer.flush(harness.PATIENCE) == 0, "the broker does not take the records")
        self.first_starts: list[Cost] = []
        for _ in range(first_starts):
            if self.first_starts:
                processes.run(harness.command("reset", self.spec, "--yes", *harness.REGISTRY_FLAGS), log=WORK / "commands.log", timeout=LONGEST_WAIT)
            worker = Worker(self)
            self.first_starts.append(worker.start())  # It creates the sinks, and registers their schemas.
            # reset keeps an empty sink unless a commit shows that it is this pipeline's.
            harness.until("a commit for every topic", lambda: len(workers.commits(self.name)) == count)
            worker.stop()
        expect(all(cost.requests >= self.first_starts[0].requests for cost in self.first_starts), f"reset has left something behind: {self.first_starts}")
        processes.run(harness.command("run", self.spec, *FLAGS, "--until-end", "--close-open"), log=WORK / "commands.log", timeout=LONGEST_WAIT)
        take_requests(f"the first run of {self.name}")

    def command(self, verb: str, *flags: str) -> Cost:
        cost, _ = costs.measure(harness.command(verb, self.spec, *FLAGS, *flags))
        return Cost(*cost, take_requests(f"{verb} {' '.join(flags)} of {self.name}"))

    def one_topic(self) -> dict[str, float]:
        """Returns the requests of the commands that concern one topic."""
        topic = self.topics[3].topic
        at = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(self.minute))
        return {
            "audit": self.command("audit", "--topic", topic, *EVERYTHING).requests,
            "backfill": self.command("backfill", "--topic", topic, "--overwrite", *EVERYTHING).requests,
            "explain": self.command("explain", "--for", f"$topic={topic}", "--at", at).requests,
        }

    def edit(self) -> None:
        """Changes the pipeline in a way that keeps its results and its sinks' schemas."""
        self.pipeline["window"]["grace"] = "3s" if self.pipeline["window"].get("grace") == "2s" else "2s"
        harness.write_spec(self.name, {self.name: self.pipeline})


class Worker:
    """A worker, whose steps each end when it has been assigned all partitions."""

    def __init__(self, site: Site, program: str = harness.AGGRUN) -> None:
        self.site = site
        self.program = program
        self.log = WORK / f"{harness.unique(site.name)}.log"

    def start(self) -> Cost:
        self.process = processes.Process(harness.command("run", self.site.spec, *FLAGS, program=self.program), self.log)
        return self.step(f"a start by {Path(self.program).name}", 0, 0)

    def reload(self) -> Cost:
        """Returns the cost of a reload that changes the pipeline. Its peak of memory includes that of the start."""
        self.site.edit()
        logged = len(self.log.read_text())
        seconds = self.process.cpu_seconds()
        self.process.send_signal(signal.SIGHUP)
        return self.step("a reload", logged, seconds)

    def recreate(self, count: int) -> float:
        """Deletes some topics, and creates them again once the worker has noticed. Returns the requests that this causes."""
        names = [topic.topic for topic in self.site.topics[:count]]
        logged = len(self.log.read_text())
        harness.delete_topics(set(names))
        requests = self.step("a deletion", logged, 0, missing=count).requests
        logged = len(self.log.read_text())
        harness.create_topics(names, 1)
        return requests + self.step("a recreation", logged, 0).requests

    def step(self, what: str, logged: int, seconds: float, missing: int = 0) -> Cost:
        deadline = time.monotonic() + LONGEST_WAIT
        while sum(map(int, re.findall(r"assigned to this worker: .* partitions=(\d+)", news := self.log.read_text()[logged:]))) < len(self.site.topics) - missing:
            self.process.expect_running()
            expect("reload was rejected" not in news and time.monotonic() < deadline, f"{what} of {self.site.name} has failed:\n{news[-3000:]}")
            time.sleep(0.1)
        return Cost(self.process.cpu_seconds() - seconds, harness.peak_bytes(self.process.pid) / 1e6, take_requests(f"{what} of {self.site.name}"))

    def stop(self) -> None:
        expect(self.process.stop() == 0, f"{self.log} ends with an error")
        take_requests("the rest of that worker's life")


def measure(site: Site, runs: int) -> dict[str, Cost]:
    found: dict[str, list[Cost]] = {"first start": site.first_starts, "plan": [], "start": [], "reload": [], "audit": []}
    for _ in range(runs):
        found["plan"].append(site.command("plan"))
        found["audit"].append(site.command("audit", *EVERYTHING))
        worker = Worker(site)
        found["start"].append(worker.start())
        found["reload"].append(worker.reload())
        worker.stop()
    medians = {what: Cost(*map(statistics.median, zip(*each))) for what, each in found.items()}
    for what, cost in medians.items():
        print(f"    {what} with {len(site.topics)} topics: {cost}")
    return medians


def reload_slowly(site: Site) -> None:
    worker = Worker(site)
    worker.start()
    began = time.monotonic()
    SOURCES.delay = SINKS.delay = SLOW_REQUEST
    worker.reload()
    SOURCES.delay = SINKS.delay = 0
    print(f"ok  with {SLOW_REQUEST} s for each request, a reload of {len(site.topics)} topics succeeds after {time.monotonic() - began:.0f} s")
    worker.stop()


def start_and_recreate(site: Site, program: str) -> dict[str, float]:
    worker = Worker(site, program)
    count = len(site.topics) * 2 // 5
    requests = {"a start": worker.start().requests, f"the recreation of {count} topics": worker.recreate(count)}
    worker.stop()
    return requests


def main() -> None:
    options = harness.options(topics=100, runs=3)
    failures = []

    def judge(holds: bool, what: str) -> None:
        print("ok " if holds else "BAD", what)
        failures.extend([] if holds else [what])

    with harness.cleaning_up(name := harness.unique("cost")):
        of_few = Site(name, 10).one_topic()
        smaller = Site(name, options.topics, options.runs)
        before = measure(smaller, options.runs)
        reload_slowly(smaller)
        now, formerly = (start_and_recreate(smaller, program) for program in (harness.AGGRUN, os.environ["OLD"]))
        for what, requests in now.items():
            judge(requests <= 1.1 * formerly[what], f"{what} makes {requests} requests, and {formerly[what]} with the last release (at most 10% more)")

        larger = Site(name, 10 * options.topics, options.runs)
        for what, cost in measure(larger, options.runs).items():
            growth = {figure: more / less for figure, more, less in zip(Cost._fields, cost, before[what])}
            judge(max(growth.values()) <= MOST_GROWTH, f"the cost of {what} grows by " + ", ".join(f"{by:.1f} in {figure}" for figure, by in growth.items()))
        for what, requests in larger.one_topic().items():
            judge(requests == of_few[what], f"{what} of one topic makes {requests} requests among {len(larger.topics)} topics, and {of_few[what]} among 10")
        reload_slowly(larger)
    expect(not failures, "; ".join(failures))


if __name__ == "__main__":
    main()
