"""Checks Protobuf and JSON Schema against Confluent's Python client.

The client writes the same random records as Protobuf with a registry, as Protobuf without one, and as JSON with a schema.
The schemas have references, and change halfway. aggrun's results must equal what Python computes from the records.
The part unknown-ids has a live topic wait for the registry, and all-unknown-ids follows it until the waits have ended.
"""

import json
import random
import subprocess
import sys
import time
from collections import defaultdict
from collections.abc import Iterable
from datetime import datetime, timezone

import harness
import registries
import unknown_ids
from confluent_kafka.schema_registry import Schema, SchemaReference
from confluent_kafka.schema_registry.json_schema import JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory
from harness import OPERATIONS, SOURCE_REGISTRY, WORK, Object

Row = tuple[Object, int, Object]  # group, time in ms, values

NAME = harness.unique("schemas")
OPTIONS = harness.options(["formats", "all-unknown-ids"], records=4000)
RECORDS = OPTIONS.records

IMPORTED = {
    "geo": "message Geo { float height = 1; }",
    "loc": f'import "{NAME}-geo.proto"; message Loc {{ string site = 1; Geo geo = 2; }}',
}
PRESS = f"""import "{NAME}-loc.proto";
import "google/protobuf/duration.proto"; import "google/protobuf/timestamp.proto"; import "google/protobuf/wrappers.proto";
message Key {{ string hall = 1; int32 id = 2; }}
message Line {{
  message Reading {{ double bar = 1; }}
  message Press {{
    enum State {{ IDLE = 0; RUN = 1; FAULT = 7; }}
    google.protobuf.Timestamp at = 1; Loc loc = 2; double watts = 3; sint64 cycles = 4; optional double oil = 5; State state = 6;
    map<string, string> labels = 7; map<string, double> extra = 8; google.protobuf.Duration took = 9;
    google.protobuf.Int32Value rejects = 10; repeated Reading readings = 11; repeated sint32 wave = 12;
    oneof drive {{ uint32 rpm = 13; string stopped = 14; }}
    %s
  }}
}}"""
VERSIONS = ["fixed32 old = 15;", "reserved 15; double added = 3000;"]
NUMBERS = ["watts", "cycles", "oil", "took", "rejects", "rpm", "old", "added"]


def message_types(version: int) -> tuple[type, type]:
    """Compiles a version of the schema with protoc, and returns the types of keys and values."""
    folder = WORK / f"v{version}"
    folder.mkdir()
    for name, text in (IMPORTED | {"press": PRESS % VERSIONS[version]}).items():
        (folder / f"{NAME}-{name}.proto").write_text(f'syntax = "proto3"; package plant; {text}\n')
    protoc = [sys.executable, "-m", "grpc_tools.protoc", "-I.", "--include_imports", "--descriptor_set_out=press.binpb"]
    subprocess.run([*protoc, f"{NAME}-press.proto"], cwd=folder, check=True)
    pool = descriptor_pool.DescriptorPool()
    for file in descriptor_pb2.FileDescriptorSet.FromString((folder / "press.binpb").read_bytes()).file:
        pool.Add(file)
    key, value = (message_factory.GetMessageClass(pool.FindMessageTypeByName(f"plant.{name}")) for name in ("Key", "Line.Press"))
    return key, value


def json_schema(registry: registries.Client, version: int) -> Schema:
    number, dialect = {"type": "number"}, {"$schema": "http://json-schema.org/draft-07/schema#", "type": "object"}
    loc = dialect | {"properties": {"site": {"type": "string"}, "geo": {"properties": {"height": number}}}}
    registry.register_schema(f"{NAME}-loc.json", Schema(json.dumps(loc), "JSON"))
    properties = {name: number for name in NUMBERS if version > 0 or name != "added"} | {
        "stopped": {"type": "string"},
        "at": {"type": "string", "format": "date-time"}, "loc": {"$ref": "loc.json"}, "oil": {"oneOf": [{"type": "null"}, number]},
        "state": {"enum": ["IDLE", "RUN", "FAULT"]}, "labels": {"type": "object"}, "extra": {"type": "object", "additionalProperties": number},
        "readings": {"type": "array", "items": {"$ref": "#/definitions/reading"}}, "wave": {"type": "array", "items": {"type": "integer"}},
    }
    schema: Object = dialect | {"title": "Press", "properties": properties, "definitions": {"reading": {"properties": {"bar": number}}}}
    schema["additionalProperties"] = False  # or a new property would be incompatible
    return Schema(json.dumps(schema), "JSON", [SchemaReference("loc.json", f"{NAME}-loc.json", 1)])


