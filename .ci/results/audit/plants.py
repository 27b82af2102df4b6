"""The faults that planted.py plants, each with the verdicts that an audit owes for it.

A function of FAULTS returns None if its fault does not suit the case or has no effect on it. Another case is then drawn.
"""

import random
import uuid
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from functools import partial

import generator
import oracle
from generator import BEGIN, CLOSING, END, HOUR, NOON, Case
from oracle import WHOLE_WINDOW, Key, Results


@dataclass
class Fault:
    before: Case  # The worker processes the day with this spec and these records.
    after: Case  # The audit finds this spec and these records.
    verdicts: dict[Key, str]  # These are all the results that the audit has to name.
    row: Key | None = None
    sql: str = ""  # This statement damages the row. It has the placeholders {table} and {id}.
    column: str = ""  # The audit has to name this field as the one that differs.
    rejected: list[tuple[int, int]] = field(default_factory=list)  # These are partitions and offsets.
    kept: set[Key] = field(default_factory=set)  # No backfill withdraws these results, so the next audit names them again.
    is_late_record: bool = False


def is_cut(case: Case) -> bool:
    return case.has("cut source", "cut results")


def audited(case: Case, results: Results) -> Results:
    """Returns the results in the range of the audit. If a log is cut, that is the afternoon."""
    return oracle.within(case, results, NOON, END) if is_cut(case) else oracle.closed(results)


def draw_time(rng: random.Random, case: Case) -> int:
    return rng.randrange(NOON if is_cut(case) else BEGIN, END)


def compare(source: Results, published: Results) -> dict[Key, str]:
    verdicts = {key: "missing" for key in source if key not in published} | {key: "extra" for key in published if key not in source}
    return verdicts | {key: "different" for key in source if key in published and oracle.differing_fields(source[key], published[key])}


def is_kept(case: Case, extra: Key, source: Results) -> bool:
    """Reports whether no backfill can withdraw an extra result.

    Spans refuse --withdraw. With the default max of a day, the records of a session could now belong to one that is
    still open. So a backfill withdraws it only if it lies within a session that the source yields.
    """
    if case.has("sessions") and not case.has("session max"):
        return not any(key.group == extra.group and key.start <= extra.start and extra.end <= key.end for key in source)
    return case.has("spans")


def outdated(before: Case, after: Case) -> Fault | None:
    """Returns the fault of a pipeline whose source or spec yields other results by now."""
    source = oracle.closed(oracle.first_stage(after, with_late=True))
    published = oracle.written_by_worker(before)
    verdicts = compare(source, {key: values for key, values in published.items() if key.sink != before.stage})
    # All results of a second stage's window are in doubt if one of its inputs differs, or was revised.
    changed_inputs = compare(source, oracle.closed(oracle.first_stage(before, with_late=False)))
    for window in {oracle.stage_window(after, key) for key in changed_inputs}:
        if window:
            doubtful = [key for key in published if key[:3] == (after.stage, *window)]
            verdicts |= dict.fromkeys(doubtful or [Key(after.stage, *window, WHOLE_WINDOW)], "different")

    verdicts = {key: verdicts[key] for key in audited(after, {key: {} for key in verdicts})}
    kept = {key for key, verdict in verdicts.items() if verdict == "extra" and is_kept(after, key, source)}
    if after.has("sessions"):
        verdicts |= dict.fromkeys(kept, "unchecked")
    return Fault(before, after, verdicts, kept=kept) if verdicts else None


def late_record(rng: random.Random, case: Case, needs: str = "") -> Fault | None:
    if needs and not case.has(needs):
        return None
    customers = sorted({record.fields["customer"] for record in case.records if record.at < END})
    record = generator.draw_record(rng, case, rng.choice([*customers, "ghost"]), draw_time(rng, case))
    with_late = case.with_record(replace(record, arrival=CLOSING + HOUR, late=True))
    fault = outdated(with_late, with_late)
    return replace(fault, is_late_record=True) if fault else None


def leftover(rng: random.Random, case: Case, cause: str) -> Fault | None:
    """The spec or its table changes after the day, and no longer yields some of the results."""
    if cause == "where" and not case.has("where"):
        case = case.with_record(generator.draw_record(rng, case, "ghost", draw_time(rng, case), status="void"))
        changed = replace(case, features=case.features | {"where"})
    elif cause == "having" and case.has("having"):
        changed = replace(case, least_count=case.least_count + 1)
    elif cause == "lookup" and case.has("lookup"):
        changed = replace(case, tiers=case.tiers | {"acme": "platinum"})
    else:
        return None
    fault = outdated(case, changed)
    return fault if fault and "extra" in fault.verdicts.values() else None


