"""Measures the export on a real Kafka and a durable PostgreSQL. It needs Linux. The parts are:

load     a backlog of results against plain batched upserts from memory, and the worker's memory for a tenth of it
release  the same backlog against the last release, in $OLD, in alternating order
latency  the time from a result being readable in Kafka to its row being committed, with and without updates
alerts   the time from the record that makes a result qualify to its partial result, in Kafka and in the table

$UPSERTS is the program in internal/tools/upserts. All times in the database are those of its own commit log.
"""

import json
import os
import re
import statistics
import subprocess
import threading
import time
from pathlib import Path
from typing import NamedTuple

import alerts
import harness
import postgres
import table
import workers
from harness import AGGRUN, expect
from job import PRODUCER, Job, day, new_job, produce

OPTIONS = harness.options(["load", "release", "latency", "alerts"], results=1_000_000, rounds=3, seconds=30)
CUSTOMERS = 10_000
COMMITTED = "extract(epoch FROM pg_xact_commit_timestamp(xmin))"


class Load(NamedTuple):
    rate: float  # This is in rows per second, between the first commit and the last.
    seconds: float  # This is the time from the start of the worker to the last commit.
    megabytes: float  # This is the worker's peak of resident memory.


def value(n: int, customer: int) -> int:
    return (n * 31 + customer) % 1000


def write_backlog(job: Job, results: int) -> int:
    """Fills the sink while the pipeline has no export, and returns the sum of all totals."""
    job.pipeline["aggregates"] = {"total": "sum(v)", "mean": "mean(v / 7)", "largest": "max(v)"}
    del job.pipeline["export"]
    days = results // CUSTOMERS
    for n in range(days):
        for customer in range(CUSTOMERS):
            produce(job.name, b'{"at":%d,"customer":"customer-%d","v":%d}' % (day(n - days) + 60, customer, value(n, customer)), day(n - days) + 60)
    job.send([{"at": day(0) + 60, "customer": "next", "v": 0}])
    job.run()
    job.pipeline["export"] = "usage"
    return sum(value(n, customer) for n in range(days) for customer in range(CUSTOMERS))


def commit_rate(job: Job) -> tuple[float, float]:
    """Returns the rows per second after the table's first commit, and the time of its last commit."""
    commits = job.database.select(f"SELECT {COMMITTED} AS at, count(*) FROM usage GROUP BY 1 ORDER BY 1")
    expect(len(commits) > 1, "the whole backlog was written in one transaction")
    return sum(commit["count"] for commit in commits[1:]) / (commits[-1]["at"] - commits[0]["at"]), commits[-1]["at"]


def export(job: Job, results: int, total: int, program: str = AGGRUN) -> Load:
    job.database.sql("DROP TABLE IF EXISTS usage, aggrun_offsets; CHECKPOINT")
    began = time.time()
    worker = job.start(program=program)
    # Counting rows would compete with the export, so the wait begins with the rows of the last day, which the key finds.
    last_day = f"SELECT count(*) FROM usage WHERE window_end = '{table.stamp(day(0))}'"
    job.until("the table", lambda: job.database.has("usage"))
    expect(table.has_start_index(job.database), "the table was created without an index on window_start")
    job.until("the last day", lambda: int(job.database.sql(last_day)) == CUSTOMERS)
    job.until("all rows", lambda: job.database.sql("SELECT count(*), sum(total) FROM usage") == f"{results}|{total}")
    peak = re.findall(r"VmHWM:\s*(\d+)", Path(f"/proc/{worker.process.pid}/status").read_text())[0]
    job.stop()
    rate, ended = commit_rate(job)
    return Load(rate, ended - began, int(peak) / 1024)


def upsert(job: Job, results: int, total: int) -> float:
    """The baseline empties the table that the export has created, so both maintain the same indexes."""
    subprocess.run([os.environ["UPSERTS"]], env=job.environment(), check=True)
    expect(table.has_start_index(job.database), "the baseline has written to a table without the index on window_start")
    expect(job.database.sql("SELECT count(*), sum(total) FROM usage") == f"{results}|{total}", "the baseline has not written the same rows")
    return commit_rate(job)[0]


def load(server: postgres.Server) -> list[bool]:
    tenth = OPTIONS.results // 10
    with new_job(server, "tenth", history=False) as job:
        total = write_backlog(job, tenth)
        small = max(export(job, tenth, total).megabytes for _ in range(OPTIONS.rounds))
    ratios = []
    large = 0.0
    with new_job(server, "load", history=False) as job:
        total = write_backlog(job, OPTIONS.results)
        job.database.sql("GRANT pg_checkpoint TO app")
        for _ in range(OPTIONS.rounds):
            exported = export(job, OPTIONS.results, total)
            plain = upsert(job, OPTIONS.results, total)
            ratios.append(exported.rate / plain)
            large = max(large, exported.megabytes)
            print(f"    export {exported.rate:,.0f} rows/s ({exported.seconds:.1f} s with its start), plain upserts {plain:,.0f} rows/s: {ratios[-1]:.0%}")
    ratio = statistics.median(ratios)
    return [
        verdict(ratio >= 0.7, f"the export loads {OPTIONS.results:,} results at {ratio:.0%} of the speed of plain upserts (at least 70%)"),
        verdict(large <= 1.25 * small, f"the worker needs {small:.0f} MB for {tenth:,} results, and {large:.0f} MB for ten times as many (at most 25% more)"),
    ]


