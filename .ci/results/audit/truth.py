"""Computes what the windows of a history should hold, and which of their repairs a script has to be able to run."""

from collections.abc import Callable, Iterable
from dataclasses import replace
from typing import NamedTuple

import oracle
from events import FILTERS, STEPS, UNDEPLOYED, History, Sent, Version
from generator import CLOSING, HOUR, MINUTE, Case, Record
from oracle import Key, Results

GRACE = 5 * MINUTE
RUNS = STEPS[:UNDEPLOYED]


class Period(NamedTuple):
    start: int
    end: int

    def __repr__(self) -> str:
        return f"{oracle.stamp(self.start)} to {oracle.stamp(self.end)}"

    def overlaps(self, other: Period) -> bool:
        return self.start < other.end and other.start < self.end


def hull(periods: Iterable[Period]) -> Period:
    starts, ends = zip(*periods)
    return Period(min(starts), max(ends))


def chained(periods: Iterable[Period]) -> list[Period]:
    """Joins the periods that overlap."""
    chains: list[Period] = []
    for period in sorted(periods):
        chains.append(hull([chains.pop(), period]) if chains and chains[-1].overlaps(period) else period)
    return chains


def as_read(version: Version, sent: Iterable[Sent]) -> Case:
    """Returns a case whose records are those that a version counts, each with its value in v."""
    records = []
    for one in sent:
        fields = one.record.fields
        if one.topic in version.topics and FILTERS[version.where](fields):
            value = next((fields[name] * version.scale for name in version.value_fields if name in fields), None)
            records.append(replace(one.record, fields=fields | {"v": value}))
    return replace(version.case, features=version.case.features - {"where"}, records=records)


def closing_step(history: History, key: Key) -> int:
    """Returns the step whose run writes a result, or UNDEPLOYED if none does."""
    due = key.end + GRACE + (history.case.size if history.case.has("sessions") else 0)
    return next((step for step in RUNS if due <= history.pauses[step] - 1000), UNDEPLOYED)


def by_spec_of_their_time(history: History, first_stage: Callable[[int], Results]) -> Results:
    """Takes each result from the step that has closed its window. first_stage computes all windows as a step would."""
    first = {key: values for step in RUNS for key, values in first_stage(step).items() if closing_step(history, key) == step}
    second = {}
    for key, values in oracle.second_stage(history.case, first).items():
        if (step := closing_step(history, key)) in RUNS:
            scale = history.versions[step].stage_scale
            second[key] = values | {name: values[name] * scale for name in ("total", "best") if values[name] is not None}
    return first | second


def right_results(history: History) -> Results:
    """Returns the truth. It has the late records and those of deleted topics and schemas, and counts a retry once."""
    return by_spec_of_their_time(history, lambda step: oracle.first_stage(as_read(history.versions[step], history.sent), with_late=True))


def written_by_worker(history: History) -> Results:
    """Returns the results from the records that had arrived and still had a topic. A retry counts in each partition."""

    def first_stage(step: int) -> Results:
        arrived = [sent for sent in history.sent if sent.step <= step and sent.topic in history.partitions[step]]
        case = as_read(history.versions[step], arrived)
        case.records = [replace(r, fields=r.fields | {"id": (r.fields["id"], r.partition)}) for r in case.records]
        return oracle.first_stage(case, with_late=not case.has("sessions"))

    return by_spec_of_their_time(history, first_stage)


def is_predictable(history: History, key: Key) -> bool:
    """Reports whether written_by_worker knows a result. It does not model the sessions that are open at a pause."""
    margin = 2 * history.case.size + GRACE
    return not history.case.has("sessions") or not any(key.start - margin <= pause <= key.end + margin for pause in history.pauses)


def last_change(history: History, pipeline: str, with_future_rows: bool = True) -> int:
    """Returns the last step that has edited a pipeline, its table or its topics. It may be 0.

    A future row is a dated one that begins after all records so far. It cannot affect a window that has been written, so the
    audit may ignore its edit. It does not have to, because a commit does not always show which rows have changed.
    """

    def state(step: int, now: int) -> object:
        version = history.versions[step]
        if pipeline == history.case.stage:
            return version.stage_scale
        plans = [plan for plan in version.case.edited_plans if with_future_rows or plan.since < now]
        first_stage = replace(version, case=replace(version.case, edited_plans=plans), stage_scale=1)
        return first_stage, [topic for topic in version.topics if topic in history.partitions[step]]

    def is_change(step: int) -> bool:
        now = history.pauses[step - 1]
        return state(step, now) != state(step - 1, now)

    return max(filter(is_change, STEPS[1:]), default=0)


def reach(history: History, period: Period) -> Period:
    """Returns the period of all that a backfill would write, in all sizes and stages, to correct the records of a period."""
    case = history.case

    def windows(size: int, advance: int, around: Period) -> list[Period]:
        return [Period(*window) for at in (around.start, around.end - 1) for window in oracle.windows_at(case, at, size, advance)]

    longer = [window for size in case.sizes().values() for window in windows(size, size, period)]
    period = hull([*windows(case.size, case.advance, period), *longer])
    longest = max(case.sizes().values())
    return hull(windows(longest, longest, period)) if longest > case.size else period


def moment(record: Record) -> Period:
    return Period(record.at, record.at + 1)


def doubtful_periods(history: History) -> list[Period]:
    """Returns the times of retries in other partitions, and those that a record without a schema may have."""
    periods = [moment(retry) for retry in history.retries]
    for place in {(sent.topic, sent.record.partition) for sent in history.sent}:
        log = [sent for sent in history.sent if (sent.topic, sent.record.partition) == place]
        for i, sent in enumerate(log):
            if sent.schema not in history.deleted_schemas:
                continue
            periods.append(moment(sent.record))
            if history.case.has("time field"):  # The time cannot be read, so it is placed by its neighbours, which may be out of order.
                before = [moment(other.record) for other in log[:i] if other.schema not in history.deleted_schemas] or [Period(0, 1)]
                after = [moment(other.record) for other in log[i:] if other.schema not in history.deleted_schemas] or [Period(CLOSING, CLOSING + HOUR)]
                between = hull([before[-1], after[0]])
                periods.append(Period(between.start - GRACE, between.end + GRACE))
    return periods


def always_needs_review(case: Case) -> bool:
    """Reports whether no backfill of the first stage is for a script, whatever has happened."""
    return case.has("counters", "sessions", "top") or (case.has("lookup") and not case.has("dated table"))


def owed_to_scripts(history: History, also_wrong: Iterable[Period] = ()) -> list[Period]:
    """Returns the neighbourhoods of the late records that have to be repaired without review.

    Such a neighbourhood begins after the last change, and has no doubtful record. Those that overlap count as one,
    because one backfill may serve them. That backfill also covers the windows of also_wrong that overlap it.
    """
    case = history.case
    if always_needs_review(case):
        return []
    changed = max(last_change(history, pipeline) for pipeline in (case.name, case.stage))
    settled = history.pauses[changed - 1] if changed else 0
    doubtful = [reach(history, period) for period in set(doubtful_periods(history))]
    late = chained(reach(history, moment(sent.record)) for sent in history.sent if sent.record.late)
    safe = [chain for chain in chained([*late, *also_wrong]) if chain.start >= settled and not any(map(chain.overlaps, doubtful))]
    return [period for period in late if any(map(period.overlaps, safe))]
