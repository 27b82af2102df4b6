"""The program in $OLD begins a month of counters, this one takes over in the middle of a glitch, and $OLD takes them back.

The pipeline `kept` never changes, and its source keeps only a few days, so its months live in snapshots. The pipeline
`wrapped` gains `wrapping` at the upgrade, and loses it on the way back. In between, a meter is replaced. max_rate refuses
that leap, which this program stores, and $OLD has to read.
"""

import json
import os
from collections import Counter, defaultdict
from datetime import UTC, datetime, timedelta

import harness
from harness import AGGRUN, Object
from workers import delete_records

HOUR = timedelta(hours=1)


def day(month: int, number: int) -> datetime:
    return datetime(2024, month, number, tzinfo=UTC)


START, UPGRADE, ROLLBACK, END = day(2, 27), day(3, 11), day(4, 5), day(4, 10)
GLITCHES = (day(3, 1) - HOUR, UPGRADE - HOUR)  # They are the last readings of the month and of the day that $OLD has closed.
REPLACED = day(3, 20)
# The aggregates of each pipeline, as $OLD has them. Each of them gives the true growth.
AGGREGATES = {
    "kept": {"plain": "increase(total)", "bounded": "increase(replaced, 1)"},
    "wrapped": {"plain": "increase(register)", "bounded": "increase(register, 1)"},
}
WRAPPING = {"plain": "increase(wrapping(register, 65536))", "bounded": "increase(wrapping(register, 65536), 1)"}
STORED_LEAP = b"\x0b\xffl"  # This is how shiftsExtension begins, for one column.


def invent() -> tuple[list[Object], dict[datetime, int]]:
    """Returns a record for each hour, and the growth that each one shows. The register wraps only in the middle of March."""
    records, growth, total, last_seen = [], {}, 20_000, 20_000
    for hours in range((END - START) // HOUR):
        at = START + hours * HOUR
        if at not in (START, REPLACED):
            total += 3000 if day(3, 12) <= at < day(3, 30) else 30
        readings = {"total": total, "register": total % 65536, "replaced": total + (10**7 if at >= REPLACED else 0)}
        if at in GLITCHES:
            readings = dict.fromkeys(readings, 0)
        else:
            growth[at] = total - last_seen
            last_seen = total
        records.append({"at": at.timestamp(), **readings})
    return records, growth


def run(name: str, program: str, records: list[Object], *flags: str) -> None:
    producer, pipelines = harness.producer(), {}
    for pipeline, aggregates in AGGREGATES.items():
        topic = f"{name}-{pipeline}"
        for r in records:
            producer.produce(topic, json.dumps(r))
        pipelines[pipeline] = {
            "source": {"topics": topic, "format": "json", "time": {"field": "at", "unit": "s"}},
            "window": "1d", "rollups": ["1mo"], "idle": "off",
            "aggregates": WRAPPING if pipeline == "wrapped" and program == AGGRUN else aggregates,
            "sink": {"topic": topic + "-{size}", "config": harness.FOR_EVER},
        }
    producer.flush()
    spec = harness.write_spec("upgrade", pipelines)
    harness.aggrun("run", spec, "--group", name, "--instance", "a", "--until-end", *flags, program=program, log=harness.WORK / "upgrade.log")


def judge(name: str, growth: dict[datetime, int]) -> None:
    for size, label in (("1d", "%m-%d"), ("1mo", "%m")):
        want: dict[str, Counter[str]] = defaultdict(Counter)
        for at, grown in growth.items():
            want[at.strftime(label)].update(plain=grown, bounded=grown)
        for pipeline, aggregates in AGGREGATES.items():
            results = harness.results(f"{name}-{pipeline}-{size}")
            got = {datetime.fromtimestamp(r["time"], UTC).strftime(label): {a: r[a] for a in aggregates} for r in results}
            harness.expect(len(got) == len(results), f"{pipeline}: a result of {size} is there twice")
            harness.compare(f"upgrade and rollback of {pipeline}, windows of {size}", got, {key: dict(sums) for key, sums in want.items()})


def check(name: str) -> None:
    records, growth = invent()
    # Each program also reads the first record of the next day, which closes the day before.
    upgrade, rollback = ((at - START) // HOUR + 1 for at in (UPGRADE, ROLLBACK))
    harness.create_topics([f"{name}-kept"], 1, {"retention.ms": str(2 * 86_400_000)})
    harness.create_topics([f"{name}-wrapped"], 1, harness.FOR_EVER)
    run(name, os.environ["OLD"], records[:upgrade])
    delete_records(f"{name}-kept", {0: upgrade - 48})  # This source keeps two days of hourly records.
    run(name, AGGRUN, records[upgrade:rollback])
    delete_records(f"{name}-kept", {0: rollback - 48})
    stored = harness.messages(f"aggrun-state.{name}.kept")
    harness.expect(any(STORED_LEAP in (m.value() or b"") for m in stored), "the state topic has no refused leap")
    run(name, os.environ["OLD"], records[rollback:], "--close-open")
    judge(name, growth)
