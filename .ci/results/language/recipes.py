"""Compares the examples that come with SQL with DuckDB.

Each sink of such an example has a file SINK.sql, in which the topics are tables and "ts" is the Kafka timestamp. The
queries have to give the example's expected.jsonl, and also what a worker on a real Kafka writes for random records on
several partitions. The records have gaps and nulls, and often fall exactly on the limits that the recipes are about.

Usage: recipes.py [--seed N] [EXAMPLE...]
"""

import json
import random
import re
import zlib
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import NamedTuple

import comparison
import duckdb
import harness
import yaml
from harness import Object, expect

EXAMPLES = harness.ROOT / "examples"
MINUTE = 60_000
HOUR = 60 * MINUTE
DAY = 24 * HOUR
JANUARY = 1_767_225_600_000  # 2026-01-01T00:00:00Z
PARTITIONS = 3
TOLERANCE = 1e-12  # Sums of fractions depend on their order in DuckDB.


class Record(NamedTuple):
    topic: str
    key: str
    ts: int
    value: Object


def times(dice: random.Random, duration: int, pauses: list[int]) -> Iterator[int]:
    at = JANUARY + dice.choice(pauses)
    while at < JANUARY + duration:
        yield at
        at += dice.choice(pauses)


def or_null(dice: random.Random, value: float) -> float | None:
    return None if dice.random() < 0.1 else value


def sales(dice: random.Random) -> Iterator[Record]:
    for shop in ("harbour", "station", "market"):
        for at in times(dice, 30 * DAY, [20 * MINUTE] * 100 + [HOUR] * 20 + [7 * HOUR, 50 * HOUR]):
            yield Record("sales", shop, at, {"shop": shop, "amount": or_null(dice, dice.randrange(-500, 9000) / 100)})


def cpu(dice: random.Random) -> Iterator[Record]:
    for host in "abcde":
        for at in times(dice, DAY, [20_000] * 60 + [MINUTE] * 20 + [2 * MINUTE, 29 * MINUTE, 30 * MINUTE, 31 * MINUTE]):
            yield Record("cpu", host, at, {"host": host, "busy": or_null(dice, dice.choice([40, 80, 80, 85, 90, 100, 100]))})


def tanks(dice: random.Random) -> Iterator[Record]:
    for tank in ("north", "south", "west"):
        for at in times(dice, 30 * DAY, [10 * MINUTE, 50 * MINUTE, HOUR, 5 * HOUR] * 5 + [DAY, 30 * HOUR]):
            yield Record("tanks", tank, at, {"tank": tank, "level": or_null(dice, dice.randrange(1000) / 10)})


def orders(dice: random.Random) -> Iterator[Record]:
    for number, at in enumerate(times(dice, 2 * DAY, [1000, MINUTE, 5 * MINUTE])):
        order = f"order-{number}"
        yield Record("orders", order, at, {"order_id": order, "amount": or_null(dice, dice.randrange(1, 200))})
        delay = dice.choice([None, -2000, 0, MINUTE, 15 * MINUTE - 1, 15 * MINUTE, HOUR])
        if delay is not None:
            yield Record("payments", order, at + delay, {"order_id": order})


def flows(dice: random.Random) -> Iterator[Record]:
    for customer in ("acme", "globex"):
        for at in times(dice, 34 * DAY, [MINUTE, 5 * MINUTE, 11 * MINUTE] * 100 + [DAY]):
            yield Record("flows", customer, at, {"customer": customer, "bytes": or_null(dice, dice.randrange(10**10))})


def buckets(dice: random.Random) -> Iterator[Record]:
    for customer in ("acme", "globex"):
        for bucket in ("photos", "logs", "backups"):
            for at in times(dice, 300 * DAY, [HOUR, DAY, 9 * DAY, 31 * DAY, 100 * DAY]):
                yield Record("buckets", customer, at, {"customer": customer, "bucket": bucket, "gb": or_null(dice, dice.randrange(5000) / 10)})


RECORDS: dict[str, Callable[[random.Random], Iterator[Record]]] = {
    "alarms": cpu, "all-time": sales, "burstable": flows, "changes": sales, "moving-average": sales,
    "previous-value": tanks, "storage": buckets, "unpaid-orders": orders,
}


def lines(path: Path) -> list[Object]:
    return [json.loads(line) for line in path.read_text().splitlines()]


def groups_by_sink(folder: Path) -> dict[str, list[str]]:
    """Returns the sinks in the order of the spec, in which a first stage comes before its second stages."""
    groups = {}
    for pipeline in yaml.safe_load((folder / "pipeline.yaml").read_text())["pipelines"].values():
        sink = pipeline["sink"]
        groups[sink if isinstance(sink, str) else sink["topic"]] = [pipeline["group_by"]]
    return groups


def compare(what: str, folder: Path, records: list[Record], results: Callable[[str], list[Object]]) -> None:
    db = duckdb.connect()
    for topic in {r.topic for r in records}:
        comparison.load(db, topic, [r.value | {"ts": r.ts} for r in records if r.topic == topic])
    for sink, groups in groups_by_sink(folder).items():
        db.execute(f'CREATE TABLE "{sink}" AS {(folder / f"{sink}.sql").read_text()}')
        comparison.compare(f"{folder.name}, {what}, {sink}", results(sink), comparison.rows_of(db, sink), groups, TOLERANCE)


def check_expected(folder: Path) -> None:
    records = [Record(r["topic"], "", r["timestamp"], r["value"]) for r in lines(folder / "input.jsonl")]
    expected = lines(folder / "expected.jsonl")
    compare("expected.jsonl", folder, records, lambda sink: [r["value"] for r in expected if r["topic"] == sink])


def check_random(folder: Path, seed: int) -> None:
    records = sorted(RECORDS[folder.name](random.Random(seed)), key=lambda r: r.ts)
    topics = {r.topic for r in records} | groups_by_sink(folder).keys()
    name = harness.unique(folder.name)
    # Other checks use the same Kafka, so every topic of the spec gets a prefix.
    spec = harness.WORK / f"{name}.yaml"
    any_topic = rf"(?<![\w-])({'|'.join(topics)})(?![\w:-])"
    spec.write_text(re.sub(any_topic, rf"{name}-\1", (folder / "pipeline.yaml").read_text()))
    with harness.cleaning_up(name):
        harness.create_topics([f"{name}-{topic}" for topic in topics], PARTITIONS, harness.FOR_EVER)
        producer = harness.producer()
        for r in records:
            producer.produce(f"{name}-{r.topic}", json.dumps(r.value), r.key, partition=zlib.crc32(r.key.encode()) % PARTITIONS, timestamp=r.ts)
        expect(producer.flush(harness.PATIENCE) == 0, "records were not written")
        log = harness.run_to_end(spec, "--group", name, "--log-level", "warn")
        expect("WARN" not in log, f"{folder.name}: a recipe has to run without warnings\n{log}")
        compare(f"{len(records)} random records", folder, records, lambda sink: comparison.results_without_warnings(f"{name}-{sink}"))


if __name__ == "__main__":
    options = harness.options(sorted({path.parent.name for path in EXAMPLES.glob("*/*.sql")}), seed=1)
    for example in options.parts:
        check_expected(EXAMPLES / example)
        check_random(EXAMPLES / example, options.seed)
