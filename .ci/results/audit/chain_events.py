"""Draws a chain, what happens to it, and the audits that its user runs.

The seeds take the themes in turn, so that each danger comes up even in a small campaign. A theme fixes the shape of the
chain or an event, and all else is random.
"""

import random
from collections.abc import Callable
from dataclasses import replace
from functools import partial

import chain_truth
from chain import CLOSING_STEP, CUSTOMERS, DAY, DAYS, END, LATE, LATE_STEP, MISS, PAUSES, STEPS, STRANGER, UNDEPLOYED, UNEXPECTED, Audit, Chain, Record, Stage
from generator import BEGIN, HOUR, MINUTE
from harness import Object
from oracle import Key

HOURS = Stage("hours", size=2 * HOUR)
DAYS_OF_HOURS = Stage("days", "hours")
SILENCE = Stage("alert", size=6 * HOUR, empty=True, only_silence=True)
SHAPES: dict[str, list[Stage]] = {
    "one pipeline": [Stage("days")],
    "hours and days": [HOURS, DAYS_OF_HOURS],
    "three stages": [HOURS, DAYS_OF_HOURS, Stage("pairs", "days", size=2 * DAY)],
    "days that are revised": [HOURS, replace(DAYS_OF_HOURS, updates="revise")],
    "a reader of the updates topic": [replace(HOURS, updates="every"), replace(DAYS_OF_HOURS, function="max", reads_updates=True, updates="revise")],
    "an alert downstream": [HOURS, DAYS_OF_HOURS, Stage("alert", "days", size=2 * DAY, advance=DAY, function="max", above=45)],
    "an alert on silence downstream": [HOURS, DAYS_OF_HOURS, replace(SILENCE, parent="hours")],
    "an alert on silence": [SILENCE],
    "an alert on a total": [Stage("days", above=30)],
    "sessions feed days": [Stage("visits", size=4 * HOUR, sessions=True), Stage("days", "visits")],
    "hours feed sessions": [HOURS, Stage("visits", "hours", size=5 * HOUR, sessions=True)],
    "hopping windows feed days": [Stage("hops", size=6 * HOUR, advance=2 * HOUR), Stage("days", "hops", function="max")],
    "days with their own event time": [HOURS, replace(DAYS_OF_HOURS, own_time=True)],
    "a counter over maxima": [replace(HOURS, function="max"), replace(DAYS_OF_HOURS, function="increase")],
    "a gauge over maxima": [replace(HOURS, function="max"), replace(DAYS_OF_HOURS, function="delta")],
    "a counter feeds days": [replace(HOURS, function="increase"), DAYS_OF_HOURS],
    "days with empty windows": [HOURS, replace(DAYS_OF_HOURS, empty=True)],
}
OPTIONS = ["export", "revise", "rollup", "having", "arrays", "missing"]
UPGRADED = "upgraded from the last release"


def edit(chain: Chain, stage: Stage, step: int = 0, **changes: object) -> None:
    """Changes a stage from a step on."""
    for version in chain.versions[step:]:
        version[stage.name] = replace(version[stage.name], **changes)  # type: ignore[arg-type]


def has_counter(chain: Chain) -> bool:
    return any(stage.is_counter for stage in chain.stages.values())


def draw_options(rng: random.Random, chain: Chain) -> None:
    """The conditions are those of docs/reference/exceptions.md."""
    for name in chain.stages:
        stage = chain.stages[name]
        is_free = not (stage.carries or stage.sessions or stage.updates or stage.above)
        revise_or_having = rng.choice(["revise", "having"]) if is_free else ""
        has_array_input = not stage.parent or chain.stages[stage.parent].arrays
        choices: dict[str, tuple[float, Object]] = {
            "export": (0.4, {"export": True}),
            "revise": (0.4 * (revise_or_having == "revise"), {"updates": "revise"}),
            "having": (0.3 * (revise_or_having == "having" and not has_counter(chain)), {"above": 6 if stage.size < DAY else 30}),
            "rollup": (0.2 * (not stage.parent and not stage.sessions and not stage.empty), {"rollup": 2 * DAY}),
            "arrays": ((0.6 if stage.parent else 0.25) * (has_array_input and not stage.empty and not stage.reads_updates), {"arrays": True}),
            "missing": (0.2, {"missing": True}),
        }
        for option, (probability, changes) in choices.items():
            if rng.random() < probability:
                edit(chain, stage, **changes)
                chain.features.add(option)


