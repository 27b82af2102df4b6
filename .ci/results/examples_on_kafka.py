"""Runs each folder of examples/ on a real Kafka: its input.jsonl has to give its expected.jsonl, to the bit.

`aggrun test` checks the same without a broker. Here Confluent's client writes the records and reads the results, and
the schemas are in a registry. The examples have fixed names of topics, so they need a Kafka to themselves.

Workers are killed on the way, and afterwards `aggrun audit` and `aggrun explain` have to confirm the results
(see examples_audit.py). With --stride N, only every Nth example gets the kills and these two commands.

Usage: examples_on_kafka.py [--stride N] [EXAMPLE...]
"""

import io
import json
import os
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any

import avro_records
import fastavro
import harness
import registries
import servers
import workers
from confluent_kafka import Message
from confluent_kafka.schema_registry import Schema
from examples_audit import Example
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory
from harness import WORK, Object
from opentelemetry.proto.metrics.v1.metrics_pb2 import MetricsData

EXAMPLES = harness.ROOT / "examples"
Encoder = Callable[[Any], bytes]

# A record is only late if its window has been committed before. So in the examples that have late records, a
# worker first reads this many records of the input, and stops.
BEFORE_LATE = {"hopping-mean": 9}


def lines(path: Path) -> list[Object]:
    return [json.loads(line) for line in path.read_text().splitlines()]


def plain(value: Any) -> bytes:
    if isinstance(value, str):  # line protocol
        return value.encode()
    if "resourceMetrics" in value:
        return bytes(json_format.ParseDict(value, MetricsData()).SerializeToString())
    return json.dumps(value).encode()


def avro(file: Path) -> Encoder:
    schema = json.loads(file.read_text())
    return lambda value: avro_records.encode(schema, value)


def protobuf(file: Path) -> Encoder:
    """Encodes the first message of a file. The byte 0 before it says so."""
    compiled, pool = WORK / f"{file.stem}.binpb", descriptor_pool.DescriptorPool()
    subprocess.run([sys.executable, "-m", "grpc_tools.protoc", "-I.", "--include_imports", f"--descriptor_set_out={compiled}", file.name], cwd=file.parent, check=True)
    for one in descriptor_pb2.FileDescriptorSet.FromString(compiled.read_bytes()).file:
        pool.Add(one)
    kind = message_factory.GetMessageClass(next(iter(pool.FindFileByName(file.name).message_types_by_name.values())))
    return lambda value: b"\0" + json_format.ParseDict(value, kind()).SerializeToString()


SCHEMAS: dict[str, tuple[str, Callable[[Path], Encoder]]] = {
    ".avsc": ("AVRO", avro), ".proto": ("PROTOBUF", protobuf), ".schema.json": ("JSON", lambda _: plain),
}


def encoder(folder: Path, topic: str) -> Encoder:
    """Registers the schema of a topic, if the example has one."""
    for suffix, (kind, make) in SCHEMAS.items():
        if (file := folder / f"{topic}{suffix}").exists():
            number = registries.client(harness.SOURCE_REGISTRY).register_schema(f"{topic}-value", Schema(file.read_text(), kind))
            return framed(number, make(file))
    return plain


def framed(number: int, encode: Encoder) -> Encoder:
    return lambda value: b"\0" + number.to_bytes(4, "big") + encode(value)


def create_sources(folder: Path, records: list[Object]) -> dict[str, Encoder]:
    with_schema = {file.name.removesuffix(suffix) for suffix in SCHEMAS for file in folder.glob(f"*{suffix}")}  # it may have no records
    topics = sorted(with_schema | {r["topic"] for r in records})
    for topic in topics:
        last = max((r.get("partition", 0) for r in records if r["topic"] == topic), default=0)
        harness.create_topics([topic], last + 1, harness.FOR_EVER)
    return {topic: encoder(folder, topic) for topic in topics}


def produce(records: list[Object], encoders: dict[str, Encoder]) -> None:
    producer = harness.producer()
    for r in records:
        value = None if r["value"] is None else encoders[r["topic"]](r["value"])
        producer.produce(r["topic"], value, r.get("key"), partition=r.get("partition", 0), timestamp=r["timestamp"])
    harness.expect(producer.flush(harness.PATIENCE) == 0, "records were not written")


def kill_while_writing(spec: Path, sinks: list[str], *flags: str) -> bool:
    """Kills a worker when its first result appears, committed or not. Returns false if it had ended by then."""
    log = WORK / f"{spec.parent.name}.log"
    with closing(workers.watch(sinks, "read_uncommitted")) as reader, harness.start(spec, log, "--until-end", *flags) as worker:
        harness.until("a result", lambda: reader.poll(0.05) is not None or worker.poll() is not None, every=0)
    harness.expect(worker.returncode in (0, -signal.SIGKILL), log.read_text()[-3000:])
    return worker.returncode != 0


