"""source.unique on a real Kafka: 5 % of the records are sent again.

sums    workers are killed while records come. Hours and the month equal the sums of the distinct records, and so
        does a backfill that begins between records and their repeats.
memory  a month remembers no more than an hour.
"""

import collections
import datetime
import json
import random
import re
import time
from collections.abc import Iterator
from pathlib import Path

import harness
from harness import WORK, Object, expect
from workers import commits
from processes import TIMEOUT, Process

OPTIONS = harness.options(("sums", "memory"), records=1_000_000, kills=20)
PARTITIONS, DEVICES, HOURS = 4, 100, 30
START = int(datetime.datetime(2024, 3, 10, tzinfo=datetime.UTC).timestamp()) * 1000
MONTH = datetime.datetime(2024, 3, 16, 12, tzinfo=datetime.UTC).timestamp()  # the middle of March


def readings() -> list[Object]:
    """Returns the records in the order in which they are sent. A repeat comes up to 9 minutes after its record."""
    dice, sent = random.Random(1), []
    for n in range(OPTIONS.records * 100 // 105):
        at = START + n * HOURS * 3_600_000 * 105 // (100 * OPTIONS.records)
        record = {"device": f"d{n % DEVICES}", "seq": n // DEVICES, "at": at, "v": dice.randrange(1000)}
        sent.append((at, record))
        if dice.random() < 0.05:
            sent.append((at + dice.randrange(540_000), record))
    return [record for _, record in sorted(sent, key=lambda pair: pair[0])]


def send(topic: str, records: list[Object]) -> None:
    producer = harness.producer({"queue.buffering.max.messages": len(records) + 1, "linger.ms": 50})
    for r in records:
        producer.produce(topic, json.dumps(r), r["device"], partition=int(r["device"][1:]) % PARTITIONS, timestamp=r["at"])
    expect(producer.flush(harness.PATIENCE) == 0, "records were not sent")


def spec(name: str, topic: str, window: str, **more: object) -> Path:
    source = {"topics": topic, "format": "json", "time": {"field": "at", "unit": "ms"}, "unique": ["device", "seq"]}
    sink = {"topic": name + "-{size}", "config": harness.FOR_EVER}
    fixed = {"source": source, "window": {"size": window, "grace": "10m"}, "group_by": "device", "idle": "off", "sink": sink}
    return harness.write_spec(name, {name: fixed | {"aggregates": {"total": "sum(v)"}} | more})


def wanted(records: list[Object], hourly: bool) -> dict[str, Object]:
    sums: dict[str, Object] = collections.defaultdict(lambda: {"count": 0, "total": 0})
    for r in {(r["device"], r["seq"]): r for r in records}.values():
        of = sums[f"{r['device']} {r['at'] // 3_600_000 * 3600 + 1800 if hourly else MONTH:.0f}"]
        of["count"], of["total"] = of["count"] + 1, of["total"] + r["v"]
    return dict(sums)


def written(sink: str) -> dict[str, Object]:
    results = harness.results(sink)
    found = {f"{r['device']} {r['time']:.0f}": {"count": r["count"], "total": r["total"]} for r in results}
    expect(len(found) == len(results), f"{sink} has a window twice")
    return found


def committed(name: str) -> int:
    return sum(p.offset for p in commits(name))


def parts(records: list[Object], n: int) -> Iterator[tuple[int, list[Object]]]:
    for i in range(n):
        yield i * len(records) // n, records[i * len(records) // n:(i + 1) * len(records) // n]


def await_commit(worker: Process, topic: str, before: int) -> None:
    harness.until("a commit", lambda: worker.poll() is not None or committed(topic) > before)


def sums(topic: str, records: list[Object]) -> None:
    # max_replay makes the month take snapshots, while hours are read again. With few kills, a worker could be
    # killed before its first snapshot, and after more records than that.
    limit = len(records) // 4 if OPTIONS.kills >= 20 else len(records)
    path, log, dice = spec(topic, topic, "1h", rollups=["1mo"], max_replay=limit), WORK / "unique.log", random.Random(2)
    for before, part in parts(records, OPTIONS.kills):
        send(topic, part[:len(part) // 2])
        with harness.start(path, log, "--instance", "one") as worker:
            await_commit(worker, topic, before)
            worker.expect_running()
            send(topic, part[len(part) // 2:])
            time.sleep(dice.random() / 2)
    harness.run_to_end(path, "--instance", "one")
    hours = wanted(records, True)
    harness.compare(f"hours after {OPTIONS.kills} kills", written(topic + "-1h"), hours)
    harness.compare("the month", written(topic + "-1mo"), wanted(records, False))

    again = topic + "-again"
    flags = "--from", "2024-03-10T03:00:00Z", "--to", "2024-03-10T09:00:00Z", "--sink", again
    harness.aggrun("backfill", spec(topic, topic, "1h"), *flags)
    harness.compare("a backfill", written(again), {key: v for key, v in hours.items() if 3 <= (int(key.split()[1]) - START // 1000) // 3600 < 9})


def peak_memory(worker: Process) -> int:
    """Waits for a worker, and returns MB."""
    peak = 0
    deadline = time.monotonic() + TIMEOUT
    while worker.poll() is None:
        expect(time.monotonic() < deadline, f"waited {TIMEOUT} s for the worker of {worker.log}")
        peak = max(peak, harness.peak_bytes(worker.pid) >> 20)
        time.sleep(0.02)
    return peak


def memory(topic: str, records: list[Object]) -> None:
    peaks, repeats = {}, len(records) - len({(r["device"], r["seq"]) for r in records})
    remembered = len(records) // (6 * HOURS)  # in 10 minutes
    for window in ("1h", "1mo"):
        name = f"{topic}-alone-{window}"
        log = WORK / f"{name}.log"
        worker = harness.start(spec(name, topic, window, max_samples=3 * (remembered + 150 * PARTITIONS)), log, "--until-end", "--close-open")
        peaks[window] = peak_memory(worker)
        expect(worker.returncode == 0 and re.search(rf" {repeats}\s*$", log.read_text()), f"want {repeats} duplicates: {log.read_text()[-3000:]}")
    expect(0 < peaks["1mo"] <= 1.25 * peaks["1h"], f"peak memory in MB: {peaks}")
    print(f"ok  {repeats} duplicates, with max_samples for {remembered} identities; peak memory in MB: {peaks}")


def main() -> None:
    topic, records = harness.unique("unique"), readings()
    with harness.cleaning_up(topic):
        harness.create_topics([topic], PARTITIONS, harness.FOR_EVER)
        if "sums" in OPTIONS.parts:
            sums(topic, records)
        else:
            send(topic, records)
        if "memory" in OPTIONS.parts:
            memory(topic, records)


main()
