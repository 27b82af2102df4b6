"""Describes a chain of pipelines together with six days of its records, and writes its spec.

Times and durations are milliseconds. The history of a chain has five steps, and a worker runs after all but the last:

    steps 0 and 1   end at 14:07 on days 1 and 3
    step 2          has the remaining records, and its worker closes all windows
    step 3          has the late records
    step 4          has at most an edit, which is not deployed when the audit begins
"""

from dataclasses import dataclass, field
from typing import NamedTuple

from generator import BEGIN, HOUR, MINUTE, duration
from harness import FOR_EVER, Object

DAY = 24 * HOUR
DAYS = 6
END = BEGIN + DAYS * DAY
STEPS = range(5)
CLOSING_STEP, LATE_STEP, UNDEPLOYED = STEPS[2:]
PAUSES = [BEGIN + day * DAY + 14 * HOUR + 7 * MINUTE for day in (1, 3)] + [END]
CUSTOMERS = ["a", "b", "c"]
STRANGER = "stranger"  # The lookup table lacks this customer, although its price is 1 like that of all others.
SENTINEL = -999
LATE, MISS, UNEXPECTED = "late record", "lookup miss", "value that fails expect"


class Record(NamedTuple):
    at: int
    customer: str
    v: int  # This is the true value, even if the producer sends SENTINEL.
    booked: int  # A later stage can take its event time from the least of these times.
    fault: str = ""  # This says why a worker does not count the true value.

    def fields(self, is_mended: bool = False) -> Object:
        v = SENTINEL if self.fault == UNEXPECTED and not is_mended else self.v
        return {"at": self.at, "customer": self.customer, "v": v, "booked": self.booked, "wave": [self.v, 1]}


@dataclass(frozen=True)
class Stage:
    """One version of a pipeline. It groups by customer, and computes `total` from the v or the `total` of its input."""

    name: str
    parent: str = ""  # The first stage has none.
    size: int = DAY  # For sessions, this is the gap.
    advance: int = 0  # Only hopping windows have one.
    sessions: bool = False
    rollup: int = 0
    function: str = "sum"
    scale: int = 1
    empty: bool = False
    above: int = 0  # Unless this is 0, a result needs a greater total.
    only_silence: bool = False  # A result needs a count of 0.
    own_time: bool = False
    arrays: bool = False
    missing: bool = False  # The spec names a value for missing ones, which no record has.
    updates: str = ""  # This is "revise", "every" or nothing.
    reads_updates: bool = False
    export: bool = False
    lookup: bool = False
    expects: bool = False
    renamed: bool = False
    reads_old_sink: bool = False  # After its parent's sink was renamed, the stage reads both.

    @property
    def is_counter(self) -> bool:
        return self.function in ("increase", "delta")

    @property
    def carries(self) -> bool:
        """Whether a window continues from earlier ones."""
        return self.is_counter or self.empty

    @property
    def sizes(self) -> list[int]:
        return [self.size, self.rollup] if self.rollup else [self.size]

    @property
    def table(self) -> str:
        return self.name.replace("-", "_")

    def sink(self, size: int, renamed: bool | None = None) -> str:
        prefix = self.name + ("-new" if (self.renamed if renamed is None else renamed) else "-out")
        return f"{prefix}-{duration(size)}" if self.rollup else prefix


