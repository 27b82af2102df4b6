"""Compares a sink with Python's statistics, which works with exact fractions.

Every result has to have the right count, no warning, and each statistic of each number and boolean at its full length.
Computing all values would take hours, so they are compared in a sample of each sink's windows.
"""

import functools
import io
import json
import math
import random
import statistics
from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from typing import Any, NamedTuple

import fastavro
import harness
import registries
from confluent_kafka import Message
from harness import Object, expect
from quartile import quartile
from shapes import NO_VALUE, Field, Topic

REGISTRY = registries.client(harness.SINK_REGISTRY)

# Each statistic has the number of values that it needs, and its definition.
STATISTICS: dict[str, tuple[int, Callable[[list[float]], float]]] = {
    "min": (1, min),
    "q1": (1, lambda values: quartile(values, 1)),
    "mean": (1, statistics.mean),
    "median": (1, statistics.median),
    "stdev": (2, statistics.stdev),
    "q3": (1, lambda values: quartile(values, 3)),
    "max": (1, max),
}
MOST_VALUES = 10_000  # If an array has more values than this in one window, only some of its elements are compared.
SOME_ELEMENTS = 4  # These are compared in addition to the first and the last.

Windows = dict[int, list[Object]]  # The readings that were sent, by the start of their window in seconds.


class Sink(NamedTuple):
    name: str
    source: Topic
    size: int  # seconds
    operations: list[str]

    def numeric_fields(self) -> list[Field]:
        return [field for field in self.source.fields if field.type != "string"]


class Result(NamedTuple):
    values: Object
    warnings: str

    def start(self) -> float:
        return self.values["time"] - self.values["window_size"] / 2


@functools.cache
def sink_schema(schema_id: int) -> Any:
    return fastavro.parse_schema(json.loads(REGISTRY.get_schema(schema_id).schema_str or ""))


def decode(message: Message) -> Result:
    value = message.value() or b""
    expect(value, f"{message.topic()} has a tombstone")
    values: Any = fastavro.schemaless_reader(io.BytesIO(value[5:]), sink_schema(int.from_bytes(value[1:5], "big")), None)
    headers: Object = dict(message.headers() or [])
    return Result(values, headers.get("aggrun-warnings", b"").decode())


def result_name(operation: str, field: Field) -> str:
    return f"{operation}_{field.name}_each" if field.is_array else f"{operation}_{field.name}"


def agrees(operation: str, got: float | None, want: float | None, values: list[float]) -> bool:
    if got is None or want is None or operation in ("min", "max"):
        return got == want
    if operation == "stdev":
        return math.isclose(got, want, rel_tol=1e-9)
    # Values can cancel each other, so the rounding of a mean or a quartile is relative to the largest of them.
    return abs(got - want) <= 1e-12 * max(map(abs, values))


