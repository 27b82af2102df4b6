"""Draws a small random pipeline together with one day of its records, and writes its spec.

Times and durations are milliseconds. The day has this course:

    01:00 to 04:00   retention may later cut the logs somewhere in this period
    12:00            from here on, every window is complete whatever was cut
    18:00            the first run of the worker ends, and leaves partial results
    24:00            the ordinary records end
    30:10            one more record in each partition closes all earlier windows, and opens new ones
"""

import random
from dataclasses import dataclass, field, replace
from typing import NamedTuple

from harness import FOR_EVER, Object

MINUTE = 60_000
HOUR = 60 * MINUTE
BEGIN = 1759276800_000  # This is 1 October 2025.
NOON = BEGIN + 12 * HOUR
PAUSE = BEGIN + 18 * HOUR
END = BEGIN + 24 * HOUR
CLOSING = END + 6 * HOUR + 10 * MINUTE
MAX_GAP = HOUR  # Counters report more often than this, so no series is forgotten.
SESSION_MAX = 2 * HOUR

# A customer decides the region and the partition of a record. The ghost has records only where a fault plants them.
REGIONS = {"acme": 1, "o'brien": 2, "zoë & co": 1, "007": None, "initech": 2, "ghost": 9, "last0": 7, "last1": 7, "last2": 7}
CUSTOMERS = list(REGIONS)[:5]

AGGREGATES = {
    "total": "sum(v)",
    "mean_price": "mean(price)",
    "middle": "median(v)",
    "best_tip": "max(tip)",
    "kinds": "count_distinct(item)",
    "last_item": "last(item)",
    "items": "collect_set(item, 10)",
    "cost": "sum(v * plan.factor)",
    "growth": "increase(meter)",
}
COLUMN_TYPES = {
    "total": ["numeric(12, 2)", "numeric(12, 1)", "real"],
    "mean_price": ["numeric(12, 2)", "numeric", "real"],
    "count": ["integer", "numeric(9, 1)"],
    "items": ["jsonb"],
    "customer": ["varchar(20)"],
    "region": ["integer"],
}

WINDOWS = ["tumbling", "hopping", "sessions", "spans"]
FORMATS = ["json", "avro", "influx"]
# Each feature has a probability, the features that it needs, and those that it excludes. The exclusions are those of
# docs/reference/exceptions.md, and the first stages whose results cannot be added up or followed.
OPTIONAL: dict[str, tuple[float, set[str], set[str]]] = {
    "time field": (0.7, set(), set()),
    "time zone": (0.2, {"tumbling"}, set()),
    "session max": (0.6, {"sessions"}, set()),
    "where": (0.3, set(), set()),
    "unique": (0.3, set(), set()),
    "lookup": (0.3, set(), set()),
    "rollups": (0.35, set(), {"sessions", "spans"}),
    "two stages": (0.35, {"tumbling"}, {"influx"}),
    "partitions": (0.5, set(), set()),
    "shard: partition": (0.35, {"partitions"}, set()),
    "revisions": (0.25, set(), {"sessions", "spans"}),
    "partials": (0.3, set(), {"sessions", "spans"}),
    "counters": (0.3, set(), {"revisions"}),
    "having": (0.25, set(), {"revisions"}),
    "top": (0.35, set(), {"sessions", "revisions", "partials", "shard: partition"}),
    "timestamps": (0.3, set(), {"influx"}),
    "export": (0.65, set(), {"influx"}),
    "own column types": (0.4, {"export"}, set()),
    "table for each size": (0.4, {"export", "rollups"}, set()),
    "cut source": (0.25, set(), set()),
    "cut results": (0.15, set(), set()),
}
FEATURES = [*WINDOWS, *FORMATS, *OPTIONAL, "no groups"]


@dataclass(frozen=True)
class Record:
    at: int
    arrival: int  # The records of a topic are in the order of this time.
    partition: int
    fields: Object
    late: bool = False  # All its windows have been written when it arrives.


class Plan(NamedTuple):
    """A row of the lookup table."""

    customer: str
    since: int  # This is 0 if the row has always applied.
    tier: str
    factor: int


