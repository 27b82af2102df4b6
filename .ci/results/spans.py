"""Checks window.from on a real Kafka against Python's statistics. It has two parts:

history: exposures of 1 to 30 s over 20 topics at 1 to 100 Hz, written quickly with past times. The worker is killed
after every few of them.
live: exposures as they happen, with records out of order; each result has to follow within 5 s.
"""

import bisect
import json
import math
import random
import signal
import statistics
import sys
import time
from collections.abc import Callable, Iterator

import avro_records
import harness
from confluent_kafka import TopicPartition
from processes import TIMEOUT, Process

OPTIONS = harness.options(["history", "live"], kills=20, exposures=25)
NAME = harness.unique("spans")
TAI = 37
EXPOSURE = {"type": "record", "name": "Exposure", "fields": [
    {"name": "imageName", "type": "string"}, {"name": "dateObs", "type": "double"}, {"name": "dateEnd", "type": "double"},
]}
STATISTICS: dict[str, Callable[[list[float]], float]] = {"count": len, "mean": statistics.fmean, "stdev": statistics.stdev, "min": min, "max": max}
Span = tuple[str, int, int]  # name, start and end in ms


class Site:
    """The topics of one check, and the samples that were written to them."""

    def __init__(self, name: str, rates: list[int], linger: int) -> None:
        self.name, self.rates, self.log = f"{NAME}-{name}", rates, harness.WORK / f"{name}.log"
        self.topics = [f"{self.name}.t{i}" for i in range(len(rates))]
        self.camera, self.sink = f"{self.name}.camera", f"{self.name}.results"
        self.producer = harness.producer({"linger.ms": linger})
        harness.create_topics([*self.topics, self.camera, self.sink], 1)
        self.header = avro_records.register(self.camera, EXPOSURE)
        self.samples: list[list[tuple[int, float]]] = [[] for _ in rates]
        self.spec = harness.write_spec(name, {"exposures": harness.short_wait({
            "sources": [{"topics": [t], "format": "json", "fields": [f"x{i}"]} for i, t in enumerate(self.topics)],
            "window": {"from": {"topic": self.camera, "format": "avro"}, "start": "dateObs", "end": "dateEnd", "scale": "tai", "keep": "imageName", "wait": "6h"},
            "operations": list(STATISTICS), "min_sample_size": 2, "small_sample": "null", "sink": self.sink,
        })})
        self.consumer = harness.consumer()
        self.consumer.assign([TopicPartition(self.sink, 0, 0)])
        self.results: list[tuple[float, dict]] = []

    def start(self, *more: str) -> Process:
        return harness.start(self.spec, self.log, "--source-registry", harness.SOURCE_REGISTRY, "--group", self.name, "--instance", "one", *more)

    def send(self, topic: str, value: bytes, at: int) -> None:
        while True:
            try:
                return self.producer.produce(topic, value, timestamp=at)
            except BufferError:
                self.producer.poll(0.1)

    def sample(self, i: int, at: int) -> None:
        x = round(random.gauss(i, 3), 3)
        self.samples[i].append((at, x))
        self.send(self.topics[i], b'{"x%d":%r}' % (i, x), at)

    def declare(self, span: Span, at: int) -> None:
        exposure = avro_records.encode(EXPOSURE, {"imageName": span[0], "dateObs": span[1] / 1000 + TAI, "dateEnd": span[2] / 1000 + TAI})
        self.send(self.camera, self.header + exposure, at)

    def read(self, seconds: float) -> None:
        until = time.time() + seconds
        while time.time() < until:
            if (m := self.consumer.poll(0.02)) is not None and not m.error():
                self.results.append((time.time(), json.loads(m.value() or b"")))

    def await_results(self, n: int, limit: float) -> None:
        until = time.time() + limit
        while len(self.results) < n and time.time() < until:
            self.read(0.1)

    def differences(self, spans: list[Span]) -> Iterator[str]:
        got = {r["imageName"]: r for _, r in self.results}
        if len(got) != len(self.results) or got.keys() != {s[0] for s in spans}:
            yield f"{len(self.results)} results of {len(got)} exposures, want {len(spans)}"
        for i, samples in enumerate(map(sorted, self.samples)):
            for name, start, end in (s for s in spans if s[0] in got):
                values = [x for _, x in samples[bisect.bisect_left(samples, (start,)):bisect.bisect_left(samples, (end,))]]
                for op, f in STATISTICS.items():
                    have, want = got[name][f"{op}_x{i}"], f(values) if len(values) > 1 or op == "count" else None
                    if have != want and (have is None or want is None or not math.isclose(have, want, rel_tol=1e-12, abs_tol=1e-12)):
                        yield f"{name}: {op}_x{i} is {have}, want {want}"

    def finish(self, worker: Process, spans: list[Span]) -> list[str]:
        self.read(3)
        worker.stop(signal.SIGINT)
        self.producer.flush()
        wrong = list(self.differences(spans))
        print(f"{len(spans)} exposures, {sum(map(len, self.samples))} samples: {len(wrong)} differences; the log is {self.log}")
        return wrong


