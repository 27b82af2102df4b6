"""Compares rankings, lists and rounding on a real Kafka with DuckDB.

A month of sales with many ties goes into daily windows with a monthly rollup. The worker is killed again and again, and
the records that it has read are deleted in between, so the month can only come from snapshots.
"""

import json
import random
from pathlib import Path

import comparison
import duckdb
import harness
from harness import Object, expect
from workers import delete_records, start_and_kill

OPTIONS = harness.options(records=60_000, kills=10, seed=1)
NAME = harness.unique("language")
PARTITIONS = 3
HOUR = 3_600_000
DAY = 24 * HOUR
MARCH = 1_709_251_200_000  # 2024-03-01T00:00:00Z
dice = random.Random(OPTIONS.seed)

# The middle of a record's window, for each window size.
WINDOWS = {"1d": "date_trunc('day', ts) + INTERVAL 12 HOUR", "1mo": "date_trunc('month', ts) + to_hours(12 * day(last_day(ts)))"}
GROUPS = ["region", "product"]


def ranking(position: str, order: str, having: str = "true") -> str:
    return f"""
        SELECT time, region, product, count(*) AS count, max(units) AS most, count(*) FILTER (units = 10) AS bulk,
               {smallest("buyer", 2)} AS buyers,
               {position} OVER (PARTITION BY time{order}) AS place
        FROM windowed GROUP BY time, region, product
        HAVING {having}
        QUALIFY place <= 3"""


def first(value: str, n: int) -> str:
    """Records with the same event time are ordered by partition and offset."""
    return f"(list({value} ORDER BY ts, part, position) FILTER ({value} IS NOT NULL))[:{n}]"


def smallest(value: str, n: int) -> str:
    return f"list_sort(list(DISTINCT {value}) FILTER ({value} IS NOT NULL))[:{n}]"


def rounded(value: str, places: int) -> str:
    """A DECIMAL rounds the number as it is printed. Its cast to DOUBLE is not correctly rounded, but that of text is."""
    return f"round(({value})::VARCHAR::DECIMAL(18, 6), {places})::VARCHAR::DOUBLE"


RANKED = {"most": "max(units)", "bulk": "count_if(units == 10)", "buyers": "collect_set(buyer, 2)"}
PIPELINES: dict[str, tuple[Object, str]] = {
    "keep": (
        {"aggregates": RANKED, "top": {"n": 3, "by": "bulk", "per": "region", "rank": "place"}},
        ranking("rank()", ", region ORDER BY bulk DESC"),
    ),
    "break": (
        {"aggregates": RANKED, "having": "count > 1", "top": {"n": 3, "by": "most", "per": "region", "rank": "place", "ties": "break"}},
        ranking("row_number()", ", region ORDER BY most DESC, product NULLS LAST", "count > 1 AND most IS NOT NULL"),
    ),
    "overall": (
        {"aggregates": RANKED, "top": {"n": 3, "by": "-bulk", "rank": "place", "ties": "break"}},
        ranking("row_number()", " ORDER BY bulk, region NULLS LAST, product NULLS LAST"),
    ),
    "lists": (
        {"aggregates": {
            "first_buyers": "collect_list(buyer, 5)", "some_buyers": "collect_set(buyer, 4)", "all_units": "collect_set(units, 100)",
            "cents": "collect_list(round(price, 2), 200)", "tens": "collect_set(round(price, -1), 50)", "dearest": "round(max(price), 1)",
        }},
        f"""SELECT time, region, product, count(*) AS count,
                   {first("buyer", 5)} AS first_buyers, {smallest("buyer", 4)} AS some_buyers, {smallest("units", 100)} AS all_units,
                   {first(rounded("price", 2), 200)} AS cents, {smallest(rounded("price", -1), 50)} AS tens, {rounded("max(price)", 1)} AS dearest
            FROM windowed GROUP BY ALL""",
    ),
}


def draw() -> list[Object]:
    """Returns the records in the order in which they are sent, which is up to two hours from that of their event times."""
    records = []
    for i in range(OPTIONS.records):
        sent = 31 * DAY * i // OPTIONS.records
        records.append({
            "ts": MARCH + max(0, sent // HOUR - dice.randrange(3)) * HOUR,
            "part": dice.randrange(PARTITIONS),
            "position": i,
            "region": dice.choice(["north", "south", "Süd", None]),
            "product": dice.choice([None, *"abcdefgAB", "a b", "a!", "ab", "é", "10", "9"]),
            "buyer": dice.choice([None, *"pqrstuvw", "Zoë", "007", ""]),
            "units": dice.choice([None, 1, 1, 2, 2, 3, 10, -1]),
            "price": dice.choice([None, dice.randrange(-20_000, 200_000) * 5 / 1000, dice.randrange(-20, 200) * 5.0]),
        })
    return records


def write_spec() -> Path:
    shared = {
        "source": {"topics": NAME, "format": "json", "time": {"field": "ts", "unit": "ms"}}, "group_by": GROUPS,
        "window": {"size": "1d", "grace": "3h"}, "rollups": ["1mo"], "idle": "off",
    }
    return harness.write_spec(NAME, {
        f"{NAME}-{name}": shared | settings | {"sink": {"topic": f"{NAME}-{name}-{{size}}", "config": harness.FOR_EVER}}
        for name, (settings, _) in PIPELINES.items()
    })


def send(records: list[Object]) -> None:
    producer = harness.producer()
    for r in records:
        producer.produce(NAME, json.dumps(r), partition=r["part"])
    expect(producer.flush(harness.PATIENCE) == 0, "records were not written")


def play(records: list[Object]) -> None:
    spec = write_spec()
    halves = 2 * OPTIONS.kills
    pieces = [records[len(records) * i // halves : len(records) * (i + 1) // halves] for i in range(halves)]
    for before, after in zip(pieces[::2], pieces[1::2]):
        send(before)
        start_and_kill(spec, harness.WORK / f"{NAME}.log", "--instance", "a", after="partitions assigned", seconds=dice.random() * 1.5)
        send(after)
        harness.run_to_end(spec, "--instance", "a", close_open=False)
        delete_records(NAME)
    log = harness.run_to_end(spec, "--instance", "a")
    expect("restored open windows from snapshots" in log, f"the month has not come from a snapshot\n{log}")


def check(records: list[Object]) -> None:
    db = duckdb.connect()
    comparison.load(db, "sales", records)
    for size, middle in WINDOWS.items():
        db.execute(f"CREATE OR REPLACE VIEW windowed AS SELECT *, {middle} AS time FROM sales")
        for name, (_, query) in PIPELINES.items():
            db.execute(f"CREATE OR REPLACE TABLE wanted AS {query}")
            results = comparison.results_without_warnings(f"{NAME}-{name}-{size}")
            comparison.compare(f"{name}, {size}, {OPTIONS.kills} kills", results, comparison.rows_of(db, "wanted"), GROUPS)


if __name__ == "__main__":
    with harness.cleaning_up(NAME):
        harness.create_topics([NAME], PARTITIONS, {"retention.ms": str(2 * DAY)})
        drawn = draw()
        play(drawn)
        check(drawn)
