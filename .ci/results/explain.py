"""DuckDB, given only the CSV of `aggrun explain`, has to reproduce the results that a worker has published.

The specs and their records are random (see explain_cases.py). The file must also have exactly the rows that the
generator expects, with their positions, outcomes and values, and therefore nothing of another customer.

Usage: explain.py [--specs N] [--first SEED]
"""

import csv
import json
import math
import re
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, replace
from datetime import datetime
from pathlib import Path
from typing import Any

import duckdb
import harness
from explain_cases import Case, Row, iso, write_prices
from harness import WORK, Object

BATCH = 20  # This many pipelines share a worker.
SESSION_GAP = 90_000  # In milliseconds, as in the specs of the cases.
POSITION = ["$topic", "$partition", "$offset", "$time", "$outcome"]
NUMBERS = {"qty", "net", "total", "article.price"}
FORMULA_STARTS = ("=", "+", "-", "@", "\t", "\r")
NEGATIVE_NUMBER = re.compile(r"-[0-9]+([.,][0-9]+)?")  # A spreadsheet has to add up a refund such as -40.00.


def milliseconds(text: str) -> int:
    return round(datetime.fromisoformat(text).timestamp() * 1000)


def cell(value: Any) -> str:
    """Returns a text or an id as the file must have it. An apostrophe keeps a spreadsheet from running a formula."""
    if isinstance(value, str) and value.startswith(FORMULA_STARTS) and not NEGATIVE_NUMBER.fullmatch(value):
        return "'" + value
    return "" if value is None else str(value)


@dataclass
class Question:
    """One call of `explain`. The times are in milliseconds."""

    case: Case
    size: str | None
    start: int
    end: int
    at: int
    chosen: Object  # These are the values of --for.
    scope: Object  # A span can narrow them to its own customer.
    results: list[Object]  # These are all the results in the sink.

    def flags(self) -> list[str]:
        conditions = [f"--for={name}={'null' if value is None else value}" for name, value in self.chosen.items()]
        flags = ["--at", iso(self.at), "--format", "csv", *conditions]
        return flags + (["--window", self.size] if self.size else [])

    def selects(self, values: Object) -> bool:
        return all(values.get(name) == value for name, value in self.scope.items())

    def covers(self, time: int) -> bool:
        return self.start <= time < self.end or (self.case.window == "sessions" and time == self.end)

    def published(self) -> list[Object]:
        return [result for result in self.results if self.selects(result) and bounds(result) == (self.start, self.end)]


def bounds(result: Object) -> tuple[int, int]:
    return milliseconds(result["window_start"]), milliseconds(result["window_end"])


def questions(case: Case) -> Iterator[Question]:
    """Asks about a published result's whole group, about one value of a group field, and about all groups."""
    sinks = [(size, harness.results(sink)) for sink, size in case.sinks().items()]
    case.random.shuffle(sinks)
    for n, breadth in enumerate(["group", "field", "all"]):
        size, results = sinks[n % len(sinks)]
        harness.expect(results, f"{case} has no results")
        result = case.random.choice(sorted(results, key=json.dumps))
        start, end = bounds(result)
        own = {"customer": result["customer"]} if case.window == "spans" and "customer" in case.kept else {}
        chosen = {}
        if breadth == "group" or case.window == "sessions":  # Each group has its own sessions.
            chosen = {name: result[name] for name in case.groups}
        elif breadth == "field":  # This value may have no result, for example because of `having` or `top`.
            name = case.random.choice(case.groups)
            chosen = {name: (case.random.choice(case.rows).values | own).get(name)}
        overlapping = case.window in ("hopping", "spans")
        last = end if case.window == "sessions" else end - 1
        at = start if overlapping else case.random.choice([start, last, case.random.randint(start, last)])
        yield Question(case, size, start, end, at, chosen, chosen | own, results)