@dataclass
class Case:
    """A pipeline, perhaps with a second stage. The pipeline, its source and its table are all called `name`."""

    name: str
    features: set[str]
    partitions: int
    sink_partitions: int
    sink_time: str
    size: int  # For sessions this is the gap, and spans do not use it.
    advance: int
    rollups: list[int]
    stage_size: int
    least_count: int  # This is the threshold of having.
    winners: int
    restart: int  # All counters start again from zero at this time.
    cut: int
    tiers: dict[str, str]  # The lookup table gives each customer a tier.
    most_count: int = 0  # This is an upper bound in having, unless it is 0.
    edited_plans: list[Plan] = field(default_factory=list)
    group_by: list[str] = field(default_factory=list)
    aggregates: list[str] = field(default_factory=list)
    column_types: dict[str, str] = field(default_factory=dict)
    spans: list[tuple[int, int]] = field(default_factory=list)
    records: list[Record] = field(default_factory=list)

    def has(self, *features: str) -> bool:
        """Reports whether the case has any of the features."""
        return not self.features.isdisjoint(features)

    @property
    def stage(self) -> str:
        """The name of the second stage, which is also that of its sink and its table."""
        return self.name + "-stage"

    def sink(self, size: int) -> str:
        return f"{self.name}-out" if self.has("sessions", "spans") else f"{self.name}-{duration(size)}"

    def sizes(self) -> dict[str, int]:
        """Returns the window size of each sink."""
        sizes = {self.sink(size): size for size in [self.size, *self.rollups]}
        return sizes | ({self.stage: self.stage_size} if self.has("two stages") else {})

    def table(self, sink: str) -> str:
        own_table = sink == self.stage or self.has("table for each size")
        return (sink if own_table else self.name).replace("-", "_")

    def latest_topic(self, sink: str) -> str:
        """Returns the topic that has the latest version of each result of a sink."""
        return sink + "-updates" if self.has("partials", "revisions") and sink != self.stage else sink

    def groups(self, sink: str) -> list[str]:
        """Returns the names that the groups have in the results. A second stage keeps only the first one."""
        names = [name.removeprefix("$").replace(".", "_") for name in self.group_by]
        if sink == self.stage:
            return names[:1]
        return names + (["batch"] if self.has("spans") else [])

    def plan(self, customer: str, at: int) -> Plan:
        """Returns the row of the lookup table for a record. Of two rows with the same date, the later edit counts."""
        edits = [plan for plan in reversed(self.edited_plans) if plan.customer == customer and plan.since <= at]
        return max(edits, key=lambda plan: plan.since, default=Plan(customer, 0, self.tiers[customer], len(customer)))

    def with_record(self, record: Record) -> Case:
        return replace(self, records=sorted([*self.records, record], key=lambda r: r.arrival))


def duration(time: int) -> str:
    return f"{time // HOUR}h" if time % HOUR == 0 else f"{time // MINUTE}m"


def draw_features(rng: random.Random) -> set[str]:
    features = {*rng.choices(WINDOWS, [9, 3, 3, 3]), *rng.choices(FORMATS, [3, 1, 1])}
    for feature, (probability, needs, excludes) in OPTIONAL.items():
        if needs <= features and not excludes & features and rng.random() < probability:
            features.add(feature)
    return features


def draw_record(rng: random.Random, case: Case, customer: str, at: int, **fields: object) -> Record:
    """Returns a record that arrives within the grace period. Its v is a multiple of a quarter, so sums are exact."""
    number = list(REGIONS).index(customer)
    running_since = case.restart if at >= case.restart else BEGIN - 100 * HOUR
    drawn = {
        "id": f"{rng.getrandbits(64):x}",
        "at": at,
        "customer": customer,
        "region": REGIONS[customer],
        "status": "paid",
        "v": rng.randint(-8, 80) / 4,
        "price": rng.randint(1, 9999) / 100,
        "tip": rng.choice([None, None, rng.randint(0, 5)]),
        "item": rng.choice(["tea", "rye bread", "42", "crème"]),
        "meter": (at - running_since) // 1000 * (number + 1),
    }
    return Record(at, at + rng.randrange(2 * MINUTE), number % case.partitions, drawn | fields)


