"""The records of this check, how each format writes them, and the results that Python computes from them."""

import json
import math
import random
import statistics
import struct
import subprocess
import sys
from collections import defaultdict
from collections.abc import Callable, Iterable
from functools import cache
from typing import Any

import avro_records
import fastavro
import harness
import registries
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory
from harness import WORK, Object, expect
from quartile import quartile

Key = tuple[str, int]  # the site, and the start of the window in seconds

NAME = harness.unique("arrays")
FORMATS = ["avro", "protobuf", "json"]
START = 1_710_028_800  # 10 March 2024
WINDOW = 10  # seconds
SEVEN = ["min", "q1", "mean", "median", "stdev", "q3", "max"]


def array_of(items: object) -> Object:
    return {"type": "array", "items": items}


def record_of(name: str, fields: Object) -> Object:
    return {"type": "record", "name": name, "fields": [{"name": field, "type": kind} for field, kind in fields.items()]}


AVRO = record_of("Reading", {
    "at": "long", "site": "string", "temperature": "double", "ok": "boolean",
    "force": ["null", array_of(["null", "double"])], "gain": array_of(["float", "null"]), "ticks": array_of("int"),
    "steps": array_of("long"), "flags": array_of("boolean"), "spike": array_of("double"), "accel": array_of(["null", "double"]),
    "labels": array_of("string"), "mount": record_of("Mount", {"motor": record_of("Motor", {"current": array_of("double")})}),
})
PROTO = """syntax = "proto3";
message Reading {
  message Motor { repeated double current = 1; }
  message Mount { Motor motor = 1; }
  int64 at = 1; string site = 2; double temperature = 3; bool ok = 4;
  repeated double force = 5; repeated float gain = 6; repeated sint32 ticks = 7; repeated int64 steps = 8; repeated bool flags = 9;
  repeated double spike = 10; repeated double accel = 11; repeated string labels = 12; Mount mount = 13;
}
"""


def source(topic: str, form: str) -> Object:
    """Returns the settings of a source that reads these records."""
    settings = {"topics": topic, "time": {"field": "at", "unit": "ms"}, "fields": ["*", "**[:]", "accel[*]"], "booleans": True, "exclude_fields": ["force[2]"]}
    return settings | ({"format": "json"} if form == "json" else {})  # The registry knows the other formats.


def reading(ms: int, **values: object) -> Object:
    """Returns a record whose arrays are empty unless they are given. ms counts from START."""
    arrays: Object = {name: [] for name in ("force", "gain", "ticks", "steps", "flags", "spike", "accel", "labels")}
    return {"at": START * 1000 + ms, "site": "north", "temperature": 0.0, "ok": False, "mount": {"motor": {"current": []}}} | arrays | values


def draw_reading(dice: random.Random, ms: int) -> Object:
    """Returns a messy record. The rare sites often have windows with a single value, or with only empty arrays."""

    def some(element: Callable[[], object], longest: int, *odd: object) -> list[object]:
        length = dice.choice([0, 1, dice.randint(0, longest), dice.randint(0, longest)])
        return [dice.choice(odd) if odd and dice.random() < 0.2 else element() for _ in range(length)]

    def double() -> float:
        return dice.gauss(0, 1e3)

    def single() -> float:
        return float(struct.unpack("f", struct.pack("f", double()))[0])

    return reading(
        ms,
        site=dice.choices(["north", "south pier", "Zürich"], [20, 4, 1])[0],
        temperature=double(),
        ok=dice.random() < 0.7,
        force=None if dice.random() < 0.1 else some(double, 40, None, math.nan),
        gain=some(single, 6, None, math.nan),
        ticks=some(lambda: dice.randint(-200, 200), 12),
        steps=some(lambda: dice.getrandbits(45), 4),
        flags=some(lambda: dice.random() < 0.3, 8),
        spike=some(double, 5, math.inf, math.inf, -math.inf),
        accel=some(double, 20, None, math.nan),
        labels=some(lambda: "word", 2),
        mount={"motor": {"current": some(double, 3, math.nan)}},
    )


