"""Checks each format and each way of carrying a schema id, as the makers' serializers write them.

Each way gets a topic with the same random records. aggrun's results must equal what Python computes from them. The parts:

confluent: Confluent's Python client
apicurio2, apicurio3: Apicurio's Java serializers, which Maven downloads
"""

import base64
import json
import random
import re
import subprocess
import sys
import threading
import time
import urllib.error
import urllib.request
import uuid
from collections import defaultdict
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

import avro_records
import harness
import processes
import registries
from confluent_kafka.schema_registry import Schema, header_schema_id_serializer, prefix_schema_id_serializer
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory
from harness import OPERATIONS, SOURCE_REGISTRY, WORK, Object

OPTIONS = harness.options(["confluent", "apicurio2", "apicurio3"], records=300)
NAME, HERE = harness.unique("serializers"), Path(__file__).parent
APICURIO, CCOMPAT = SOURCE_REGISTRY.split("/apis/")[0], "/apis/ccompat/v7"
FORMATS = ["avro", "protobuf", "json"]

AVRO = json.dumps({"type": "record", "name": "Press", "fields": [
    {"name": "watts", "type": "double"}, {"name": "cycles", "type": "long"},
    {"name": "loc", "type": {"type": "record", "name": "Loc", "fields": [{"name": "height", "type": "double"}]}},
]})
JSON_SCHEMA = json.dumps({"$schema": "http://json-schema.org/draft-07/schema#", "title": "Press", "type": "object", "properties": {
    "watts": {"type": "number"}, "cycles": {"type": "integer"}, "loc": {"type": "object", "properties": {"height": {"type": "number"}}},
}})
PROTOS = {  # the value is not the first message, and has an import
    "loc": "message Loc { double height = 1; }",
    "press": f'import "{NAME}-loc.proto"; message Key {{ int32 id = 1; }} message Press {{ double watts = 1; sint64 cycles = 2; Loc loc = 3; }}',
}


@dataclass
class Part:
    """The key or the value of a record, and the headers that its serializer has added."""

    data: bytes | None
    headers: list[tuple[str, Any]]


@dataclass
class Written:
    """The records of one way. Only those of Protobuf have keys."""

    values: list[Part]
    keys: list[Part] | None


def compile_protos() -> tuple[bytes, type, type]:
    """Returns the descriptor set, and the types of keys and values."""
    for name, text in PROTOS.items():
        (WORK / f"{NAME}-{name}.proto").write_text(f'syntax = "proto3"; package plant; {text}\n')
    subprocess.run([sys.executable, "-m", "grpc_tools.protoc", "-I.", "--include_imports", "-opress.binpb", f"{NAME}-press.proto"], cwd=WORK, check=True)
    pool, descriptors = descriptor_pool.DescriptorPool(), (WORK / "press.binpb").read_bytes()
    for file in descriptor_pb2.FileDescriptorSet.FromString(descriptors).file:
        pool.Add(file)
    key, value = (message_factory.GetMessageClass(pool.FindMessageTypeByName(f"plant.{name}")) for name in ("Key", "Press"))
    return descriptors, key, value