def history() -> list[str]:
    site = Site("history", [100, 50, 20, 10, 10, 5, 5, 2, 2] + [1] * 11, 2000)
    at = begin = (int(time.time()) - 4 * 3600) * 1000
    spans = []
    for n in range(OPTIONS.kills * OPTIONS.exposures):  # bounds are eighths of a second, which a double holds exactly
        start = at + 125 * random.randrange(16)
        spans.append((f"MC_{n:06}", start, at := start + 125 * random.randrange(8, 241)))
    worker, pending = site.start(), list(spans)
    for kill in range(OPTIONS.kills):
        until = spans[OPTIONS.exposures * (kill + 1) - 1][2] + 5000
        for second in range(begin, until, 1000):
            for i, rate in enumerate(site.rates):
                for k in range(rate):
                    site.sample(i, second + k * 1000 // rate - random.randrange(400))
            while pending and pending[0][2] + 3000 <= second + 1000:
                site.declare(pending[0], pending.pop(0)[2] + 3000)
            begin = second + 1000
        site.producer.flush()
        site.await_results(len(site.results) + 1, 30)
        site.read(random.random() / 2)
        worker.kill()
        worker = site.start() if kill < OPTIONS.kills - 1 else site.start("--until-end", "--close-open")  # else the last results wait for the clock, as of any import
    worker.wait(TIMEOUT)
    site.await_results(len(spans), 30)
    return site.finish(worker, spans)


def now() -> int:
    return int(time.time() * 1000)


def live() -> list[str]:
    site = Site("live", [50, 20, 10, 5, 1], 20)
    worker, declared = site.start(), {}
    spans: list[Span] = []
    last, start = now(), now() // 1000 * 1000 + 20_000
    end, stop = start + 2000, start + 60_000
    while last < stop:
        site.read(0.05)
        before, last = last, now()
        for i, rate in enumerate(site.rates):
            for k in range(before * rate // 1000, last * rate // 1000):
                site.sample(i, (k + 1) * 1000 // rate - random.randrange(300))
        if end + 300 <= last < stop - 8000:
            spans.append((f"MC_{len(spans):06}", start, end))
            site.declare(spans[-1], last)
            declared[spans[-1][0]], start = time.time(), end + 125 * random.randrange(8)
            end = start + 125 * random.randrange(8, 64)
    delays = [at - declared[r["imageName"]] for at, r in site.results] or [math.inf]
    print(f"results followed their exposure's record after {min(delays):.1f} to {max(delays):.1f} s, {statistics.median(delays):.1f} s in the median")
    return site.finish(worker, spans) + ["a result took longer than 5 s"] * (max(delays) > 5)


if __name__ == "__main__":
    random.seed(19)
    with harness.cleaning_up(NAME):
        failures = [w for name in OPTIONS.parts for w in {"history": history, "live": live}[name]()]
    sys.exit("\n".join(failures[:20]) or None)
