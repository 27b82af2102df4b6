"""Runs the pipelines of this check, and reads their results from each kind of sink into the form that readings.py has."""

import datetime
import json
import math
import os
import re
from collections.abc import Iterable
from pathlib import Path
from typing import Any

import harness
import registries
from confluent_kafka import Message
from confluent_kafka.schema_registry.avro import AvroDeserializer
from confluent_kafka.serialization import MessageField, SerializationContext
from harness import WORK, Object, expect
from postgres import Database, quoted
from readings import WINDOW, Key

FORMATS = ["avro", "json", "influx"]
READ_AVRO = AvroDeserializer(registries.client(harness.SINK_REGISTRY))


def pipeline(source: Object, operations: list[str], topic: str, form: str) -> Object:
    """Returns a pipeline whose results are also exported to a table with the name of its sink, unless they are lines."""
    sink = {"topic": topic, "format": form, "config": harness.FOR_EVER}
    export = {} if form == "influx" else {"export": topic}
    return {"source": source, "group_by": "site", "window": f"{WINDOW}s", "idle": "off", "operations": operations, "sink": sink} | export


def write_spec(name: str, pipelines: Object, database: Database) -> Path:
    os.environ["ARRAYS_DATABASE"] = database.url()
    spec = WORK / f"{name}.json"
    spec.write_text(json.dumps({"databases": {"main": {"postgres": {"env": "ARRAYS_DATABASE"}}}, "pipelines": pipelines}))
    return spec


def header(message: Message, name: str) -> str:
    value = dict(message.headers() or []).get(name, b"")
    assert isinstance(value, bytes)
    return value.decode()


def keyed(results: Iterable[Object]) -> dict[Key, Object]:
    """Returns results by their site and window, without the fields that have no values."""
    found = {}
    for r in results:
        key = r["site"], round(r["time"] - WINDOW / 2)
        expect(key not in found, f"the result of {key} is repeated")
        found[key] = harness.with_values({name: v for name, v in r.items() if name not in ("site", "time", "window_size")})
    return found


def from_avro(message: Message) -> Object:
    """Decodes a result with Confluent's client. An empty array stands for null, and NaN for an element without a value."""
    result: Any = READ_AVRO(message.value(), SerializationContext(message.topic() or "", MessageField.VALUE))
    arrays = {name: [None if math.isnan(v) else v for v in values] or None for name, values in result.items() if isinstance(values, list)}
    return dict(result | arrays)


def from_line(line: str) -> Object:
    """Parses a line whose fields are all numbers. Each element stays a field of its own."""
    series, fields, ns = line.rsplit(" ", 2)
    site = re.findall(r",site=([^,]*)", series)[0].replace("\\ ", " ")
    values = {name: float(number.removesuffix("i")) for name, number in (field.split("=") for field in fields.split(","))}
    return values | {"site": site, "time": int(ns) / 1e9}


def decoded(topic: str, form: str) -> list[Object]:
    if form == "json":
        return harness.results(topic)
    if form == "avro":
        return [from_avro(m) for m in harness.messages(topic)]
    return [from_line((m.value() or b"").decode().strip()) for m in harness.messages(topic)]


def read(topic: str, form: str) -> dict[Key, Object]:
    return keyed(decoded(topic, form))


def read_table(database: Database, table: str) -> dict[Key, Object]:
    """Reads rows as JSON, in which PostgreSQL writes NaN and infinities as strings."""

    def parsed(value: Any) -> Any:
        if isinstance(value, list):
            return [parsed(v) for v in value]
        return float(value) if isinstance(value, str) else value

    def result_of(row: Object) -> Object:
        start = datetime.datetime.fromisoformat(row["window_start"]).timestamp()
        values = {name: parsed(v) for name, v in row.items() if not name.startswith(("window_", "aggrun_", "site"))}
        return values | {"site": row["site"], "time": start + WINDOW / 2}

    return keyed(map(result_of, database.rows(quoted(table))))


def as_written(result: Object, form: str) -> Object:
    """Returns what a format keeps of a result. Only Avro has infinities, and a line has a field for each element."""

    def finite(value: Any) -> Any:
        if isinstance(value, list):
            return [finite(v) for v in value]
        return value if value is not None and math.isfinite(value) else None

    if form == "avro":
        return result
    kept = {name: finite(value) for name, value in result.items()}
    if form == "influx":
        for name in [name for name in kept if name.endswith("_each")]:
            kept |= {f"{name}_{i}": v for i, v in enumerate(kept.pop(name))}
    return harness.with_values(kept)


def agree(got: Any, want: Any) -> bool:
    if isinstance(got, list) and isinstance(want, list):
        return len(got) == len(want) and all(map(agree, got, want, strict=True))
    if isinstance(got, int | float) and isinstance(want, int | float):
        return math.isclose(got, want, rel_tol=1e-11, abs_tol=1e-10)
    return got is None and want is None


def compare(what: str, got: dict[Key, Object], want: dict[Key, Object], form: str) -> None:
    """Compares results with Python's, as far as a format can hold these."""
    expect(want and got.keys() == want.keys(), f"{what}: the windows differ: {sorted(got.keys() ^ want.keys())[:5]}")
    numbers = 0
    for key, result in want.items():
        written = as_written(result, form)
        for name in sorted(written.keys() | got[key].keys()):
            found = got[key].get(name)
            wanted = written.get(name)
            if not agree(found, wanted):
                expect(False, f"{what}: {key}: {name} is {found!s:.1000}, want {wanted!s:.1000}")
            numbers += len(wanted) if isinstance(wanted, list) else 1
    print(f"ok  {what}: {len(want)} results, {numbers} values")