DESCRIPTORS, Key, Press = compile_protos()
DRAW, START = random.Random(1), (int(time.time()) - 200) * 1000
RECORDS: list[Object] = [  # Protobuf does not write zeros
    {"watts": DRAW.choice([0.0, DRAW.gauss(0, 1e3)]), "cycles": DRAW.choice([0, DRAW.randint(-2**40, 2**40)]), "loc": {"height": DRAW.random()}}
    for _ in range(OPTIONS.records)
]
IDS = [DRAW.randint(-1, 1) for _ in RECORDS]
TIMES = [START + i * 30_000 // len(RECORDS) for i in range(len(RECORDS))]


class WithGUIDs(BaseHTTPRequestHandler):
    """Stands before the registry, and adds the GUIDs of Confluent's. A GUID holds the id in its last bytes."""

    def do_GET(self) -> None:
        path = re.sub(r"/schemas/guids/[-\w]{24}(\w{12})", lambda found: f"/schemas/ids/{int(found[1], 16)}", self.path)
        body = self.rfile.read(int(self.headers.get("Content-Length", 0))) or None
        request = urllib.request.Request(APICURIO + path, body, {"Content-Type": "application/vnd.schemaregistry.v1+json"})
        try:
            answer = urllib.request.urlopen(request, timeout=harness.PATIENCE)
        except urllib.error.HTTPError as refused:
            answer = refused
        text = answer.read()
        if text.startswith(b"{") and "id" in (found := json.loads(text)):
            text = json.dumps(found | {"guid": str(uuid.UUID(int=0xA66 << 112 | found["id"]))}).encode()
        self.send_response(answer.status)
        self.end_headers()
        self.wfile.write(text)

    do_POST = do_GET

    def log_message(self, *_: Any) -> None:
        pass


def by_confluent(url: str) -> Iterator[tuple[str, Written]]:
    def parts(serializer: Callable[..., bytes | None], topic: str, field: MessageField, objects: list[Any]) -> list[Part]:
        found = []
        for one in objects:
            headers: list[tuple[str, Any]] = []
            found.append(Part(serializer(one, SerializationContext(topic, field, headers)), headers))
        return found

    registry = registries.client(url)
    for way, where in {"prefix": prefix_schema_id_serializer, "header": header_schema_id_serializer}.items():
        conf, topic = {"schema.id.serializer": where}, f"{NAME}-confluent-{way}"
        yield f"{topic}-avro", Written(parts(AvroSerializer(registry, AVRO, conf=conf), f"{topic}-avro", MessageField.VALUE, RECORDS), None)
        yield f"{topic}-json", Written(parts(JSONSerializer(JSON_SCHEMA, registry, conf=conf), f"{topic}-json", MessageField.VALUE, RECORDS), None)
        yield f"{topic}-protobuf", Written(
            parts(ProtobufSerializer(Press, registry, conf), f"{topic}-protobuf", MessageField.VALUE, [Press(**r) for r in RECORDS]),
            parts(ProtobufSerializer(Key, registry, conf), f"{topic}-protobuf", MessageField.KEY, [Key(id=i) for i in IDS]),
        )


@dataclass
class Release:
    """A release of Apicurio's serializers, and their settings for each way. Those with serde.send are about Protobuf."""

    version: str
    api: str
    artifact: str  # of a format
    ways: dict[str, dict[str, str]]


HEADERS, INDEXES = {"headers.enabled": "true"}, {"serde.send-indexes": "true"}
RELEASES = {
    "apicurio2": Release("2.6.13.Final", "v2", "apicurio-registry-serdes-{}-serde", {
        "default": {},
        "content-header": {"use-id": "contentId"},
        "global-8-bytes": {"headers.enabled": "false"},
        "as-confluent": {"headers.enabled": "false", "as-confluent": "true", "use-id": "contentId"},
    }),
    "apicurio3": Release("3.1.7", "v3", "apicurio-registry-{}-serde-kafka", {
        "default": {},
        "content-header": HEADERS,
        "global-header": HEADERS | {"use-id": "globalId"},
        "global-8-bytes": {"id-handler": "io.apicurio.registry.serde.Legacy8ByteIdHandler", "use-id": "globalId"},
        "name-and-indexes": INDEXES,
        "indexes": INDEXES | {"serde.send-type-ref": "false"},
        "header-and-indexes": HEADERS | INDEXES,
        "header-alone": HEADERS | {"serde.send-type-ref": "false"},
    }),
}


def download(release: Release) -> Path:
    """Returns the folder with the jars of a release."""
    folder = harness.ROOT / ".kafka" / "serializers" / release.version
    subprocess.run([harness.ROOT / ".ci/harness/java"], check=True)
    if not (folder / "complete").exists():
        names = [f"-Dapicurio.{name}={release.artifact.format(part)}" for name, part in zip(FORMATS, ["avro", "protobuf", "jsonschema"], strict=True)]
        subprocess.run(["mvn", "-B", "-q", "-f", HERE / "pom.xml", "org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies",
                        "-DincludeScope=runtime", f"-DoutputDirectory={folder}", f"-Dapicurio.version={release.version}", *names], check=True)
        (folder / "complete").touch()
    return folder


def in_avro(record: Object) -> bytes:
    return avro_records.encode(json.loads(AVRO), record)


def descriptors_of(part: str) -> bytes:
    """Returns the descriptor set with file names that only one part uses.

    An imported file is registered under its name. Apicurio's registry cannot compare the binary form that its own
    serializers send with the text that Confluent's client has registered.
    """
    files = descriptor_pb2.FileDescriptorSet.FromString(DESCRIPTORS)
    for file in files.file:
        file.name = f"{part}-{file.name}"
        file.dependency[:] = [f"{part}-{name}" for name in file.dependency]
    return bytes(files.SerializeToString())


def jobs_of(part: str, release: Release) -> Iterator[Object]:
    """The input of Serialize.java."""
    def text(data: bytes) -> str:
        return base64.b64encode(data).decode()

    plain = {"avro": map(in_avro, RECORDS), "protobuf": (Press(**r).SerializeToString() for r in RECORDS), "json": (json.dumps(r).encode() for r in RECORDS)}
    values = {form: [text(data) for data in plain[form]] for form in FORMATS}
    for way, settings in release.ways.items():
        for form in ["protobuf"] if any("serde.send" in name for name in settings) else FORMATS:
            topic, config = f"{NAME}-{part}-{way}-{form}", settings | {"url": f"{APICURIO}/apis/registry/{release.api}"}
            config["find-latest" if form == "json" else "auto-register"] = "true"
            if form == "json":  # its serializer cannot derive a schema from a record
                registries.client(SOURCE_REGISTRY).register_schema(f"{topic}-value", Schema(JSON_SCHEMA, "JSON"))
            job = {"topic": topic, "format": form, "schema": AVRO if form == "avro" else text(descriptors_of(part)),
                   "config": {f"apicurio.registry.{name}": value for name, value in config.items()}}
            yield job | {"key": False, "records": values[form]}
            if form == "protobuf":
                yield job | {"key": True, "records": [text(Key(id=i).SerializeToString()) for i in IDS]}


def by_apicurio(part: str) -> Iterator[tuple[str, Written]]:
    jars, jobs = download(RELEASES[part]), list(jobs_of(part, RELEASES[part]))
    (WORK / "jobs").write_text("".join(json.dumps(job) + "\n" for job in jobs))
    processes.run(["java", "-XX:TieredStopAtLevel=1", "-cp", f"{jars}/*", HERE / "Serialize.java", WORK / "jobs", WORK / "done"])
    lines = map(json.loads, (WORK / "done").read_text().splitlines())
    found: dict[tuple[str, bool], list[Part]] = defaultdict(list)
    for job in jobs:
        for _, line in zip(RECORDS, lines, strict=False):
            found[job["topic"], job["key"]].append(Part(base64.b64decode(line["data"]), [(k, base64.b64decode(v)) for k, v in line["headers"].items()]))
    for topic in dict.fromkeys(job["topic"] for job in jobs):
        yield topic, Written(found[topic, False], found.get((topic, True)))


def computed(keyed: bool) -> dict[str, Object]:
    windows = defaultdict(list)
    for record, key, ms in zip(RECORDS, IDS, TIMES, strict=True):
        windows[f"{key if keyed else None} {ms // 10_000 * 10 + 5}"].append({"watts": record["watts"], "cycles": record["cycles"], "loc_height": record["loc"]["height"]})
    return {
        key: {"count": len(rows), "window_size": 10} | {f"{op}_{name}": of([row[name] for row in rows]) for name in rows[0] for op, of in OPERATIONS.items()}
        for key, rows in windows.items()
    }


def check(ways: dict[str, Written], registry: str) -> None:
    harness.create_topics(ways, 1)
    producer = harness.producer()
    for topic, written in ways.items():
        for value, key, ms in zip(written.values, written.keys or [Part(None, [])] * len(TIMES), TIMES, strict=True):
            producer.produce(topic, value.data, key.data, headers=value.headers + key.headers, timestamp=ms)
    harness.expect(producer.flush(60) == 0, "records are not written")
    pipelines = {
        topic: {
            "source": {"topics": topic, "fields": ["watts", "cycles", "loc.height"]}, "group_by": ["$key.id"] if written.keys else [],
            "window": "10s", "operations": list(OPERATIONS), "on_error": "fail", "sink": {"topic": f"{topic}-results", "partitions": 1, "format": "json"},
        }
        for topic, written in ways.items()
    }
    log = harness.run_to_end(harness.write_spec("spec", pipelines), "--source-registry", registry)
    complaints = [line for line in log.splitlines() if "WARN" in line or "ERROR" in line]
    harness.expect(not complaints, complaints[:3])
    for topic, written in ways.items():
        found = harness.results(f"{topic}-results")
        got = {f"{r.pop('key_id', None)} {round(r.pop('time'))}": r for r in found}
        harness.expect(len(found) == len(got), f"{topic}: results are repeated")
        harness.compare(topic.removeprefix(f"{NAME}-"), got, computed(written.keys is not None))


def confluent() -> None:
    with ThreadingHTTPServer(("127.0.0.1", 0), WithGUIDs) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        url = f"http://127.0.0.1:{server.server_port}{CCOMPAT}"
        check(dict(by_confluent(url)), url)
        server.shutdown()


if __name__ == "__main__":
    with harness.cleaning_up(NAME):
        for chosen in OPTIONS.parts:
            if chosen == "confluent":
                confluent()
            else:
                check(dict(by_apicurio(chosen)), SOURCE_REGISTRY)