def draw_records(rng: random.Random, case: Case) -> list[Record]:
    by_time: dict[int, Record] = {}  # No two events share a time, so the last one of a window is well defined.
    pauses = [10, 25, 25] if case.has("counters") else [10, 30, 100]
    for customer in CUSTOMERS[: rng.randint(3, 5)]:
        at = BEGIN + rng.randrange(20 * MINUTE)
        while at < END:
            if at not in by_time:
                by_time[at] = draw_record(rng, case, customer, at)
                at += 5 * MINUTE + rng.randrange(rng.choice(pauses) * MINUTE)
            # Some events lie exactly on the boundary of a window or a span.
            at += -at % (10 * MINUTE) if at not in by_time and rng.random() < 0.1 else 1
    records = list(by_time.values())
    if case.has("unique"):
        records += [replace(r, arrival=r.arrival + rng.randrange(2 * MINUTE)) for r in rng.sample(records, 15)]
    if case.has("where"):
        records += [draw_record(rng, case, rng.choice(CUSTOMERS), rng.randrange(BEGIN, END), status="void") for _ in range(15)]
    # The records of a second stage have to be on time, since it does not follow the revisions of the first.
    if case.has("revisions") and not case.has("two stages"):
        for _ in range(3):
            record = draw_record(rng, case, rng.choice(CUSTOMERS), rng.randrange(BEGIN, NOON + HOUR))
            records.append(replace(record, arrival=PAUSE + HOUR, late=True))
    records += [draw_record(rng, case, f"last{p}", CLOSING + p) for p in range(case.partitions)]
    return sorted(records, key=lambda r: r.arrival)


def draw_spans(rng: random.Random) -> list[tuple[int, int]]:
    """Returns spans that overlap in some cases, and otherwise touch or leave gaps."""
    spans = []
    gaps = rng.choice([[0, 0, 10, 50], [-20, 0, 30]])
    start = BEGIN + 30 * MINUTE
    while start < END - 2 * HOUR:
        end = start + rng.choice([30 * MINUTE, HOUR, rng.randrange(30 * MINUTE, 90 * MINUTE)])
        spans.append((start, end))
        start = end + rng.choice(gaps) * MINUTE
    return spans


def draw_case(rng: random.Random, name: str) -> Case:
    features = draw_features(rng)
    size = rng.choice([10, 20] if "sessions" in features else [5, 20, 30, 60, 60]) * MINUTE
    case = Case(
        name=name,
        features=features,
        partitions=rng.randint(2, 3) if "partitions" in features else 1,
        sink_partitions=rng.randint(1, 2),
        sink_time=rng.choice(["start", "middle", "end"]),
        size=HOUR if "hopping" in features else size,
        advance=rng.choice([15, 20, 30]) * MINUTE if "hopping" in features else size,
        rollups=sorted(rng.sample([2 * HOUR, 3 * HOUR, 4 * HOUR], rng.randint(1, 2))) if "rollups" in features else [],
        stage_size=rng.randint(1, 3) * HOUR,
        least_count=2 if "having" in features else 0,
        winners=rng.randint(1, 2),
        restart=rng.randrange(BEGIN, END),
        cut=BEGIN + rng.randrange(HOUR, 4 * HOUR),
        tiers={customer: rng.choice(["gold", "basic"]) for customer in REGIONS},
    )
    groupings = [["customer"], ["customer"], ["region", "customer"], ["region"]]
    if case.has("lookup"):
        groupings += [["plan.tier"], ["plan.tier", "customer"]] * 2
    if not case.has("top"):
        groupings.append([])
    case.group_by = rng.choice(groupings) + (["$partition"] if case.has("shard: partition") else [])
    if not case.group_by:
        features.add("no groups")

    plain = ["mean_price", "middle", "best_tip", "kinds", "last_item"] + ([] if case.has("influx") else ["items"])
    case.aggregates = ["total", *rng.sample(plain, rng.randint(1, 4))]
    if case.has("lookup"):
        case.aggregates.append("cost")
    if case.has("counters"):
        case.aggregates.append("growth")
    if case.has("own column types"):
        columns = ["count", *case.aggregates, *case.group_by]
        case.column_types = {column: rng.choice(COLUMN_TYPES[column]) for column in columns if column in COLUMN_TYPES}
    if case.has("spans"):
        case.spans = draw_spans(rng)
    case.records = draw_records(rng, case)
    return case


