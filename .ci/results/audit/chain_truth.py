"""Computes in plain Python what the sinks of a chain should hold, and what an audit owes to its user.

The truth is what the spec of each window's own time yields from all the records, in the sink that it had at that time.
"""

import itertools
from collections import defaultdict
from collections.abc import Iterable, Iterator

from chain import CLOSING_STEP, DAY, LATE, MISS, PAUSES, Audit, Chain, Record, Stage
from generator import MINUTE
from harness import Object
from oracle import Key, Results

Window = tuple[int, int]
Truth = dict[str, Results]  # The keys are the names of the stages.


def key_of(sink: str, window: Window, customer: str) -> Key:
    return Key(sink, *window, (("customer", customer),))


def customer_of(key: Key) -> str:
    return key.group[0][1] or ""


def sessions_of(gap: int, rows: list[Object]) -> dict[Window, list[Object]]:
    """A session ends at a pause. If it has lasted for almost a day, it also ends at midnight."""
    sessions = [[rows[0]]]
    for previous, row in itertools.pairwise(rows):
        midnight = row["at"] - row["at"] % DAY
        is_split = previous["at"] < midnight and midnight - sessions[-1][0]["at"] > DAY - gap
        if is_split or row["at"] - previous["at"] >= gap:
            sessions.append([])
        sessions[-1].append(row)
    return {(session[0]["at"], session[-1]["at"]): session for session in sessions}


def windows_of(stage: Stage, size: int, rows: list[Object], last: int) -> dict[Window, list[Object]]:
    """Divides the rows of one customer. No window begins after `last`, which is the latest time of any customer."""
    if stage.sessions:
        return sessions_of(size, rows)
    advance = stage.advance if stage.advance and size == stage.size else size
    found: dict[Window, list[Object]] = defaultdict(list)
    for row in rows:
        latest_start = row["at"] - row["at"] % advance
        for start in range(latest_start, row["at"] - size, -advance):
            found[start, start + size].append(row)
        if stage.empty:
            max_gap = max(DAY, 2 * size)
            for start in range(latest_start, min(row["at"] + max_gap, last + 1), advance):
                found.setdefault((start, start + size), [])
    return found


def closing_step(chain: Chain, stage: Stage, window: Window) -> int:
    if not chain.follows(stage):
        return CLOSING_STEP
    due = window[1] + (stage.size if stage.sessions else 0) + MINUTE // 2
    return next((step for step, pause in enumerate(PAUSES) if due < pause - MINUTE), CLOSING_STEP)


def values_of(chain: Chain, stage: Stage, rows: list[Object]) -> Object:
    """The counters of a chain never fall. A reader of an updates topic counts versions, so its count has no true value."""
    numbers = [row["step" if stage.is_counter else "v"] for row in rows]
    values: Object = {"total": (max if stage.function == "max" else sum)(numbers) * stage.scale if rows else None}
    if not stage.reads_updates:
        values["count"] = len(rows)
    if stage.arrays:
        values[chain.array_field(stage)] = [sum(column) for column in zip(*(row["wave"] for row in rows))]
    if any(reader.own_time for reader in chain.readers(stage)):
        values["booked"] = min(row["booked"] for row in rows)
    return values


def results_of(chain: Chain, stage: Stage, rows: list[Object]) -> Results:
    found = {}
    last = max((row["at"] for row in rows), default=0)
    for customer in sorted({row["customer"] for row in rows}):
        own = sorted((row for row in rows if row["customer"] == customer), key=lambda row: row["at"])
        own = [row | {"step": row["v"] - previous["v"]} for previous, row in zip([own[0], *own], own)]
        for size in stage.sizes:
            for window, counted in windows_of(stage, size, own, last).items():
                version = chain.versions[closing_step(chain, stage, window)][stage.name]
                values = values_of(chain, version, counted)
                is_left_out = (stage.only_silence and counted) or (stage.above and values["total"] <= stage.above)
                if not is_left_out:
                    found[key_of(version.sink(size), window, customer)] = values
    return found


def has_size(stage: Stage, key: Key, size: int) -> bool:
    return not stage.sessions and key.end - key.start == size


def inputs_of(chain: Chain, stage: Stage, results: Results) -> list[Object]:
    """Turns the results of the parent into rows. Each counts at the middle of its window, unless the stage has its own time."""
    parent = chain.stages[stage.parent]
    return [
        {
            "at": int(values["booked"]) if stage.own_time else (key.start + key.end) // 2,
            "customer": customer_of(key),
            "v": values["total"],
            "wave": values.get(chain.array_field(parent)),
        }
        for key, values in results.items()
        if not has_size(parent, key, parent.rollup or -1)
    ]


def compute(chain: Chain, mended: Iterable[Record]) -> Truth:
    """Returns the results if some of the faulty records had counted with their true values."""
    chosen = set(mended)
    rows = [record.fields(record in chosen) for record in chain.records if record in chosen or record.fault not in (LATE, MISS)]
    truth: Truth = {}
    for stage in chain.stages.values():
        truth[stage.name] = results_of(chain, stage, inputs_of(chain, stage, truth[stage.parent]) if stage.parent else rows)
    return truth


def right_results(chain: Chain) -> Truth:
    """Returns the best that a repair can write. It has the late records, but cannot know a missing price or a lost value."""
    return compute(chain, (record for record in chain.records if record.fault == LATE))


def subsets(records: list[Record]) -> Iterator[frozenset[Record]]:
    return (frozenset(chosen) for count in range(len(records) + 1) for chosen in itertools.combinations(records, count))


def vouches_for(audit: Audit, stage: Stage, key: Key) -> bool:
    """Reports whether a result is among those that the user has asked an audit about."""
    if (audit.only and stage.name not in audit.only) or (audit.window and not has_size(stage, key, audit.window)):
        return False
    if not audit.end:
        return True
    return key.end >= audit.begin and key.start < audit.end if stage.sessions else audit.begin <= key.start and key.end <= audit.end


def has_to_read(chain: Chain, audit: Audit, stage: Stage, record: Record) -> bool:
    """Reports whether a pass for a stage has to cover a record. Otherwise the audit may trust the earlier stages."""
    *later, first = lineage = chain.lineage(stage)
    if not later:
        return True
    if audit.only and any(earlier.name not in audit.only for earlier in lineage):
        return False
    if chain.cut and (first.carries or record.at < chain.cut + DAY):
        return False
    if not audit.end:
        return True
    if any(s.own_time for s in later):  # Nothing says which inputs outside the range would belong into it.
        return audit.begin <= record.at < audit.end
    return all(record.at >= audit.begin - s.size for s in later if s.carries)


def is_unchanged(chain: Chain, stage: Stage) -> bool:
    return all(version[stage.name] == stage for version in chain.versions) and chain.corrected != stage.name


def is_plain(stage: Stage) -> bool:
    return not (stage.sessions or stage.advance or stage.carries or stage.own_time or stage.reads_updates)


def is_owed_to_scripts(chain: Chain, stage: Stage) -> bool:
    """Reports whether a script has to be able to add late records to a stage. A reader that never reacts changes nothing."""
    has_reactions = any(s.parent and (s.updates == "revise" or s.reads_updates) for s in chain.stages.values())
    concerned = list(chain.stages.values()) if has_reactions else chain.lineage(stage)
    is_simple = not chain.cut and all(record.fault == LATE for record in chain.faulty)
    return is_simple and all(is_plain(s) and is_unchanged(chain, s) for s in concerned)