def draw_record(rng: random.Random, chain: Chain, customer: str, at: int, fault: str = "") -> Record:
    """The readings of a counter grow with time. Times are odd seconds, so they are never on a boundary."""
    at += 1000 - at % 2000
    v = 1000 + (at - BEGIN) // MINUTE if has_counter(chain) else rng.randint(1, 40 if fault else 20)
    return Record(at, customer, v, at, fault)


def draw_records(rng: random.Random, chain: Chain) -> None:
    """Customer c falls silent for a while. A large record before each pause passes every condition, and closes windows."""
    silence = BEGIN + rng.randrange(12, 24) * HOUR
    for customer in CUSTOMERS:
        at = BEGIN + rng.randrange(6 * HOUR)
        while at < END - HOUR:
            if customer != "c" or not silence <= at < silence + 2 * DAY:
                chain.records.append(draw_record(rng, chain, customer, at))
            at += MINUTE + rng.randrange(rng.choice([2, 6, 16]) * HOUR)
    chain.records = [record for record in chain.records if all(not 0 <= pause - record.at <= MINUTE for pause in PAUSES)]
    chain.records += [Record(pause - 1000, "last", 5000, pause - 1000) for pause in PAUSES]
    chain.records.sort()


def changed_results(stage: Stage, before: chain_truth.Truth, after: chain_truth.Truth) -> list[Key]:
    old, new = before[stage.name], after[stage.name]
    return sorted(key for key in old | new if old.get(key) != new.get(key))


def subtlety(chain: Chain, record: Record) -> tuple[bool, bool]:
    """Reports whether a late record lowers the count of a stored result of the last stage, and whether it changes one of another day."""
    last = list(chain.stages.values())[-1]
    before = chain_truth.compute(chain, [])
    after = chain_truth.compute(replace(chain, records=[*chain.records, record]), [record])
    old, new = before[last.name], after[last.name]
    changed = [key for key in changed_results(last, before, after) if key in old]
    midnight = record.at - record.at % DAY
    is_lowered = any(new.get(key, {}).get("count", 0) < old[key].get("count", 0) for key in changed)
    return is_lowered, any(key.end <= midnight or key.start >= midnight + DAY for key in changed)


def draw_late_record(rng: random.Random, chain: Chain) -> Record:
    """Most lie near midnight, and half of them were booked on the day before."""
    spread = rng.choice([3 * HOUR, 6 * HOUR, DAY])
    at = BEGIN + rng.randrange(1, DAYS - 1) * DAY + rng.randrange(-spread, spread)
    record = draw_record(rng, chain, rng.choice([*CUSTOMERS, *CUSTOMERS, "ghost"]), max(at, chain.cut), LATE)
    return record._replace(booked=record.booked - rng.choice([0, DAY]))


def send_late_records(rng: random.Random, chain: Chain) -> bool:
    """The first is usually the most subtle of many."""
    for number in range(rng.choice([1, 1, 1, 2, 3])):
        candidates = [draw_late_record(rng, chain) for _ in range(40 if number == 0 and rng.random() < 0.8 else 1)]
        record = max(candidates, key=partial(subtlety, chain))
        if all(other.at != record.at for other in chain.records):
            chain.records.append(record)
    return True


def rename_sink(rng: random.Random, chain: Chain, under_old_release: bool = False) -> bool:
    """The readers follow at once. Some keep reading the old sink too, which then holds their windows open."""
    stage = rng.choice([chain.first, rng.choice(list(chain.stages.values()))])
    step = rng.randrange(1, chain.upgrade) if under_old_release else rng.choice([1, 2, 2, LATE_STEP])
    edit(chain, stage, step, renamed=True)
    if not chain.readers(stage):
        edit(chain, stage, export=True)
    for reader in chain.readers(stage):
        if rng.random() < 0.6:
            edit(chain, reader, step, reads_old_sink=True)
            chain.features.add("reader of both sinks")
        else:
            chain.features.add("reader of only the new sink")
    return True