def query(q: Question) -> str:
    """Returns the SQL that computes the results from the file. It knows the spec and the window, but no record."""
    case = q.case
    groups = ", ".join(case.groups)
    counted = """FILTER ("$outcome" = 'counted')"""
    typed = [f'"{name}"::DOUBLE AS "{name}"' for name in case.columns() if name in NUMBERS]
    values = [f"{sql} {counted} AS {name}" for name, (_, sql) in case.aggregates().items()]
    steps = ""
    if "counters" in case.features:
        series = f'OVER (PARTITION BY {groups}, meter ORDER BY "$time", "$offset")'
        steps = f""", lag(total IGNORE NULLS) {series} AS previous,
            lead(if(qty IS NULL, NULL, "$time") IGNORE NULLS) {series} AS replaced"""
        values.append(f"coalesce(sum(if(total < previous, total, total - previous)) {counted}, 0) AS growth")
        values.append(f'coalesce(sum(abs(qty) * greatest(0, coalesce(replaced, {q.end}) - greatest("$time", {q.start})) / 1000), 0) AS held')
    having = "AND units > 100" if "having" in case.features else ""
    top = "AND units IS NOT NULL QUALIFY rank() OVER (ORDER BY units DESC) <= 2" if "top" in case.features and not q.chosen else ""
    return f"""
        WITH used AS (
            SELECT * REPLACE (epoch_ms("$time"::TIMESTAMP) AS "$time", {", ".join(typed)})
            FROM read_csv(?, header = true, all_varchar = true, delim = ',', quote = '"', escape = '"')
            WHERE "$outcome" IN ('counted', 'baseline')
        ), results AS (
            SELECT {groups}, count(*) {counted} AS count, {", ".join(values)} FROM (SELECT * {steps} FROM used) GROUP BY {groups}
        )
        SELECT * FROM results WHERE count > 0 {having} {top}"""


def same(computed: Any, published: Any) -> bool:
    if isinstance(computed, float) and published is not None:
        return math.isclose(computed, published, rel_tol=1e-12)
    return ("" if computed is None else str(computed)) == cell(published)


def result_problems(q: Question, file: Path) -> Iterator[str]:
    answer = duckdb.execute(query(q), [str(file)])
    names = [column[0] for column in answer.description]
    computed = {tuple(value or "" for value in row[:len(q.case.groups)]): row for row in answer.fetchall()}
    for result in q.published():
        row = computed.pop(tuple(cell(result[name]) for name in q.case.groups), None)
        if row is None or not all(same(value, result[name]) for name, value in zip(names, row)):
            yield f"DuckDB computes {row}, but the sink has {result}"
    # One customer's rows cannot show that others ranked higher, so remark_problems requires `explain` to say so.
    may_be_outranked = "top" in q.case.features and q.chosen
    if computed and not may_be_outranked:
        yield f"DuckDB computes results that the sink lacks: {list(computed.values())}"


def baselines(q: Question) -> list[Row]:
    """Returns the last sample before the window of each selected counter and gauge, or five if a counter drops there."""
    if "counters" not in q.case.features or q.case.window in ("sessions", "spans"):
        return []
    counted = [row for row in q.case.rows if row.outcome == "counted" and q.selects(row.values)]
    with_result = {q.case.group_of(row) for row in counted if q.covers(row.time)}
    tracks: dict[tuple[str, object, object], list[Row]] = {}
    for row in sorted(counted, key=lambda row: row.time):
        for field in "total", "qty":
            if row.values.get(field) is not None and q.case.group_of(row) in with_result:
                tracks.setdefault((field, q.case.group_of(row), row.values["meter"]), []).append(row)
    shown: list[Row] = []
    for (field, _, _), samples in tracks.items():
        earlier = [row for row in samples if row.time < q.start][-5:]
        within = [row for row in samples if q.covers(row.time)]
        values = [row.values[field] for row in earlier + within[:1]]
        counter_drops = field == "total" and values != sorted(values)
        shown += earlier if counter_drops else earlier[-1:]
    return [replace(row, outcome="baseline") for row in counted if row in shown]


def is_listed(q: Question, row: Row) -> bool:
    """A bad row is also listed with a session that it would have extended."""
    if q.case.window == "sessions" and row.outcome == "bad":
        return q.start - SESSION_GAP < row.time < q.end + SESSION_GAP
    return row.outcome != "unreadable" and q.covers(row.time)


def expected_rows(q: Question) -> list[Row]:
    return baselines(q) + [row for row in q.case.rows if is_listed(q, row) and q.selects(row.values)]


def has_value(name: str, text: str, row: Row) -> bool:
    if not text:  # Of a bad row, only the time and the group have to be shown.
        return row.values.get(name) is None or (row.outcome == "bad" and name not in ("customer", "region", "tier"))
    if name == "at":
        return milliseconds(text) == row.time
    return float(text) == row.values.get(name) if name in NUMBERS else text == cell(row.values.get(name))


def row_problems(q: Question, file: Path) -> Iterator[str]:
    """Accounts for every cell of the file, so that none can hold another customer's data."""
    with file.open(newline="", encoding="utf-8") as text:
        heading, *lines = csv.reader(text, strict=True)
    names = heading[len(POSITION):]
    if heading[:len(POSITION)] != POSITION or sorted(names) != sorted(q.case.columns()):
        yield f"the columns are {heading}, but the spec uses {q.case.columns()}"
    want = {(q.case.name, row.partition, row.offset, row.time, row.outcome): row for row in expected_rows(q)}
    for line in lines:
        topic, partition, offset, time, outcome, *cells = line
        row = want.pop((topic, int(partition), int(offset), milliseconds(time), outcome), None)
        if row is None:
            yield f"this row is repeated, or does not belong in the file: {line}"
        elif wrong := {name: text for name, text in zip(names, cells, strict=True) if not has_value(name, text, row)}:
            yield f"the file has {wrong} for {row}"
    for row in want.values():
        yield f"the file lacks {row}"


