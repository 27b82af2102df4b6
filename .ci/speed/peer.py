"""Measures aggrun and Telegraf in turn, on one backlog of line protocol, and prints the table of docs/reference/benchmarks.md.

Both compute count, min, max, mean and stdev of ten fields, and are timed as whole processes. Telegraf's periods follow
the clock and not the records' times, so it gets a grace that lets it take old records, and writes far fewer results.
"""

import json
import os
import random
import signal
import statistics
import subprocess
import time
from collections.abc import Callable
from dataclasses import dataclass

from harness import BROKERS, FOR_EVER, ROOT, WORK, cleaning_up, command, create_topics, expect, options, peak_bytes, producer, results, unique, write_spec
from processes import Process

STATISTICS = ["count", "min", "max", "mean", "stdev"]
PATIENCE = 900  # seconds for one run


@dataclass
class Run:
    seconds: float
    cpu: float
    megabytes: float


def fill(topic: str, records: int) -> None:
    """Writes lines of one series at 1 kHz."""
    rng, to = random.Random(1), producer({"linger.ms": 100, "queue.buffering.max.messages": 0})
    lines = [",".join(f"value{n}={rng.uniform(0, 100):.6f}" for n in range(10)) for _ in range(1000)]
    first = (int(time.time()) - records // 1000 - 60) * 1000
    for i in range(records):
        to.produce(topic, f"mount,site=a {lines[i % 1000]} {first + i}000000", partition=i % 4)
        if i % 100_000 == 0:
            to.flush()
    to.flush()


def measure(line: list[str], done: Callable[[], bool] | None = None) -> Run:
    """Runs a program to its end, or ends it when it is done."""
    began = time.monotonic()
    child = Process(line, WORK / "peer.log")
    peak = 0
    while so_far := peak_bytes(child.pid):
        peak = so_far
        if done and done():
            break
        expect(time.monotonic() < began + PATIENCE, f"waited {PATIENCE} s for {line[0]}: see {child.log}")
        time.sleep(0.05 if done else 0.005)
    seconds = time.monotonic() - began
    if done:
        os.kill(child.pid, signal.SIGTERM)  # child.stop() would reap the child, and lose its CPU time.
    _, status, used = os.wait4(child.pid, 0)
    expect(done() if done else status == 0, f"{line[0]} has not finished: see {child.log}")
    return Run(seconds, used.ru_utime + used.ru_stime, peak / 1e6)


def aggrun(topic: str, records: int) -> Run:
    name = unique(topic)
    window = {"size": "1s", "grace": "1s"}  # With a grace period, aggrun reads the backlog only once, as Telegraf does.
    pipeline = {"source": {"topics": topic, "format": "influx"}, "window": window, "operations": STATISTICS, "sink": {"topic": name, "format": "json"}}
    run = measure(command("run", write_spec(name, {name: pipeline}), "--start", "earliest", "--until-end", "--close-open"))
    expect(sum(r["count"] for r in results(name)) == records, "aggrun has not counted each record once")
    return run


def telegraf(topic: str, records: int) -> Run:
    name = unique(topic)
    config, out = WORK / f"{name}.conf", WORK / f"{name}.jsonl"
    out.touch()
    config.write_text(f"""
[agent]
flush_interval = "100ms"
omit_hostname = true
skip_processors_after_aggregators = true
[[inputs.kafka_consumer]]
brokers = ["{BROKERS}"]
topics = ["{topic}"]
consumer_group = "{name}"
offset = "oldest"
kafka_version = "3.0.0"
max_undelivered_messages = 100000
data_format = "influx"
influx_parser_type = "upstream"
[[aggregators.basicstats]]
period = "200ms"
grace = "100000h"
drop_original = true
stats = {json.dumps(STATISTICS)}
[[outputs.file]]
files = ["{out}"]
data_format = "json"
""")

    def counted() -> float:
        return sum(json.loads(line)["fields"]["value0_count"] for line in out.read_text().split("\n")[:-1])

    return measure([TELEGRAF, "--config", str(config)], lambda: counted() == records)


if __name__ == "__main__":
    size, source = options(records=500_000, runs=5), unique("peer")
    TELEGRAF = subprocess.check_output([ROOT / ".ci/harness/telegraf"], text=True).strip()
    with cleaning_up(source):
        create_topics([source], 4, FOR_EVER)
        fill(source, size.records)
        turns = [(aggrun(source, size.records), telegraf(source, size.records)) for _ in range(size.runs)]
    print("| Program | Million records per second | CPU seconds per million records | Peak MB |\n|---|---|---|---|")
    for program, runs in zip(("aggrun", "Telegraf"), zip(*turns)):
        seconds, cpu, megabytes = (statistics.median(getattr(r, name) for r in runs) for name in ("seconds", "cpu", "megabytes"))
        print(f"| {program} | {size.records / 1e6 / seconds:.2f} | {cpu * 1e6 / size.records:.1f} | {megabytes:.0f} |")
