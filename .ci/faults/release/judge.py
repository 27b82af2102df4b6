"""Computes the results of a topic with Python's statistics, which works with exact fractions, and compares a sink with them."""

import copy
import functools
import io
import json
import math
import statistics
from collections import defaultdict
from collections.abc import Callable, Iterable
from typing import Any, NamedTuple

import fastavro
import harness
import registries
from confluent_kafka import Message
from harness import Object, expect
from instruments import CHANNELS

REGISTRY = registries.client(harness.SINK_REGISTRY)
OF_RECREATED_TOPIC = {"start-estimated", "windows-partial", "windows-uncertain"}

Windows = dict[int, Object]  # The values that are not null, by the start of their window in milliseconds.


class Result(NamedTuple):
    start: int
    values: Object | None  # A tombstone has none.
    warnings: str


def numbers(record: Object) -> Object:
    """Returns the readings of a record that the spec aggregates."""
    found: Object = {}
    for name, value in record.items():
        if isinstance(value, list):
            found |= {f"{name}_{i}": element for i, element in enumerate(value[:CHANNELS])}
        elif name == "enabled":
            found[name] = int(value)
        elif type(value) in (int, float) and name not in ("stamp", "seq"):
            found[name] = value
    return {name: value for name, value in found.items() if not math.isnan(value)}


def compute(records: Iterable[Object], size: int) -> Windows:
    by_window = defaultdict(list)
    for record in records:
        by_window[record["stamp"] // size * size].append(numbers(record))
    windows: Windows = {}
    for start, rows in by_window.items():
        windows[start] = values = {"count": len(rows)}
        for name in set().union(*rows):
            samples = [row[name] for row in rows if name in row]
            values[f"max_{name}"] = max(samples)
            values[f"mean_{name}"] = statistics.mean(samples)
            if len(samples) > 1:
                values[f"stdev_{name}"] = statistics.stdev(samples)
    return windows


@functools.cache
def sink_schema(schema_id: int) -> Any:
    text = REGISTRY.get_schema(schema_id).schema_str
    return fastavro.parse_schema(json.loads(text or ""))


def decode(message: Message) -> Result:
    headers: Object = dict(message.headers() or [])
    value = message.value()
    if value is None:
        return Result(int(headers["aggrun-withdrawn"].split(b"/")[0]) // 10**6, None, "")
    fields: Any = fastavro.schemaless_reader(io.BytesIO(value[5:]), sink_schema(int.from_bytes(value[1:5], "big")), None)
    values = {name: v for name, v in fields.items() if v is not None and name not in ("time", "window_size")}
    return Result(round(fields["time"] * 1000), values, headers.get("aggrun-warnings", b"").decode())


def latest(results: list[Result]) -> list[Result]:
    """Returns what remains for a consumer that applies rewritten results and tombstones."""
    return [result for result in {result.start: result for result in results}.values() if result.values is not None]


def agree(name: str, got: float, want: float) -> bool:
    """Only a mean or a deviation may differ, by its rounding."""
    return got == want or name.startswith(("mean_", "stdev_")) and math.isclose(got, want, rel_tol=1e-11, abs_tol=1e-11)


def faults(results: list[Result], want: Windows, harmed: range = range(0), uncertain: range = range(0)) -> list[str]:
    """Returns what is wrong with a sink.

    A window that starts in `harmed` may be missing or have a warning, but must not be wrong without one. A window that
    starts in `uncertain` has to be exact, but may have the warnings of a recreated topic.
    """
    found = []
    seen = set()
    for start, values, warnings in results:
        if start in seen:
            found.append(f"window {start} was written twice")
        seen.add(start)
        if values is None or start not in want:
            found.append(f"window {start} has a tombstone, or a result without records")
        elif warnings and start in harmed:
            continue
        elif warnings and not (start in uncertain and OF_RECREATED_TOPIC.issuperset(warnings.split(","))):
            found.append(f"window {start} has the warning {warnings}")
        elif values.keys() != want[start].keys():
            found.append(f"window {start} has gained or lost {sorted(values.keys() ^ want[start].keys())[:5]}")
        else:
            found += [f"{name} of window {start} is {values[name]}, want {v}" for name, v in want[start].items() if not agree(name, values[name], v)]
    return found + [f"window {start} is missing" for start in want if start not in seen and start not in harmed]


def check_itself(results: list[Result], want: Windows) -> None:
    """Damages the results of a sink that has passed, and expects each kind of damage to be found."""
    first, *rest = results

    def edited(edit: Callable[[Object], object]) -> list[Result]:
        values = copy.copy(first.values or {})
        edit(values)
        return [first._replace(values=values), *rest]

    damages = {
        "a missing window": rest,
        "a window that is written twice": [*results, first],
        "an extra window": [*results, first._replace(start=0)],
        "a tombstone": [first._replace(values=None), *rest],
        "a warning": [first._replace(warnings="windows-partial"), *rest],
        "a lost record": edited(lambda v: v.update(count=v["count"] - 1)),
        "a lost field": edited(lambda v: v.pop("max_level")),
        "a field of another topic": edited(lambda v: v.update(max_other=1.0)),
        "a NaN": edited(lambda v: v.update(mean_level=math.nan)),
        "the last bit of a maximum": edited(lambda v: v.update(max_level=math.nextafter(v["max_level"], 0))),
        "the ninth digit of a deviation": edited(lambda v: v.update(stdev_level=v["stdev_level"] * (1 + 1e-9))),
    }
    for what, damaged in damages.items():
        expect(faults(damaged, want), f"the judge overlooks {what}")
    excused = range(first.start, first.start + 1)
    expect(faults(damages["a lost record"], want, harmed=excused), "the judge overlooks a harmed window that is wrong without a warning")
    wrong = damages["a lost record"][0]._replace(warnings="windows-partial")
    expect(faults([wrong, *rest], want, uncertain=excused), "the judge overlooks an uncertain window that is wrong")
    print(f"ok  the judge finds {len(damages) + 2} kinds of damage")
