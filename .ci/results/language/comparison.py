"""Compares the results in a sink with rows, which usually come from a query in DuckDB."""

import json
import math
from typing import Any

import duckdb
import harness
from harness import WORK, Object, expect

Database = duckdb.DuckDBPyConnection


def load(db: Database, table: str, rows: list[Object]) -> None:
    """Creates a table from rows whose "ts" is a time in Unix milliseconds."""
    file = WORK / f"{table}.jsonl"
    file.write_text("".join(json.dumps(row) + "\n" for row in rows))
    db.execute(f'CREATE OR REPLACE TABLE "{table}" AS SELECT * REPLACE (epoch_ms(ts) AS ts) FROM read_json(?, sample_size = -1)', [str(file)])


def rows_of(db: Database, table: str) -> list[Object]:
    """Returns the rows of a table, with the column "time" in Unix seconds as in a result."""
    cursor = db.execute(f'SELECT * REPLACE (epoch(time) AS time) FROM "{table}"')
    names = [column[0] for column in cursor.description]
    return [dict(zip(names, row)) for row in cursor.fetchall()]


def results_without_warnings(sink: str) -> list[Object]:
    results = []
    for message in harness.messages(sink):
        warnings = dict(message.headers() or []).get("aggrun-warnings")
        expect(warnings is None, f"{sink}: {message.value()!r} carries {warnings!r}")
        results.append(json.loads(message.value() or b""))
    return results


def equal(got: Any, want: Any, tolerance: float) -> bool:
    if isinstance(want, float) and isinstance(got, int | float):
        return math.isclose(got, want, rel_tol=tolerance, abs_tol=tolerance)
    return bool(got == want)


def compare(what: str, results: list[Object], rows: list[Object], groups: list[str], tolerance: float = 0) -> None:
    """Expects exactly one result for each row, with the same values in all the row's columns."""
    def place(row: Object) -> tuple[Any, ...]:
        return (row["time"], *(row[name] for name in groups))

    got = {place(result): result for result in results}
    want = {place(row): row for row in rows}
    expect(len(got) == len(results), f"{what}: a result is written twice")
    expect(want and len(want) == len(rows), f"{what}: the query has no rows, or several for one result")
    expect(got.keys() == want.keys(), f"{what}: only aggrun has {list(got.keys() - want.keys())[:5]}, and it lacks {list(want.keys() - got.keys())[:5]}")
    for key, row in want.items():
        for name, value in row.items():
            expect(name in got[key] and equal(got[key][name], value, tolerance), f"{what}: {name} of {got[key]} should be {value!r}")
    print(f"ok  {what}: {len(rows)} results", flush=True)