def draw_record(draw: random.Random, ms: int, version: int) -> Object:
    """A record. Many of its numbers are 0, which Protobuf does not write."""
    def often_zero(value: float) -> float:
        return draw.choice([0, value])

    always: Object = {
        "at": datetime.fromtimestamp(ms / 1000, timezone.utc).isoformat(timespec="milliseconds").replace("+00:00", "Z"),
        "watts": often_zero(draw.gauss(0, 1e3)), "cycles": often_zero(draw.randint(-2**40, 2**40)), "state": draw.choice(["IDLE", "RUN", "FAULT"]),
        "labels": dict(draw.sample([("line", ""), ("shift", 'a "b",\nc'), ("häll.e", "é")], draw.randint(0, 3))),
        "extra": {name: often_zero(draw.random()) for name in draw.sample(["k", "other"], draw.randint(0, 2))},
        "readings": [{"bar": often_zero(draw.random())} for _ in range(draw.randint(0, 3))],
        "wave": [draw.randint(-200, 200) for _ in range(draw.randint(0, 3))], ("old", "added")[version]: often_zero(draw.getrandbits(32)),
    }
    sometimes: Object = {
        "loc": {"site": draw.choice(["", "north", "Zürich"])} | draw.choice([{}, {"geo": {"height": often_zero(draw.randint(-99, 99) / 4)}}]),
        "oil": often_zero(draw.random()), "took": often_zero(draw.randint(-999, 999) / 8), "rejects": often_zero(draw.randint(-9, 9)),
    }
    drive: Object = draw.choice([{}, {"rpm": often_zero(draw.getrandbits(32))}, {"stopped": ""}])
    return always | drive | {name: value for name, value in sometimes.items() if draw.random() < 0.7}