def edit_formula(rng: random.Random, chain: Chain, is_later: bool) -> bool:
    stages = [stage for stage in chain.stages.values() if bool(stage.parent) == is_later]
    if not stages or (has_counter(chain) and not is_later):  # A counter would take the jump for a glitch or a restart.
        return False
    edit(chain, rng.choice(stages), rng.choice([1, CLOSING_STEP, CLOSING_STEP, LATE_STEP, LATE_STEP, UNDEPLOYED]), scale=2)
    return True


def correct_row(rng: random.Random, chain: Chain) -> bool:
    stage = rng.choice([list(chain.stages.values())[-1], rng.choice(list(chain.stages.values()))])
    edit(chain, stage, export=True)
    chain.corrected = stage.name
    return True


def expire_source(_: random.Random, chain: Chain) -> bool:
    chain.cut = BEGIN + DAY
    return not any(stage.sessions for stage in chain.stages.values())


def hide_warning(rng: random.Random, chain: Chain, fault: str) -> bool:
    """A large record goes uncounted, and no result of its window carries the warning."""
    first = chain.first
    if not chain_truth.is_plain(first) or has_counter(chain) or first.rollup or (fault == UNEXPECTED and first.updates):
        return False
    record = draw_record(rng, chain, STRANGER if fault == MISS else "a", BEGIN + rng.choice([2, 4]) * DAY + rng.randrange(DAY - MINUTE), fault)
    if fault == MISS:
        edit(chain, first, lookup=True)
    else:
        edit(chain, first, expects=True, above=first.above or 6)
    elsewhere = [other for other in chain.records if other.at // first.size != record.at // first.size]
    chain.records = sorted([*elsewhere, record._replace(v=200)])
    return True


RENAMED_UNDER_OLD = "sink renamed under the last release"
# An event returns False if it does not suit the chain.
EVENTS: dict[str, Callable[[random.Random, Chain], bool]] = {
    "renamed sink": rename_sink,
    RENAMED_UNDER_OLD: partial(rename_sink, under_old_release=True),
    "edited first stage": partial(edit_formula, is_later=False),
    "edited later stage": partial(edit_formula, is_later=True),
    "row corrected by hand": correct_row,
    "expired source": expire_source,
    MISS: partial(hide_warning, fault=MISS),
    UNEXPECTED: partial(hide_warning, fault=UNEXPECTED),
    LATE: send_late_records,
}
ANY = ""
THEMES: list[tuple[str, list[str]]] = [
    ("one pipeline", ["renamed sink"]),
    ("days that are revised", ["edited later stage", LATE]),
    ("sessions feed days", [LATE]),
    ("an alert on silence", ["expired source"]),
    ("one pipeline", ["row corrected by hand", LATE]),
    ("hours and days", [RENAMED_UNDER_OLD]),
    ("a counter over maxima", [LATE]),
    ("an alert downstream", [LATE]),
    ("an alert on a total", [UNEXPECTED]),
    ("hopping windows feed days", [LATE]),
    ("days with their own event time", [LATE]),
    ("a counter over maxima", []),
    ("hours and days", [LATE]),
    ("hours feed sessions", [LATE]),
    ("one pipeline", [MISS]),
    ("an alert on a total", [MISS]),
    ("hours and days", ["expired source"]),
    ("hours and days", ["renamed sink"]),
    ("a reader of the updates topic", ["edited later stage", LATE]),
    ("days that are revised", ["row corrected by hand", LATE]),
    ("an alert on silence downstream", [LATE]),
    ("one pipeline", [LATE]),
    ("days that are revised", [LATE]),
    ("three stages", [LATE]),
    ("a counter feeds days", [LATE]),
    ("days with empty windows", [LATE]),
    ("a gauge over maxima", [LATE]),
    ("sessions feed days", [LATE]),
    ("hours feed sessions", [LATE]),
    ("a counter feeds days", []),
    (ANY, []),
    (ANY, [LATE]),
    (ANY, [RENAMED_UNDER_OLD, LATE]),
    (ANY, ["renamed sink", LATE]),
    (ANY, ["edited first stage", LATE]),
    (ANY, ["edited later stage", LATE]),
    (ANY, ["row corrected by hand", LATE]),
    (ANY, ["expired source", LATE]),
    (ANY, [MISS]),
    (ANY, [UNEXPECTED]),
]
FEATURES = [*SHAPES, *OPTIONS, *EVENTS, "reader of both sinks", "reader of only the new sink", UPGRADED]


def draw_chain(rng: random.Random, name: str, seed: int) -> Chain | None:
    """Returns None if the chain that it has drawn does not suit the theme."""
    shape, events = THEMES[seed % len(THEMES)]
    shape = shape or rng.choice(list(SHAPES))
    stages = [replace(stage, name=f"{name}-{stage.name}", parent=stage.parent and f"{name}-{stage.parent}") for stage in SHAPES[shape]]
    chain = Chain(name, {shape, *events}, [{stage.name: stage for stage in stages} for _ in STEPS])
    if RENAMED_UNDER_OLD in events or rng.random() < 0.1:
        chain.upgrade = rng.choice([CLOSING_STEP, LATE_STEP])
        chain.features.add(UPGRADED)
    draw_options(rng, chain)
    draw_records(rng, chain)
    return chain if all(EVENTS[event](rng, chain) for event in events) else None


def spoilt_results(chain: Chain, stage: Stage) -> list[Key]:
    """Returns the results of a stage that the faulty records have made wrong."""
    return changed_results(stage, chain_truth.compute(chain, []), chain_truth.compute(chain, chain.faulty))


def draw_narrow_audit(rng: random.Random, chain: Chain) -> Audit:
    """The range is one window of a wrong result, or one day of it, preferably without the record that has made it wrong."""
    stage = rng.choice([stage for stage in chain.stages.values() if not chain.readers(stage)])
    spoilt = spoilt_results(chain, stage) or spoilt_results(chain, chain.first)
    length = DAY if stage.sessions else max(DAY, stage.size)
    starts = sorted({at - at % length for key in spoilt for at in (key.start, key.end - 1)})
    starts = [start for start in starts if max(BEGIN, chain.cut) <= start < END]
    elsewhere = [start for start in starts if not any(start <= record.at < start + length for record in chain.faulty)]
    start = rng.choice(rng.choice([elsewhere, elsewhere, starts]) or starts or range(BEGIN + (2 * DAY if chain.cut else 0), END, length))
    return Audit(start, start + length)


def with_selection(rng: random.Random, chain: Chain, audit: Audit) -> Audit:
    """Adds --window or --only."""
    stages = list(chain.stages.values())
    sizes = [size for stage in stages if not stage.sessions for size in stage.sizes]
    if rng.random() < 0.65:
        return audit._replace(window=rng.choice([sizes[-1], sizes[-1], rng.choice(sizes)]))
    return audit._replace(only=tuple(stage.name for stage in rng.sample(stages, rng.randint(1, max(1, len(stages) - 1)))))


def draw_probe(rng: random.Random, chain: Chain) -> Audit:
    """Returns an audit whose repairs nobody runs. It tries to get a pass that it does not deserve, or one after retention."""
    if chain.cut and len(chain.stages) > 1:
        return Audit(BEGIN, END, window=DAY)
    return draw_narrow_audit(rng, chain)


def draw_scripts(rng: random.Random, chain: Chain) -> list[Audit]:
    """Returns the audits of two scripts that run their repairs. The first selects a part, and the second mostly everything."""
    whole = Audit(chain.cut or BEGIN, END)
    narrow = draw_narrow_audit(rng, chain)
    first = rng.choice([narrow, with_selection(rng, chain, narrow), with_selection(rng, chain, rng.choice([narrow, whole]))])
    second = rng.choice([whole, whole, whole if chain.cut else Audit(), with_selection(rng, chain, whole), whole])
    if chain.cut:  # The user vouches for the days that remain.
        return [audit._replace(more=("--complete-from", "earliest")) for audit in (first, second)]
    has_no_database = rng.random() < (0.4 if chain.corrected else 0.1)
    return [first._replace(more=("--no-database",) if has_no_database else ()), second]


def draw_corrected_row(rng: random.Random, chain: Chain) -> Key:
    """Chooses a row in a window that a late record belongs to, if there is one."""
    stage = chain.stages[chain.corrected]
    written = sorted(chain_truth.compute(chain, [])[stage.name])
    windows = {key[:3] for key in spoilt_results(chain, stage)}
    return rng.choice([key for key in written if key[:3] in windows] or written)