def play(spec: Path, sinks: list[str], flags: list[str], with_kills: bool) -> int:
    """Runs an example, and returns the number of workers that were killed."""
    records = lines(spec.parent / "input.jsonl")
    encoders = create_sources(spec.parent, records)
    flags = [*flags, "--instance", "worker"]  # A successor with the same name does not wait for a timeout.
    first = BEFORE_LATE.get(spec.parent.name, 0)
    if first:
        produce(records[:first], encoders)
        harness.run_to_end(spec, *flags, close_open=False)
    produce(records[first:], encoders)
    kills = 0
    if with_kills:
        kills += kill_while_writing(spec, sinks, *flags)
        harness.run_to_end(spec, *flags, close_open=False)  # This leaves open windows for the next two to recover.
        kills += kill_while_writing(spec, sinks, *flags, "--close-open")
    harness.run_to_end(spec, *flags)
    return kills


def line_fields(line: str) -> Object:
    """Reads a result in line protocol that has no escapes, and only numbers as fields."""
    series, values, nanoseconds = line.split()
    tags = dict(tag.split("=") for tag in series.split(",")[1:])
    numbers = {name: float(text.removesuffix("i")) for name, text in (field.split("=") for field in values.split(","))}
    return {"time": int(nanoseconds) / 10**9, **tags, **numbers}


def decoded(m: Message, sinks: registries.Client) -> Object:
    """Returns a result as expected.jsonl has it."""
    value = m.value() or b""
    if value[0] == 0:
        schema = json.loads(sinks.get_schema(int.from_bytes(value[1:5], "big")).schema_str or "")
        fields = fastavro.schemaless_reader(io.BytesIO(value[5:]), schema, None)
    elif value.startswith(b"{"):
        fields = json.loads(value)
    else:
        fields = line_fields(value.decode())
    result: Object = {"topic": m.topic(), "key": (m.key() or b"").decode(), "timestamp": m.timestamp()[1], "value": fields}
    codes = dict(m.headers() or []).get("aggrun-warnings")
    if isinstance(codes, bytes):
        result["$warnings"] = codes.decode().split(",")
    return result


def differences(want: list[Object], sinks: list[str]) -> list[str]:
    client = registries.client(harness.SINK_REGISTRY)
    got = [decoded(m, client) for sink in sinks for m in harness.messages(sink)]
    for results in got, want:
        results.sort(key=lambda r: (r["topic"], r["key"]))  # only the order of a group's windows is promised
    if got == want:
        return []
    return [f"has  {r}" for r in got if r not in want] + [f"want {r}" for r in want if r not in got] \
        or ["results are repeated, or in another order"]


def check(folder: Path, audited: bool) -> list[str]:
    want = lines(folder / "expected.jsonl")
    sinks = sorted({r["topic"] for r in want})
    harness.create_topics(sinks, 1, harness.FOR_EVER)  # or retention might remove results of 2024 before they are read
    spec = next(folder.glob("pipeline.*"))
    flags = ["--group", harness.unique(folder.name), *harness.REGISTRY_FLAGS]
    kills = play(spec, sinks, flags, with_kills=audited)
    problems = differences(want, sinks)
    if audited:
        problems += Example(spec, flags, want).problems()
    how = f", audited and explained; killed workers: {kills}" if audited else ""
    print(f"{'FAIL' if problems else 'ok  '} {folder.name}: {len(want)} results{how}", flush=True)
    return [f"{folder.name}: {problem}" for problem in problems]


@contextmanager
def database_for(folder: Path) -> Iterator[None]:
    """Provides a PostgreSQL if the example exports its results, since a run only ends when the export has."""
    if "DATABASE_URL" not in next(folder.glob("pipeline.*")).read_text():
        yield
        return
    with servers.postgresql() as server:
        os.environ["DATABASE_URL"] = f"postgres://aggrun@{server.address}/postgres"
        yield


def isolated(folder: Path, audited: bool) -> list[str]:
    """Checks an example, and removes the topics and subjects that it has added."""
    topics = harness.topics()
    subjects = {url: set(registries.client(url).get_subjects()) for url in (harness.SOURCE_REGISTRY, harness.SINK_REGISTRY)}
    try:
        with database_for(folder):
            return check(folder, audited)
    finally:
        harness.delete_topics({t for t in harness.topics() - topics if not t.startswith("__")})
        # Each call has a new client, since a client remembers subjects that have been deleted.
        for url, before in subjects.items():
            for subject in set(registries.client(url).get_subjects()) - before:
                registries.client(url).delete_subject(subject)
                # This is safe only because no other check uses these registries meanwhile (see .ci/README.md).
                registries.client(url).delete_subject(subject, permanent=True)


if __name__ == "__main__":
    options = harness.options(sorted(path.parent.name for path in EXAMPLES.glob("*/input.jsonl")), stride=1)
    failures = [line for n, name in enumerate(options.parts) for line in isolated(EXAMPLES / name, audited=n % options.stride == 0)]
    sys.exit("\n".join(failures) or None)
