"""Checks snapshots on a real Kafka. It has these parts:

month     a month over a source that keeps two days; workers are killed, and read records are deleted
lost      state that is gone gives a replay while the records are there, else a stop; its advice works
releases  workers of the program in $OLD and new ones take over from each other
restart   how soon results resume with many records in the open window; only if it is named
"""

import datetime
import json
import os
import random
import time
from collections.abc import Callable
from typing import Any

import harness
from confluent_kafka import OFFSET_END
from harness import AGGRUN, WORK, expect
from workers import delete_records, start_and_kill

OPTIONS = harness.options(["month", "lost", "releases"], kills=5, records=int(os.environ.get("RECORDS", 50_000_000)))
PRODUCER = harness.producer({"linger.ms": 50, "queue.buffering.max.messages": 1_000_000})
DAY = 86_400
MARCH = int(datetime.datetime(2024, 3, 1, tzinfo=datetime.UTC).timestamp())


class Pipeline:
    """A source of two partitions, a spec, and the workers that run it."""

    def __init__(self, name: str, settings: str, retention_days: int, selection: str = "") -> None:
        self.name = harness.unique(f"snapshots-{name}")
        self.state = f"aggrun-state.aggrun.{self.name}"
        self.spec = WORK / f"{name}.yaml"
        self.log = WORK / f"{name}.log"
        self.spec.write_text(
            f"pipelines:\n  {self.name}: {{source: {{topics: [{self.name}], format: json, time: {{field: at, unit: s}}{selection}}},\n"
            f"    sink: {{topic: {self.name}-out, format: json, config: {{retention.ms: '-1'}}}}, min_sample_size: 1, idle: 'off', {settings}}}\n"
        )
        harness.create_topics([self.name], 2, {"retention.ms": str(retention_days * DAY * 1000)})

    def __enter__(self) -> Pipeline:
        return self

    def __exit__(self, failed: object, *_: object) -> None:
        if failed and self.log.exists():
            print(self.log.read_text()[-3000:])
        harness.delete_topics({topic for topic in harness.topics() if self.name in topic})

    def put(self, records: list[dict[str, Any]]) -> None:
        for i, record in enumerate(records):
            PRODUCER.produce(self.name, json.dumps(record), partition=i % 2)
        PRODUCER.flush()

    def run(self, *flags: str, program: str = AGGRUN, code: int = 0) -> str:
        return harness.aggrun("run", self.spec, "--instance", "a", "--until-end", *flags, program=program, code=code, log=self.log).output

    def lose_state(self) -> None:
        delete_records(self.state, {0: OFFSET_END})

    def results(self) -> list[dict[str, Any]]:
        return harness.results(self.name + "-out")