def lookup_table(case: Case) -> str:
    """The column since has Unix times. Only a spec that names it takes them into account."""
    plans = [case.plan(customer, 0) for customer in case.tiers] + [case.plan(plan.customer, plan.since) for plan in case.edited_plans]
    rows = [f"{plan.customer},{plan.since // 1000 or ''},{plan.tier},{plan.factor}\n" for plan in dict.fromkeys(plans)]
    return "customer,since,tier,factor\n" + "".join(rows)


def window_spec(case: Case) -> Object:
    if case.has("sessions"):
        return {"session": duration(case.size)} | ({"max": duration(SESSION_MAX)} if case.has("session max") else {})
    if case.has("spans"):
        overlap = any(later[0] < earlier[1] for earlier, later in zip(case.spans, case.spans[1:]))
        bounds = {"start": {"field": "began", "unit": "ms"}, "end": {"field": "ended", "unit": "ms"}}
        return {"from": case.name + "-spans", "keep": ["batch"], "wait": "2h", "overlap": overlap} | bounds
    if case.has("hopping"):
        return {"size": duration(case.size), "advance": duration(case.advance)}
    return {"size": duration(case.size)} | ({"timezone": "Asia/Kolkata"} if case.has("time zone") else {})


def pipelines_spec(case: Case) -> Object:
    def only_with(feature: str, **settings: object) -> Object:
        return settings if case.has(feature) else {}

    def without_empty(settings: Object) -> Object:
        return {name: value for name, value in settings.items() if value}

    [sink_format] = case.features.intersection(FORMATS)
    # The campaigns cut the partitions of a sink unevenly, as a limit on their size would.
    config = FOR_EVER | {"retention.bytes": str(2**30)}
    sink = {"format": sink_format, "time": case.sink_time, "partitions": case.sink_partitions, "config": config}
    sink |= only_with("timestamps", timestamps=True)
    first: Object = {
        "source": {
            "topics": case.name,
            "format": "json",
            **only_with("time field", time={"field": "at", "unit": "ms"}),
            **only_with("where", where='status != "void"'),
            **only_with("unique", unique="id" if case.has("revisions") else {"by": "id", "within": "2d"}),
            **only_with("lookup", lookup={"plan": {"file": case.name + ".csv", "key": "customer"}}),
        },
        "group_by": case.group_by,
        "window": window_spec(case) | {"grace": "5m"},
        "rollups": [duration(size) for size in case.rollups],
        "idle": "off",
        "aggregates": {name: AGGREGATES[name] for name in case.aggregates},
        # The clock decides what can be revised, and the events have fixed dates.
        "updates": only_with("partials", every="1s") | only_with("revisions", revise="9000d"),
        "sink": sink | {"topic": case.name + "-{size}" if case.rollups else case.sink(case.size)},
        **only_with("shard: partition", shard="partition"),
        **only_with("having", having=f"count >= {case.least_count}" + (f" and count <= {case.most_count}" if case.most_count else "")),
        **only_with("top", top={"n": case.winners, "by": "total", "rank": "place"}),
        **only_with("export", export=case.table(case.name) + ("_{size}" if case.has("table for each size") else "")),
    }
    if case.has("counters") and "customer" not in case.group_by:
        first["series"] = "customer"
    # With the default of max_gap, no window of the day would be far enough from the cut to be recomputed.
    if case.has("counters") and case.has("cut source") and not case.has("sessions"):
        first["max_gap"] = duration(MAX_GAP)
    if not case.has("two stages"):
        return {case.name: without_empty(first)}

    second = {
        "source": {"topics": case.sink(case.size)} | ({"registry": "sink"} if case.has("avro") else {"format": "json"}),
        "group_by": case.groups(case.stage),
        "window": window_spec(case) | {"size": duration(case.stage_size), "grace": "1s"},  # Without grace, a late input makes a run fail.
        "idle": "off",
        "aggregates": {"total": "sum(total)", "best": "max(total)"},
        "sink": sink | {"topic": case.stage},
        **only_with("export", export=case.table(case.stage)),
    }
    return {case.name: without_empty(first), case.stage: without_empty(second)}