def unreadable_records(q: Question) -> set[tuple[int, int]]:
    """Returns the window's unreadable records. Only those between two of its rows can be known to belong to it."""
    rows = [row for row in q.case.rows if q.covers(row.time)]
    found = set()
    for row in rows:
        if row.outcome == "unreadable":
            good = [other.offset for other in rows if other.partition == row.partition and other.outcome == "counted"]
            if good and good[0] < row.offset < good[-1]:
                found.add((row.partition, row.offset))
    return found


def remark_problems(q: Question, remarks: str) -> Iterator[str]:
    """Checks what standard error says about bad records and results."""
    named = {(int(partition), int(offset)) for partition, offset in re.findall(r"/(\d+)/(\d+) is a bad record", remarks)}
    if unnamed := unreadable_records(q) - named:
        yield f"these unreadable records are not named: {sorted(unnamed)}"
    if good := named - {(row.partition, row.offset) for row in q.case.rows if row.outcome in ("bad", "unreadable")}:
        yield f"these good records are named as bad: {sorted(good)}"
    published = len(q.published())
    left_out = len({q.case.group_of(row) for row in expected_rows(q) if row.outcome == "counted"}) - published
    if remarks.count("The published result is the same") != published or remarks.count("The result is left out by") != left_out:
        yield f"it has to say that {published} results are as published, and that {left_out} are left out"


def ask(q: Question, file: Path) -> list[str]:
    spec = harness.write_spec(q.case.name, {q.case.name: q.case.pipeline()})
    ran = harness.aggrun("explain", spec, *q.flags(), code=None, log=file.with_suffix(".log"))
    file.write_bytes(ran.stdout.encode())
    remarks = ran.stderr
    if not expected_rows(q):
        says_so = ran.returncode == 1 and not ran.stdout and re.search("has no rows|no span .* has rows", remarks)
        return [] if says_so else ["it has to say that there are no rows, and exit with 1"]
    if ran.returncode != 0:
        return [f"it exits with {ran.returncode}: {remarks[-500:]}"]
    return [*row_problems(q, file), *remark_problems(q, remarks), *result_problems(q, file)]


def produce(cases: list[Case]) -> None:
    producer = harness.producer()
    for case in cases:
        harness.create_topics([case.name], case.partitions, harness.FOR_EVER)
        if case.spans:
            harness.create_topics([f"{case.name}-spans"], 1, harness.FOR_EVER)
        for record in case.records:
            producer.produce(case.name, record.text.encode(), partition=record.partition, timestamp=record.timestamp)
        for span in case.spans:
            producer.produce(f"{case.name}-spans", json.dumps(span).encode(), timestamp=span["ended"])
    harness.expect(producer.flush(harness.PATIENCE) == 0, "records were not written")


def play(seeds: range, seen: Counter[str]) -> None:
    """Runs some cases in one worker, and adds what it has checked, and the failures, to `seen`."""
    prefix = harness.unique("explain")
    cases = [Case(seed, prefix) for seed in seeds]
    with harness.cleaning_up(prefix):
        produce(cases)
        harness.run_to_end(harness.write_spec(prefix, {case.name: case.pipeline() for case in cases}))
        for case in cases:
            for n, q in enumerate(questions(case)):
                file = WORK / f"{case.name}-{n}.csv"
                problems = ask(q, file)
                if problems:
                    print(f"FAIL {case}, {q.flags()}, in {file}:", *problems[:5], sep="\n  ", flush=True)
                seen.update(row.outcome for row in expected_rows(q))
                seen.update(files=1, results=len(q.published()), unreadable=len(unreadable_records(q)), failures=min(len(problems), 1))


def main() -> None:
    options = harness.options(specs=120, first=0)
    seeds = range(options.first, options.first + options.specs)
    seen: Counter[str] = Counter()
    write_prices()
    for n in range(0, len(seeds), BATCH):
        play(seeds[n:n + BATCH], seen)
    summary = f"{len(seeds)} specs: " + ", ".join(f"{count} {what}" for what, count in seen.most_common())
    harness.expect(not seen["failures"], summary)
    if len(seeds) >= 10:  # A single seed, repeated after a failure, need not have everything.
        for outcome in "counted", "duplicate", "filtered", "bad", "baseline", "unreadable":
            harness.expect(seen[outcome], f"no row was {outcome} in {summary}")
    print("ok  ", summary)


if __name__ == "__main__":
    main()
