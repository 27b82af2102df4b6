"""Computes the results of a generated case in plain Python, by the rules of the manual."""

import datetime
import math
import statistics
from collections import defaultdict
from collections.abc import Callable, Iterable
from typing import Any, NamedTuple

from generator import BEGIN, CLOSING, MINUTE, SESSION_MAX, Case, Record
from harness import Object

KOLKATA = 330 * MINUTE  # The clocks there are this far ahead of UTC all year.

# The values of a group are compared as text, because tags and columns do not keep their types.
Group = tuple[tuple[str, str | None], ...]
WHOLE_WINDOW = (("all groups", None),)  # This is the group of a verdict about a window that has no results.


class Key(NamedTuple):
    """Identifies a result."""

    sink: str
    start: int
    end: int
    group: Group

    def __repr__(self) -> str:
        return f"{self.sink} {stamp(self.start)} to {stamp(self.end)} {dict(self.group)}"


Results = dict[Key, Object]


def of_present(function: Callable[[list[float]], float], values: Iterable[float | None]) -> float | None:
    """Leaves out the missing values. If none remains, the result is missing too."""
    present = [value for value in values if value is not None]
    return function(present) if present else None


FUNCTIONS: dict[str, Callable[[list[Object]], Any]] = {
    "count": len,
    "total": lambda rows: of_present(sum, (r["v"] for r in rows)),
    "mean_price": lambda rows: statistics.fmean(r["price"] for r in rows),
    "middle": lambda rows: of_present(statistics.median, (r["v"] for r in rows)),
    "best_tip": lambda rows: of_present(max, (r["tip"] for r in rows)),
    "kinds": lambda rows: len({r["item"] for r in rows}),
    "last_item": lambda rows: rows[-1]["item"],
    "items": lambda rows: sorted({r["item"] for r in rows}),
    "cost": lambda rows: of_present(sum, (r["v"] * r["plan_factor"] for r in rows if r["v"] is not None)),
    "growth": lambda rows: sum(r["step"] for r in rows),
}


def stamp(time: int) -> str:
    return datetime.datetime.fromtimestamp(time / 1000, datetime.UTC).isoformat().replace("+00:00", "Z")


def milliseconds(text: str) -> int:
    return round(datetime.datetime.fromisoformat(text).timestamp() * 1000)


def group_of(names: Iterable[str], values: Object) -> Group:
    def text(value: object) -> str | None:
        return None if value is None else str(value).removesuffix(".0")

    return tuple((name, text(values.get(name))) for name in sorted(names))


def differing_fields(want: Object, got: Object) -> list[str]:
    """Returns the expected fields that have another value. Only a mean may differ, by the order of its additions."""

    def is_equal(name: str) -> bool:
        if name == "mean_price" and got.get(name) is not None:
            return math.isclose(got[name], want[name], rel_tol=1e-12)
        return got.get(name) == want[name]

    return [name for name in want if not is_equal(name)]


def agrees(want: Object | None, got: Object | None) -> bool:
    """Compares two results, either of which may be absent."""
    return not differing_fields(want, got) if want and got else not want and not got


def is_rejected(record: Record) -> bool:
    return isinstance(record.fields["v"], str)


def counted_rows(case: Case, with_late: bool) -> list[Object]:
    """Returns the rows that count, in the order of their event times."""
    rows: dict[str, Object] = {}
    for record in case.records:
        filtered = case.has("where") and record.fields["status"] == "void"
        if filtered or is_rejected(record) or (record.late and not with_late):
            continue
        plan = case.plan(record.fields["customer"], record.at)
        added = {"partition": record.partition, "plan_tier": plan.tier, "plan_factor": plan.factor}
        rows.setdefault(record.fields["id"], record.fields | added)  # Only the cases with unique repeat an id.
    return sorted(rows.values(), key=lambda row: row["at"])


def with_steps(rows: list[Object]) -> list[Object]:
    """Gives each row the growth of its counter since the previous row. Every drop of these counters is a restart."""
    last: dict[str, int] = {}
    stepped = []
    for row in rows:
        previous = last.get(row["customer"], row["meter"])
        stepped.append(row | {"step": row["meter"] - previous if row["meter"] >= previous else row["meter"]})
        last[row["customer"]] = row["meter"]
    return stepped


def windows_at(case: Case, at: int, size: int, advance: int) -> list[tuple[int, int]]:
    last_start = at - (at + (KOLKATA if case.has("time zone") else 0)) % advance
    return [(start, start + size) for start in range(last_start, at - size, -advance)]


def continues(case: Case, session: list[Object], at: int) -> bool:
    """A session ends at a pause. If it has lasted long enough, it also ends at a multiple of max."""
    multiple = at - at % SESSION_MAX
    is_split = case.has("session max") and session[-1]["at"] < multiple and multiple - session[0]["at"] > SESSION_MAX - case.size
    return at - session[-1]["at"] < case.size and not is_split