@dataclass
class Chain:
    name: str  # The source has this name too.
    features: set[str]
    versions: list[dict[str, Stage]]  # Each step has the stages by their names, and a parent comes before its readers.
    records: list[Record] = field(default_factory=list)
    upgrade: int = 0  # The last release runs the steps before this one.
    cut: int = 0  # Retention deletes the records before this time, once all windows are closed.
    corrected: str = ""  # A person corrects a row in the table of this stage.

    @property
    def stages(self) -> dict[str, Stage]:
        """The stages as the audit finds them."""
        return self.versions[-1]

    @property
    def first(self) -> Stage:
        return next(iter(self.stages.values()))

    @property
    def faulty(self) -> list[Record]:
        return [record for record in self.records if record.fault]

    def lineage(self, stage: Stage) -> list[Stage]:
        """Returns a stage and its earlier stages, ending with the first."""
        return [stage, *self.lineage(self.stages[stage.parent])] if stage.parent else [stage]

    def readers(self, stage: Stage) -> list[Stage]:
        return [other for other in self.stages.values() if other.parent == stage.name]

    def follows(self, stage: Stage) -> bool:
        """Reports whether a stage closes its windows in step with the source. The others wait until all are closed."""
        return not any(s.own_time or s.reads_updates or (s.parent and (s.sessions or self.stages[s.parent].sessions)) for s in self.lineage(stage))

    def has_left_sink(self, stage: Stage, step: int = UNDEPLOYED) -> bool:
        """Reports whether a stage reads only the new sink of its parent by some step."""
        version = self.versions[step]
        return bool(stage.parent) and version[stage.parent].renamed and not version[stage.name].reads_old_sink

    def array_field(self, stage: Stage) -> str:
        """Returns the name of the array in the results of a stage."""
        depth = len(self.lineage(stage))
        return "sum_" * depth + "wave" + "_each" * depth

    def spec(self, step: int) -> Object:
        return {name: self.pipeline_spec(stage, step) for name, stage in self.versions[step].items()}

    def source_spec(self, stage: Stage, step: int) -> Object:
        source: Object = {"format": "json"}
        if parent := self.versions[step].get(stage.parent):
            sinks = [parent.sink(parent.size, renamed=False)] if parent.renamed and stage.reads_old_sink else []
            source["topics"] = [sink + ("-updates" if stage.reads_updates else "") for sink in [*sinks, parent.sink(parent.size)]]
        else:
            source |= {"topics": self.name, "time": {"field": "at", "unit": "ms"}}
        optional = [
            (stage.own_time, "time", {"field": "booked", "unit": "ms"}),
            (stage.arrays, "fields", [f"{self.array_field(parent) if parent else 'wave'}[:]"]),
            (stage.missing, "missing", [-1]),
            (stage.lookup, "lookup", {"plan": {"file": "prices.csv", "key": "customer"}}),
            (stage.lookup and not stage.above, "where", "plan.price > 0"),
            (stage.expects, "expect", "v >= 0"),
        ]
        return source | {name: value for applies, name, value in optional if applies}

    def pipeline_spec(self, stage: Stage, step: int) -> Object:
        window: Object = {"session" if stage.sessions else "size": duration(stage.size)}
        window |= {"advance": duration(stage.advance)} if stage.advance else {}
        window |= {"empty": True} if stage.empty else {}
        window["grace"] = "1s" if self.follows(stage) else "10d"  # Without grace, the late records would make a run fail.

        argument = "total" if stage.parent else "v * plan.price" if stage.lookup else "v"
        aggregates = {"total": f"{stage.function}({argument})" + (f" * {stage.scale}" if stage.scale != 1 else "")}
        if any(reader.own_time for reader in self.readers(stage)):
            aggregates["booked"] = "min(booked)"
        topic = stage.sink(stage.size).rpartition("-")[0] + "-{size}" if stage.rollup else stage.sink(stage.size)
        optional = [
            (stage.rollup, "rollups", [duration(stage.rollup)]),
            (stage.arrays, "operations", ["sum"]),
            (stage.arrays, "min_sample_size", 1),
            (stage.above, "having", f"total > {stage.above}"),
            (stage.only_silence, "having", "count == 0"),
            # The clock decides what can be revised, and the events have fixed dates.
            (stage.updates, "updates", {"revise": "9000d"} if stage.updates == "revise" else {"every": "1s"}),
            (stage.export, "export", stage.table),
        ]
        return {
            "source": self.source_spec(stage, step),
            "group_by": "customer",
            "window": window,
            "idle": "off",
            "aggregates": aggregates,
            "sink": {"topic": topic, "partitions": 1, "config": FOR_EVER},
        } | {name: value for applies, name, value in optional if applies}


class Audit(NamedTuple):
    """What a user asks of an audit."""

    begin: int = 0  # Without bounds, it checks from earliest to latest.
    end: int = 0
    window: int = 0
    only: tuple[str, ...] = ()
    more: tuple[str, ...] = ()  # These are further flags.