@cache
def protobuf_type() -> type:
    (WORK / "reading.proto").write_text(PROTO)
    subprocess.run([sys.executable, "-m", "grpc_tools.protoc", "-I.", "--descriptor_set_out=reading.binpb", "reading.proto"], cwd=WORK, check=True)
    pool = descriptor_pool.DescriptorPool()
    pool.Add(descriptor_pb2.FileDescriptorSet.FromString((WORK / "reading.binpb").read_bytes()).file[0])
    return message_factory.GetMessageClass(pool.FindMessageTypeByName("Reading"))


def encoder(topic: str, form: str) -> Callable[[Object], Any]:
    if form == "json":
        return lambda record: json.dumps(record, separators=(",", ":"))
    if form == "avro":
        header = avro_records.register(topic, AVRO)
        schema = fastavro.parse_schema(AVRO)
        return lambda record: header + avro_records.encode(schema, record)
    serializer = ProtobufSerializer(protobuf_type(), registries.client(harness.SOURCE_REGISTRY))

    def as_protobuf(record: Object) -> bytes | None:
        """Protobuf has no null element, so NaN takes its place."""
        arrays = {name: [math.nan if v is None else v for v in values] for name, values in record.items() if isinstance(values, list)}
        return serializer(protobuf_type()(**record | arrays), SerializationContext(topic, MessageField.VALUE))

    return as_protobuf


def send(topic: str, values: Iterable[Any]) -> None:
    """Creates a topic with some encoded records. They may be as large as a broker accepts by default."""
    harness.create_topics([topic], 1, harness.FOR_EVER)
    producer = harness.producer({"message.max.bytes": 1 << 20})
    errors: set[object] = set()
    for value in values:
        producer.produce(topic, value, on_delivery=lambda error, _: errors.add(error and error.str()))
    expect(producer.flush(harness.PATIENCE) == 0 and errors == {None}, f"{topic}: records were not sent: {errors}")


OPERATIONS: dict[str, Callable[[list[float]], float]] = {
    "min": min, "max": max, "mean": statistics.mean, "median": statistics.median,
    "q1": lambda values: quartile(values, 1), "q3": lambda values: quartile(values, 3),
    "stdev": lambda values: statistics.stdev(values) if all(map(math.isfinite, values)) else math.nan,
}


def computed(operation: str, elements: list[Any], has_infinity: bool) -> float | None:
    """Returns the result of some elements, or None if it has no value."""
    values = [float(v) for v in elements if v is not None and not math.isnan(v) and (has_infinity or math.isfinite(v))]
    if operation == "count":
        return len(values)
    if len(values) < (2 if operation == "stdev" else 1):
        return None
    result = OPERATIONS[operation](values)
    return None if math.isnan(result) else result


def results_of(records: list[Object], operations: list[str], has_infinity: bool = True) -> dict[Key, Object]:
    """Returns the results of the settings of `source`, without the fields that have no values. JSON has no infinity."""
    windows: dict[Key, list[Object]] = defaultdict(list)
    for r in records:
        windows[r["site"], r["at"] // 1000 // WINDOW * WINDOW].append(r)
    results = {}
    for key, mine in windows.items():
        singles = {name: [r[name] for r in mine] for name in ("temperature", "ok")} | {"accel_all": [v for r in mine for v in r["accel"]]}
        arrays = {name: [r[name] for r in mine] for name in ("gain", "ticks", "steps", "flags", "spike")}
        arrays["force"] = [[None if i == 2 else v for i, v in enumerate(r["force"] or [])] for r in mine]
        arrays["mount_motor_current"] = [r["mount"]["motor"]["current"] for r in mine]
        result: Object = {"count": len(mine)}
        for operation in operations:
            for name, values in singles.items():
                result[f"{operation}_{name}"] = computed(operation, values, has_infinity)
            for name, rows in arrays.items():
                positions = [[row[i] for row in rows if i < len(row)] for i in range(max(map(len, rows)))]
                result[f"{operation}_{name}_each"] = [computed(operation, values, has_infinity) for values in positions] or None
        results[key] = harness.with_values(result)
    return results
