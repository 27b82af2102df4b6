"""Compares a table with the rows that a calculation expects, and checks the order in which their versions arrived."""

import collections
import datetime
import json
from collections.abc import Iterable

from harness import Object, expect
from postgres import Database

DAY = 86400
PARTIAL = frozenset({"partial"})
FINAL = frozenset({"final"})
REVISED = frozenset({"revised"})
CLOSED = FINAL | REVISED


def stamp(seconds: float) -> str:
    """Returns a time as to_jsonb writes it in UTC."""
    text = datetime.datetime.fromtimestamp(seconds, datetime.UTC).strftime("%Y-%m-%dT%H:%M:%S.%f")
    return text.rstrip("0").removesuffix(".") + "+00:00"


def row(sink: str, start: float, end: float, values: Object, status: frozenset[str] = FINAL) -> Object:
    """Returns an expected row. Its status is the set of those that are right."""
    return {"aggrun_sink": sink, "window_start": stamp(start), "window_end": stamp(end), "window_status": status, "aggrun_warnings": None} | values


def differences(got: list[Object], want: list[Object]) -> list[str]:
    """Lists the rows that are missing, doubled or stale. A column that an expected row does not name must be null."""
    columns = sorted({name for r in want for name in r} - {"window_status"}) or ["aggrun_id"]

    def text(r: Object) -> str:
        values = {name: r.get(name) for name in columns}
        return json.dumps({name: int(v) if isinstance(v, float) and v.is_integer() else v for name, v in values.items()}, sort_keys=True)

    got_texts = [text(r) for r in got]
    want_texts = [text(r) for r in want]
    missing = collections.Counter(want_texts) - collections.Counter(got_texts)
    unexpected = collections.Counter(got_texts) - collections.Counter(want_texts)
    found = [f"missing    {t}" for t in missing.elements()] + [f"unexpected {t}" for t in unexpected.elements()]
    statuses = {t: r["window_status"] for t, r in zip(want_texts, want)}
    for t, r in zip(got_texts, got):
        if t in statuses and r["window_status"] not in statuses[t]:
            found.append(f"is {r['window_status']} instead of {' or '.join(sorted(statuses[t]))}: {t}")
    return found


def summary(found: list[str]) -> str:
    shown = found if len(found) <= 6 else found[:3] + found[-3:]
    return f"{len(found)} differences" + "".join("\n    " + line[:500] for line in shown)


def expect_equal(what: str, got: list[Object], want: list[Object]) -> None:
    found = differences(got, want)
    expect(not found, f"{what}: {summary(found)}")


def has_start_index(database: Database) -> bool:
    return database.sql("SELECT count(*) FROM pg_indexes WHERE tablename = 'usage' AND indexdef LIKE '%(window_start)'") != "0"


def rewind(sink: str) -> str:
    """Returns the statement with which the guide loads a sink again."""
    return f"UPDATE aggrun_offsets SET next_offset = -1, moved_offset = -1 WHERE table_name = 'usage' AND sink = '{sink}'"


def step_back(before: Object, after: Object) -> str:
    """Says how a change of a row brings an older version back, or returns "" if it does not.

    The checks make sure that each new version of a result has a higher total, whatever happens to its count.
    """
    old = before["contents"]
    new = after["contents"]
    if after["operation"] == "DELETE":
        return ""
    if before["operation"] == "DELETE":
        return "a withdrawn row returns" if new["total"] <= old["total"] else ""
    if new["total"] < old["total"]:
        return "an older version replaces a newer one"
    if new["window_status"] == "partial" and old["window_status"] != "partial":
        return "a partial result replaces a closed one"
    return ""


def expect_no_step_back(database: Database, groups: Iterable[str] = ("customer",), deletions: bool = False) -> int:
    """Checks the recorded history of all rows, and returns the number of changes."""
    identity = ["aggrun_sink", "window_start", "window_end", *groups]
    changes = database.select("SELECT * FROM audit.history ORDER BY position")
    expect(changes, "the trigger has recorded no history")
    last: dict[str, Object] = {}
    found = []
    for change in changes:
        key = json.dumps([change["contents"][name] for name in identity])
        expect(deletions or change["operation"] != "DELETE", f"{key} was deleted, although nothing was withdrawn")
        if key in last and (wrong := step_back(last[key], change)):
            versions = [f"{c['operation']} {c['contents']['window_status']} {c['contents']['total']}" for c in (last[key], change)]
            found.append(f"{wrong}: {key}: {versions[0]}, then {versions[1]}")
        last[key] = change
    expect(not found, f"the history of the table steps back: {summary(found)}")
    return len(changes)