def rejected_record(rng: random.Random, case: Case, alone: bool) -> Fault | None:
    """The ghost's only record has a v that is no number. If it is alone in its windows, no result carries a warning."""
    if "customer" not in case.group_by:
        return None
    record = generator.draw_record(rng, case, "ghost", draw_time(rng, case), v="12,50")
    had_it_counted = case.with_record(replace(record, fields=record.fields | {"v": 12.5}))
    if not any(("customer", "ghost") in key.group for key in audited(case, oracle.truth(had_it_counted))):
        return None
    case = case.with_record(record)

    def is_warned(key: Key) -> bool:
        same_shard = not case.has("shard: partition") or ("partition", str(record.partition)) in key.group
        if case.has("sessions"):
            return same_shard and key.start - case.size < record.at < key.end + case.size
        return same_shard and key.start <= record.at < key.end

    later = oracle.outdated_by(case, record)
    warned = {key for key in oracle.first_stage(case, with_late=True) if is_warned(key) or key in later}
    inherited = {oracle.stage_window(case, key) for key in warned}
    results = audited(case, oracle.truth(case))
    verdicts = {key: "equal" for key in results if key in warned or (key.sink == case.stage and (key.start, key.end) in inherited)}
    offset = [other for other in case.records if other.partition == record.partition].index(record)
    fault = Fault(case, case, verdicts, rejected=[(record.partition, offset)])
    return fault if alone == (not verdicts) else None


def draw_row(rng: random.Random, case: Case) -> Key:
    """Chooses a revised row if there is one, because a rewind treats those differently."""
    results = audited(case, oracle.truth(case))
    revised = compare(oracle.first_stage(case, with_late=True), oracle.first_stage(case, with_late=False))
    return rng.choice([key for key in results if key in revised] or list(results))


def damaged_row(rng: random.Random, case: Case, statement: str, verdict: str) -> Fault | None:
    if not case.has("export"):
        return None
    row = draw_row(rng, case)
    return Fault(case, case, {row: verdict}, row, statement + " WHERE aggrun_id = '{id}'")


def changed_value(rng: random.Random, case: Case) -> Fault | None:
    if not case.has("export"):
        return None
    row = draw_row(rng, case)
    column, value = rng.choice(list(oracle.truth(case)[row].items()))
    # Each change is about the smallest that the column can hold.
    changes = {"total": "total + 0.1", "mean_price": "mean_price + 0.01", "last_item": "last_item || ' '", "items": "items || items"}
    new = "0" if value is None else rng.choice(["NULL", *[changes.get(column, f"{column} + 1")] * 3])
    return Fault(case, case, {row: "different"}, row, f"UPDATE {{table}} SET {column} = {new} WHERE aggrun_id = '{{id}}'", column)


def extra_row(rng: random.Random, case: Case, for_ghost: bool) -> Fault | None:
    """A row is copied under a new id, either as it is, or for a customer who has no records."""
    row = draw_row(rng, case)
    if not case.has("export") or (for_ghost and "customer" not in dict(row.group)):
        return None
    changes = {"aggrun_id": str(uuid.UUID(int=rng.getrandbits(128)))} | ({"customer": "ghost"} if for_ghost else {})
    pairs = ", ".join(f"'{name}', '{value}'" for name, value in changes.items())
    sql = f"INSERT INTO {{table}} SELECT (jsonb_populate_record(t, jsonb_build_object({pairs}))).* FROM {{table}} t WHERE aggrun_id = '{{id}}'"
    copy = row._replace(group=oracle.group_of(case.groups(row.sink), dict(row.group) | changes))
    return Fault(case, case, {copy: "extra"}, row, sql)


# The seeds take these in turn.
FAULTS: dict[str, Callable[[random.Random, Case], Fault | None]] = {
    "late record": late_record,
    "changed row: a value": changed_value,
    "deleted row": partial(damaged_row, statement="DELETE FROM {table}", verdict="missing"),
    "extra row: another group": partial(extra_row, for_ghost=True),
    "leftover result: a new where": partial(leftover, cause="where"),
    "rejected record: alone in its window": partial(rejected_record, alone=True),
    "late record: two stages": partial(late_record, needs="two stages"),
    "late record: sessions": partial(late_record, needs="sessions"),
    "late record: counters": partial(late_record, needs="counters"),
    "late record: top": partial(late_record, needs="top"),
    "late record: spans": partial(late_record, needs="spans"),
    "late record: revised before a second stage": partial(late_record, needs="revisions"),
    "changed row: a warning": partial(damaged_row, statement="UPDATE {table} SET aggrun_warnings = ARRAY['bad-records']", verdict="different"),
    "changed row: partial again": partial(damaged_row, statement="UPDATE {table} SET window_status = 'partial'", verdict="extra"),
    "extra row: a second copy": partial(extra_row, for_ghost=False),
    "leftover result: a stricter having": partial(leftover, cause="having"),
    "leftover result: an edited lookup table": partial(leftover, cause="lookup"),
    "rejected record: beside other groups": partial(rejected_record, alone=False),
}