def produce() -> list[tuple[Object, int, Object]]:
    """Writes all topics, and returns the key, time and value of each record."""
    registry, producer = registries.client(SOURCE_REGISTRY), harness.producer()
    draw, start, written = random.Random(1), (int(time.time()) - 200) * 1000, []
    for version in range(2):
        key_type, value_type = message_types(version)
        # The client registers descriptors in base64, and Apicurio fails at a second one in a subject.
        config = {"subject.name.strategy": lambda of, _: f"{of.topic}-{of.field}-old"} if version == 0 else {}
        keys, values = ProtobufSerializer(key_type, registry, config), ProtobufSerializer(value_type, registry, config)
        as_json = JSONSerializer(json_schema(registry, version), registry)
        for i in range(version * RECORDS // 2, (version + 1) * RECORDS // 2):
            key, ms = {"hall": draw.choice(["", "a"]), "id": draw.randint(-1, 1)}, start + i * 25 - draw.randint(0, 2000)
            record = draw_record(draw, ms, version)
            message = json_format.ParseDict(record | ({"took": f"{record['took']}s"} if "took" in record else {}), value_type())
            topic = f"{NAME}-protobuf"
            framed_key = keys(key_type(**key), SerializationContext(topic, MessageField.KEY))
            producer.produce(topic, values(message, SerializationContext(topic, MessageField.VALUE)), framed_key, partition=i % 2)
            producer.produce(f"{NAME}-bare", message.SerializeToString(), partition=i % 2)
            topic = f"{NAME}-json"
            producer.produce(topic, as_json({"oil": None} | record, SerializationContext(topic, MessageField.VALUE)), partition=i % 2)
            written.append((key, ms, record))
    assert producer.flush(60) == 0
    return written


def computed(rows: Iterable[Row]) -> dict[str, Object]:
    """The results of rows, by group and window. They have no fields without values."""
    windows = defaultdict(list)
    for group, ms, values in rows:
        windows[json.dumps(group | {"time": ms // 10_000 * 10 + 5}, sort_keys=True)].append(values)
    found: dict[str, Object] = {}
    for key, all_values in windows.items():
        found[key] = {"count": len(all_values), "window_size": 10}
        for name in all_values[0]:
            if numbers := [values[name] for values in all_values if values[name] is not None]:
                found[key] |= {f"{op}_{name}": of(numbers) for op, of in OPERATIONS.items()}
    return found


def compare(name: str, rows: list[Row]) -> None:
    got, found = {}, harness.results(f"{NAME}-{name}-results")
    for r in found:
        key = json.dumps({g: r.pop(g) for g in rows[0][0]} | {"time": round(r.pop("time"))}, sort_keys=True)
        got[key] = harness.with_values(r)
    harness.expect(len(found) == len(got), f"{name}: results are repeated")
    harness.compare(f"{name}, {len(rows)} rows", got, computed(rows))


def cases(written: list[tuple[Object, int, Object]]) -> Iterable[tuple[str, Object, list[str], list[Row]]]:
    """The name, source, group_by and rows of each pipeline."""
    def numbers(r: Object) -> Object:
        return {name: r.get(name) for name in NUMBERS}

    def nested(r: Object) -> Object:
        height = r.get("loc", {}).get("geo", {}).get("height")
        return {"loc_geo_height": height, "extra_k": r["extra"].get("k"), "wave_1": r["wave"][1] if len(r["wave"]) > 1 else None}

    plain = [({"loc_site": r.get("loc", {}).get("site"), "state": r["state"]}, ms, numbers(r)) for _, ms, r in written]
    for topic in ("protobuf", "json"):
        source = {"topics": f"{NAME}-{topic}", "time": "at"}
        yield f"{topic}-numbers", source, ["loc.site", "state"], plain
        chosen = {"fields": ["loc.geo.height", "extra.k", "wave[1]"], "where": 'state != "FAULT"'}
        yield f"{topic}-labels", source | chosen, ["labels.*"], [({"labels": r["labels"]}, ms, nested(r)) for _, ms, r in written if r["state"] != "FAULT"]
        readings = [({"state": r["state"]}, ms, reading) for _, ms, r in written for reading in r["readings"]]
        yield f"{topic}-readings", source | {"within": "readings", "time": "$record.at"}, ["$record.state"], readings
    source = {"topics": f"{NAME}-protobuf", "time": "at"}
    yield "key-fields", source, ["$key.hall", "$key.id"], [({"key_hall": k["hall"], "key_id": k["id"]}, ms, numbers(r)) for k, ms, r in written]
    yield "key", source, ["$key"], [({"key": json.dumps(k, separators=(",", ":"))}, ms, numbers(r)) for k, ms, r in written]
    yield "both", source | {"topics": [f"{NAME}-protobuf", f"{NAME}-json"]}, ["loc.site", "state"], plain * 2
    # A file is the schema of all records: it has no field old, and added is 0 where it is not written.
    by_file = [(group, ms, values | {"old": None, "added": values["added"] or 0}) for group, ms, values in plain]
    for name, file in (("proto-file", f"{NAME}-press.proto"), ("descriptor-set", "press.binpb")):
        schema = {"type": "protobuf", "schema": f"v1/{file}", "message": "plant.Line.Press"}
        yield name, {"topics": f"{NAME}-bare", "time": "at", "format": schema}, ["loc.site", "state"], by_file


def check() -> None:
    all_cases = list(cases(produce()))
    pipelines = {
        f"{NAME}-{name}": {
            "source": source, "group_by": group_by, "window": {"size": "10s", "grace": "5s"}, "operations": list(OPERATIONS), "on_error": "fail",
            "sink": {"topic": f"{NAME}-{name}-results", "partitions": 1, "format": "json"},
        }
        for name, source, group_by, _ in all_cases
    }
    harness.run_to_end(harness.write_spec("spec", pipelines), "--source-registry", SOURCE_REGISTRY)
    for name, _, _, rows in all_cases:
        compare(name, rows)


if __name__ == "__main__":
    with harness.cleaning_up(NAME):
        if "formats" in OPTIONS.parts:
            harness.create_topics([f"{NAME}-{name}" for name in ("protobuf", "bare", "json")], 2)
            check()
        if "unknown-ids" in OPTIONS.parts:
            unknown_ids.check(NAME, 4, to_the_end=False)
        if "all-unknown-ids" in OPTIONS.parts:
            unknown_ids.check(NAME, 1, to_the_end=True)
            unknown_ids.check(NAME, 4, to_the_end=True)