def release(server: postgres.Server) -> list[bool]:
    """Each program creates its own table. The second verdict leaves out the start, which could hide slower writes."""
    old: list[Load] = []
    new: list[Load] = []
    turns = [(os.environ["OLD"], old), (AGGRUN, new)]
    with new_job(server, "release", history=False) as job:
        total = write_backlog(job, OPTIONS.results)
        for _ in range(OPTIONS.rounds):
            for program, loads in turns:
                loads.append(export(job, OPTIONS.results, total, program))
            turns.reverse()
            print(f"    {new[-1].seconds:.1f} s and {new[-1].rate:,.0f} rows/s, the release {old[-1].seconds:.1f} s and {old[-1].rate:,.0f} rows/s")
    whole = statistics.median(run.seconds for run in new) / statistics.median(run.seconds for run in old)
    writing = statistics.median(run.rate for run in old) / statistics.median(run.rate for run in new)
    return [
        verdict(whole <= 1.25, f"loading {OPTIONS.results:,} results takes {whole:.2f} times as long as with the release (at most 1.25)"),
        verdict(writing <= 1.25, f"from the first commit to the last, it takes {writing:.2f} times as long (at most 1.25)"),
    ]


def send_live(job: Job, stopped: threading.Event) -> None:
    while not stopped.wait(0.1):
        now = time.time()
        for customer in range(100):
            produce(job.name, json.dumps({"at": now, "customer": f"c{customer}", "v": 1}).encode(), now)
        PRODUCER.flush()


def delays(job: Job, topic: str) -> list[float]:
    """Returns the delay of each final result that appears in a topic, once the export is under way."""
    stopped = threading.Event()
    sender = threading.Thread(target=send_live, args=(job, stopped))
    sender.start()
    readable: dict[tuple[str, str], float] = {}
    try:
        job.start()
        job.until("the first rows", lambda: job.database.rows("usage"))
        reader = workers.watch([topic])
        deadline = time.monotonic() + OPTIONS.seconds
        while time.monotonic() < deadline:
            message = reader.poll(0.1)
            result = json.loads(message.value() or b"") if message else {}
            if result and result.get("window_status", "final") == "final":
                readable[table.stamp(result["time"] + result["window_size"] / 2), result["customer"]] = time.time()
        reader.close()
    finally:
        stopped.set()
        sender.join()
    expect(readable, f"no result has appeared in {topic}")
    committed: dict[tuple[str, str], float] = {}

    def all_committed() -> bool:
        rows = job.database.select(f"SELECT window_end, customer, {COMMITTED} AS at FROM usage WHERE window_status = 'final'")
        committed.update({(r["window_end"], r["customer"]): r["at"] for r in rows})
        return readable.keys() <= committed.keys()

    job.until("the last rows", all_committed)
    return [committed[key] - at for key, at in readable.items()]


def latency(server: postgres.Server) -> list[bool]:
    verdicts = []
    for suffix, settings in [("", {}), ("-updates", {"updates": "500ms"})]:
        with new_job(server, "latency", history=False) as job:
            job.pipeline |= {"window": "1s"} | settings
            found = delays(job, f"{job.name}-1s{suffix}")
        figures = f"median {statistics.median(found):.3f} s, maximum {max(found):.3f} s (at most 2 s)"
        verdicts.append(verdict(max(found) <= 2, f"{len(found)} live results {'with' if settings else 'without'} updates reach the table: {figures}"))
    return verdicts


def early_alerts(server: postgres.Server) -> list[bool]:
    verdicts = []
    for every in [1, 5]:
        with new_job(server, "alerts") as job:
            in_topic, in_table = alerts.delays(job, every, count=8)
        for place, found in [("updates topic", in_topic), ("table", in_table)]:
            figures = f"median {statistics.median(found):.2f} s, maximum {max(found):.2f} s (at most {every + 3} s)"
            verdicts.append(verdict(max(found) <= every + 3, f"with every: {every}s, {len(found)} early alerts reach the {place}: {figures}"))
    return verdicts


def verdict(holds: bool, what: str) -> bool:
    print(f"{'ok ' if holds else 'FAIL'} {what}")
    return holds


def main() -> None:
    parts = {"load": load, "release": release, "latency": latency, "alerts": early_alerts}
    with postgres.server(durable=True) as server:
        verdicts = [holds for part in OPTIONS.parts for holds in parts[part](server)]
    expect(all(verdicts), "the export has missed a target")


if __name__ == "__main__":
    main()