def days(first: int, last: int) -> list[dict[str, Any]]:
    """Readings of 20 meters, every hour. They have a further field on the third day alone."""
    rng = random.Random(first)
    return [
        {"at": MARCH + hour * 3600, "meter": f"m{meter}", "kwh": rng.randrange(1000)} | ({"volt": 230} if hour // 24 == 2 else {})
        for hour in range(first * 24, last * 24)
        for meter in rng.sample(range(20), 20)
    ]


def expect_month(p: Pipeline, records: list[dict[str, Any]]) -> None:
    want: dict[str, tuple[int, int, int]] = {}
    for r in records:
        count, kwh, volt = want.get(r["meter"], (0, 0, 0))
        want[r["meter"]] = (count + 1, kwh + r["kwh"], volt + r.get("volt", 0))
    got = [(r["meter"], (r["count"], r["sum_kwh"], r["sum_volt"])) for r in p.results()]
    expect(sorted(got) == sorted(want.items()), f"{got}, want {want}")


MONTHLY = "group_by: meter, operations: [sum, median], window: "


def month() -> str:
    with Pipeline("month", MONTHLY + "1mo", 2) as p:
        records: list[dict[str, Any]] = []
        dice, cuts = random.Random(1), [0, *(4 + 27 * i // (OPTIONS.kills - 1) for i in range(OPTIONS.kills))]
        for first, last in zip(cuts, cuts[1:]):
            some = days(first, last)
            records += some
            p.put(some[: len(some) // 2])
            start_and_kill(p.spec, p.log, "--instance", "a", after="partitions assigned", seconds=dice.random() * 3)
            p.put(some[len(some) // 2 :])
            p.run()
            delete_records(p.name)
        p.put(days(31, 32))
        expect("restored open windows from snapshots" in p.run(), "no restore")
        expect_month(p, records)
        return f"{len(records)} records, {OPTIONS.kills} kills, all records deleted as often: the sums of 20 meters are exact"


def lost() -> str:
    with Pipeline("lost", MONTHLY + "1mo", 2) as p:
        p.put(days(0, 5))
        p.run()
        p.lose_state()
        expect("records of the open windows are read again" in p.run(), "no replay")
        delete_records(p.name)
        p.run()
        text = p.spec.read_text()
        p.spec.write_text(text.replace("1mo", "2mo"))
        expect("differs in window" in p.run(code=1), "a changed spec is not refused")
        p.spec.write_text(text)
        p.lose_state()
        expect("their snapshot is no longer in the state topic" in p.run(code=1), "no stop")
        p.put(days(5, 6))
        p.run("--accept-offsets", "--close-open")
        expect(p.results() == [], "a part of the month is written")
        return "replay while the records are there, then a stop; --accept-offsets skips the month"


def releases() -> str:
    take_turns(lists_fields=False)
    take_turns(lists_fields=True)
    return "old, new, new, old, new, new, old in one window: the sums are exact"


def take_turns(lists_fields: bool) -> None:
    """Unless the spec lists its fields, 0.9.0 leaves out numeric strings, so this release reads its records again."""
    selection = ", fields: [kwh, volt]" if lists_fields else ""
    old = os.environ["OLD"]
    with Pipeline("releases", "group_by: meter, operations: [sum], max_replay: 20000, window: 8760h", 3650, selection) as p:
        records = []
        for turn, program in enumerate([old, AGGRUN, AGGRUN, old, AGGRUN, AGGRUN, old]):
            some = days(0, 25) if turn == 0 else days(24 + turn, 25 + turn)
            records += some
            p.put(some)
            log = p.run(*(["--close-open"] if turn == 6 else []), program=program)
            is_upgrade = turn == 1  # The older release reads too few records in turn 3 to replace the snapshot.
            restores = turn > 0 and (lists_fields or not is_upgrade)
            expect(("restored open windows" in log) == restores, f"restore in turn {turn}")
        expect_month(p, records)


def restart() -> str:
    n = OPTIONS.records
    with Pipeline("restart", "group_by: meter, operations: [sum, min, max], window: 24h", 30) as p:
        values = [json.dumps({"at": MARCH + i, "meter": f"m{i}", "kwh": i}).encode() for i in range(1000)]
        for i in range(n // 1000):
            for value in values:
                PRODUCER.produce(p.name, value, partition=i % 2)
            if i % 500 == 0:
                PRODUCER.flush()
        PRODUCER.flush()
        p.run()
        costs = []
        for prepare in lambda: None, p.lose_state:
            prepare()
            p.put([{"at": MARCH, "meter": "m0", "kwh": 1}] * 2)
            began, before = time.monotonic(), os.times()
            p.run()
            costs.append((time.monotonic() - began, sum(os.times()[2:4]) - sum(before[2:4])))
        p.run("--close-open")
        expect(sum(r["count"] for r in p.results()) == n + 4, "the count of the window")
        (soon, cheap), (late, costly) = costs
        expect(late >= 10 * soon, f"{soon:.1f} s with snapshots, {late:.1f} s by replay")
        return f"{n} records: from the start to a commit {soon:.1f} s ({cheap:.1f} s of CPU) with snapshots, {late:.1f} s ({costly:.1f} s) by replay"


CHECKS: dict[str, Callable[[], str]] = {"month": month, "lost": lost, "releases": releases, "restart": restart}

for check in OPTIONS.parts:
    print(f"{check}: {CHECKS[check]()}", flush=True)
