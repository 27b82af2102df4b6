"""Compares the sessions of many keys on a real Kafka with Python's.

Two workers read 20 minutes of history and then some seconds of live records, and are killed again and again. A tenth of
the keys is spread over all partitions, some keys never pause, and some records are late. Then the topic falls silent,
and the last sessions have to come. A second group continues after a sink, and a backfill adds the late records.
"""

import json
import math
import random
import statistics
import sys
import time
from collections import defaultdict
from pathlib import Path
from typing import NamedTuple

import harness
from confluent_kafka import Producer
from processes import Process

OPTIONS = harness.options(keys=10_000, kills=12, live=60)
NAME = harness.unique("sessions")
KEYS, PARTITIONS, KILLS = OPTIONS.keys, 6, OPTIONS.kills
GAP, MAX, GRACE, HISTORY, LIVE = 10_000, 120_000, 2_000, 1_200_000, OPTIONS.live * 1000  # ms
dice = random.Random(1)


class Record(NamedTuple):
    sent: int
    time: int
    partition: int
    key: str
    value: float


Sessions = dict[tuple[str, int, int], list[float]]  # the values, by key, start and end


def draw(start: int) -> list[Record]:
    """Returns all records, in the order in which they are sent."""
    records = []
    for k in range(KEYS):
        at = start + dice.randrange(HISTORY // 2)
        while at < start + HISTORY + LIVE:
            delay = 3 * GRACE if dice.random() < 0.002 else dice.randrange(GRACE)
            partition = dice.randrange(PARTITIONS) if k % 10 == 0 else k % PARTITIONS
            records.append(Record(at + delay, at, partition, f"vehicle-{k}", dice.gauss(50, 20)))
            goes_on = k < 100 or dice.random() < 0.9
            at += dice.randrange(1, GAP) if goes_on else dice.choice([GAP, GAP + dice.randrange(HISTORY)])
    return sorted(records)


def in_time(records: list[Record]) -> list[Record]:
    newest, kept = [0] * PARTITIONS, []
    for r in records:
        if r.time >= newest[r.partition] - GRACE:
            kept.append(r)
        newest[r.partition] = max(newest[r.partition], r.time)
    return kept


def sessions(records: list[Record]) -> Sessions:
    runs: dict[str, list[list[Record]]] = defaultdict(list)
    began: dict[str, int] = {}
    for r in sorted(records, key=lambda r: r.time):
        mine = runs[r.key]
        last = mine[-1][-1].time if mine else -GAP
        if r.time - last >= GAP:
            began[r.key] = r.time
            mine.append([])
        elif r.time // MAX > last // MAX and began[r.key] < last // MAX * MAX + GAP:
            mine.append([])
        mine[-1].append(r)
    return {(key, run[0].time, run[-1].time): [r.value for r in run] for key, mine in runs.items() for run in mine}


def send(producer: Producer, records: list[Record]) -> None:
    for i, r in enumerate(records):
        producer.produce(NAME, json.dumps({"vehicle": r.key, "speed": r.value}), partition=r.partition, timestamp=r.time)
        if i % 50_000 == 0:
            producer.flush()
    producer.flush()


def spec(sink: str) -> Path:
    return harness.write_spec(sink, {f"{NAME}-{sink}": {
        "source": {"topics": NAME, "format": "json"}, "group_by": "vehicle", "operations": ["mean", "min", "max"],
        "window": {"session": f"{GAP}ms", "max": f"{MAX}ms", "grace": f"{GRACE}ms"}, "idle": "10s", "sink": f"{NAME}-{sink}",
    }})


def read(sink: str) -> list[dict]:
    return harness.results(f"{NAME}-{sink}")


def compare(what: str, got: list[dict], want: Sessions) -> bool:
    left, wrong = dict(want), []
    for r in got:
        values = left.pop((r["vehicle"], round(r["window_start"] * 1000), round(r["window_end"] * 1000)), None)
        if not values or (r["count"], r["min_speed"], r["max_speed"]) != (len(values), min(values), max(values)) \
                or not math.isclose(r["mean_speed"], statistics.fmean(values), rel_tol=1e-12, abs_tol=1e-12):
            wrong.append(r)
    print(f"{what}: {len(got)} results, {len(wrong)} wrong or repeated, {len(left)} missing", *wrong[:3], *list(left)[:3], flush=True)
    return not wrong and not left and bool(got)


def now() -> int:
    return int(time.time() * 1000)


def live(producer: Producer, records: list[Record], want: Sessions) -> bool:
    """Sends the records at their time, while workers are killed."""
    def start(i: int) -> Process:
        return harness.start(spec("live"), harness.WORK / f"w{i}.log", "--instance", f"w{i}", "--log-level", "error")

    workers, kills, next_kill = [start(0), start(1)], 0, now() + 1500
    try:
        while records or kills < KILLS:
            n = next((i for i, r in enumerate(records) if r.sent > now()), len(records))
            send(producer, records[:n])
            records = records[n:]
            if kills < KILLS and now() >= next_kill:
                for i in dice.choice([[0], [1], [0, 1]]):
                    workers[i].kill()
                    workers[i] = start(i)
                kills, next_kill = kills + 1, now() + dice.randrange(1500, 8000)
            time.sleep(0.1)
        silent = now()
        while len(read("live")) < len(want) and now() < silent + 120_000:
            time.sleep(3)
        print(f"{kills} kills; the sink was complete when it was read {(now() - silent) / 1000:.0f} s after the last record", flush=True)
    finally:
        for w in workers:
            w.stop()
    return compare("live", read("live"), want)


def run(verb: str, sink: str, *flags: str) -> None:
    harness.aggrun(verb, spec(sink), *flags, "--log-level", "error", log=harness.WORK / f"{sink}.log")


def check() -> bool:
    producer = harness.producer()
    start = now() + 10_000 - HISTORY
    records = draw(start)
    counted = in_time(records)
    want = sessions(counted)
    print(f"{len(records)} records, {len(records) - len(counted)} of them late, in {len(want)} sessions", flush=True)
    early, history = (sum(r.sent < start + t for r in records) for t in (HISTORY * 2 // 3, HISTORY - 10_000))
    send(producer, records[:early])
    run("run", "resumed", "--until-end")
    send(producer, records[early:history])
    ok = live(producer, records[history:], want)

    run("run", "resumed", "--until-end", "--close-open", "--group", NAME, "--resume-from-sink")
    ok &= compare("resumed from the sink", read("resumed"), want)

    since, until = start + HISTORY // 2, start + HISTORY * 3 // 4
    times = [time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(t // 1000)) for t in (since, until)]
    run("backfill", "live", "--from", times[0], "--to", times[1], "--sink", f"{NAME}-again")
    overlapping = {at: values for at, values in sessions(records).items() if at[2] >= since // 1000 * 1000 and at[1] < until // 1000 * 1000}
    return compare("backfill, with the late records", read("again"), overlapping) and ok


def main() -> int:
    with harness.cleaning_up(NAME):
        harness.create_topics([NAME], PARTITIONS)
        return 0 if check() else 1


if __name__ == "__main__":
    sys.exit(main())