def rows_by_result(case: Case, size: int, rows: list[Object]) -> dict[Key, list[Object]]:
    sink = case.sink(size)
    names = case.groups(sink)
    found: dict[Key, list[Object]] = defaultdict(list)
    if case.has("sessions"):
        sessions: dict[Group, list[list[Object]]] = defaultdict(list)
        for row in rows:
            own = sessions[group_of(names, row)]
            if not own or not continues(case, own[-1], row["at"]):
                own.append([])
            own[-1].append(row)
        return {Key(sink, s[0]["at"], s[-1]["at"], group): with_steps(s) for group, own in sessions.items() for s in own}
    if case.has("spans"):
        for number, (start, end) in enumerate(case.spans):
            for row in with_steps([row for row in rows if start <= row["at"] < end]):
                found[Key(sink, start, end, group_of(names, row | {"batch": f"B{number}"}))].append(row)
        return found
    for row in with_steps(rows):
        for start, end in windows_at(case, row["at"], size, case.advance if size == case.size else size):
            found[Key(sink, start, end, group_of(names, row))].append(row)
    return found


def ranked(results: Results, winners: int) -> Results:
    results = {key: values for key, values in results.items() if values["total"] is not None}
    totals = defaultdict(list)
    for key, values in results.items():
        totals[key[:3]].append(values["total"])
    places = {key: 1 + sum(total > values["total"] for total in totals[key[:3]]) for key, values in results.items()}
    return {key: results[key] | {"place": place} for key, place in places.items() if place <= winners}


def first_stage(case: Case, with_late: bool) -> Results:
    rows = counted_rows(case, with_late)
    found = {}
    for size in [case.size, *case.rollups]:
        for key, own in rows_by_result(case, size, rows).items():
            if case.least_count <= len(own) <= (case.most_count or math.inf):
                found[key] = {name: FUNCTIONS[name](own) for name in ["count", *case.aggregates]}
    return ranked(found, case.winners) if case.has("top") else found


def outdated_by(case: Case, bad: Record) -> set[Key]:
    """Returns the later results that get the warning of a bad record, because a counter continues from a reading before it."""
    if not case.has("counters") or case.has("sessions") or case.has("spans"):
        return set()
    rows = counted_rows(case, with_late=True)
    of_shard = [row for row in rows if not case.has("shard: partition") or row["partition"] == bad.partition]
    known = {row["customer"] for row in of_shard if row["at"] < bad.at}
    next_reading = {row["customer"]: row["id"] for row in reversed(of_shard) if row["at"] >= bad.at and row["customer"] in known}
    results = {key: own for size in [case.size, *case.rollups] for key, own in rows_by_result(case, size, rows).items()}
    found = {key for key, own in results.items() if key.start > bad.at and any(row["id"] in next_reading.values() for row in own)}
    windows = {key[:3] for key in found}
    return {key for key in results if key[:3] in windows} if case.has("top") else found


def stage_window(case: Case, key: Key) -> tuple[int, int] | None:
    """Returns the window in which the second stage counts a result, if it reads that result."""
    if not case.has("two stages") or key.sink != case.sink(case.size):
        return None
    return windows_at(case, key.start, case.stage_size, case.stage_size)[0]


def second_stage(case: Case, inputs: Results) -> Results:
    totals = defaultdict(list)
    for key, values in inputs.items():
        if window := stage_window(case, key):
            totals[Key(case.stage, *window, group_of(case.groups(case.stage), dict(key.group)))].append(values["total"])
    return {key: {"count": len(own), "total": of_present(sum, own), "best": of_present(max, own)} for key, own in totals.items()}


def closed(results: Results) -> Results:
    return {key: values for key, values in results.items() if key.end < CLOSING}


def truth(case: Case) -> Results:
    """Returns what all records yield, including the late ones and those of open windows."""
    first = first_stage(case, with_late=True)
    return first | second_stage(case, first)


def written_by_worker(case: Case) -> Results:
    """Returns the closed results of a worker. Only revisions have the late records, and no second stage reads those."""
    first = first_stage(case, with_late=case.has("revisions"))
    return closed(first | second_stage(case, first_stage(case, with_late=False)))


def within(case: Case, results: Results, begin: int, end: int) -> Results:
    """Returns the results that --from and --to select: whole windows, and sessions that overlap the range."""
    if case.has("sessions"):
        return {key: values for key, values in results.items() if key.end >= begin and key.start < end}
    return {key: values for key, values in results.items() if key.start >= begin and key.end <= end}


def can_be_audited(case: Case, begin: int, end: int) -> bool:
    """Reports whether each sink has a result in a range, and no session of the range reaches back towards the cut."""
    selected = within(case, truth(case), begin, end)
    return {key.sink for key in selected} == set(case.sizes()) and all(key.start > (BEGIN + begin) // 2 for key in selected)