class Judge:
    def __init__(self, seed: int) -> None:
        self.dice = random.Random(seed)
        self.tally: Counter[str] = Counter()

    def sample(self, starts: list[int]) -> set[int]:
        """Picks the first window, in which even the slowest topic has two records, and two others."""
        first, *rest = sorted(starts)
        return {first, *self.dice.sample(rest, min(2, len(rest)))}

    def faults(self, sink: Sink, results: Iterable[Result], sent: Windows, due: list[int], sampled: set[int]) -> Iterator[str]:
        """Yields what is wrong with a sink. The windows in `due` have to be there, and the others of `sent` may still be open."""
        lengths = {result_name(operation, field): field.length for field in sink.numeric_fields() for operation in sink.operations}
        names = lengths.keys() | {"time", "window_size", "count"}
        arrays = {name: length for name, length in lengths.items() if length != 1}
        seen = set()
        for result in results:
            self.tally["results"] += 1
            start, values = result.start(), result.values
            if start in seen:
                yield f"window {start} was written twice"
            seen.add(start)
            if result.warnings:
                yield f"window {start} has the warning {result.warnings}"
            if start not in sent or values["window_size"] != sink.size:
                yield f"window {start} of {values['window_size']} s has a result, but had no records"
                continue
            readings = sent[int(start)]
            if values["count"] != len(readings):
                yield f"window {start} counts {values['count']} records, want {len(readings)}"
            if values.keys() != names:
                yield f"window {start} has gained or lost the fields {sorted(values.keys() ^ names)[:5]}"
            elif cut := [name for name, length in arrays.items() if len(values[name]) != length]:
                yield f"{cut[0]} of window {start} has {len(values[cut[0]])} elements, want {arrays[cut[0]]}"
            elif start in sampled:
                self.tally["sampled"] += 1
                yield from (f"window {start}: {fault}" for fault in self.wrong_values(sink, values, readings))
        yield from (f"window {start} is missing" for start in due if start not in seen)

    def wrong_values(self, sink: Sink, result: Object, readings: list[Object]) -> Iterator[str]:
        for field in sink.numeric_fields():
            column = [reading[field.name] for reading in readings]
            for position in self.positions(field, len(readings)):
                cells = column if position is None else [array[position] for array in column]
                values = [float(cell) for cell in cells if not math.isnan(cell) and cell != NO_VALUE]
                for operation in sink.operations:
                    self.tally["values"] += 1
                    least, compute = STATISTICS[operation]
                    want = compute(values) if len(values) >= least else None
                    name = result_name(operation, field)
                    got = result[name]
                    if position is not None:
                        name = f"{name}[{position}]"
                        got = None if math.isnan(got[position]) else got[position]  # An Avro array has NaN in place of null.
                    if not agrees(operation, got, want, values):
                        yield f"{name} is {got!r}, want {want!r} from {len(values)} values"

    def positions(self, field: Field, records: int) -> Iterable[int | None]:
        """Returns the elements of a field that are compared. None stands for a plain value."""
        if not field.is_array:
            return [None]
        if field.length * records <= MOST_VALUES:
            return range(field.length)
        return sorted({0, field.length - 1, *self.dice.choices(range(field.length), k=SOME_ELEMENTS)})


def check_itself(sink: Sink, result: Result, readings: list[Object]) -> int:
    """Damages a result that has passed, expects each kind of damage to be found, and returns the number of kinds."""
    start = int(result.start())
    array = next(field for field in sink.numeric_fields() if field.is_array)
    plain = next(field for field in sink.numeric_fields() if not field.is_array)

    def with_value(name: str, value: object) -> list[Result]:
        return [result._replace(values=result.values | {name: value})]

    def with_last_element(operation: str, *elements: float) -> list[Result]:
        name = result_name(operation, array)
        return with_value(name, [*result.values[name][:-1], *elements])

    def faults(results: list[Result]) -> list[str]:
        return list(Judge(0).faults(sink, results, {start: readings}, [start], {start}))

    # Each edit has to change a value, even that of a sensor which is stuck or has failed.
    def moved(operation: str, by: float) -> float:
        last = result.values[result_name(operation, array)][-1]
        return 0.0 if math.isnan(last) else last + by * max(abs(last), 1)

    lost = result_name("mean", plain)
    damages = {
        "a missing window": [],
        "a window that is written twice": [result, result],
        "an extra window": [result, *with_value("time", result.values["time"] - sink.size)],
        "a warning": [result._replace(warnings="windows-partial")],
        "a lost record": with_value("count", len(readings) - 1),
        "a lost field": [result._replace(values={name: value for name, value in result.values.items() if name != lost})],
        "a field of another topic": with_value("mean_other", 1.0),
        "a NaN in place of a plain value": with_value(lost, math.nan),
        "an array that is left out": with_value(result_name("min", array), []),
        "an array that lacks its last element": with_last_element("min"),
        "the last bits of a maximum": with_last_element("max", moved("max", 1e-15)),
        "the ninth digit of a mean": with_last_element("mean", moved("mean", 1e-8)),
        "the eighth digit of a deviation": with_last_element("stdev", moved("stdev", 1e-7)),
    }
    expect(not faults([result]), "the judge rejects the result that it is to be tried on")
    for what, damaged in damages.items():
        expect(faults(damaged), f"the judge overlooks {what}")
    return len(damages)
