"""Reads what Kafka and PostgreSQL hold of the generated cases, without the help of aggrun."""

import functools
import io
import json
import re
from typing import Any

import fastavro
import harness
import oracle
import registries
from confluent_kafka import OFFSET_BEGINNING, KafkaError, Message, TopicPartition
from generator import Case
from harness import ADMIN, PATIENCE, Object, expect
from oracle import Key, Results
from postgres import Database

Logs = dict[str, list[Message]]


def logs(topics: set[str]) -> Logs:
    """Returns the committed records of many topics. One consumer reads them all, because each takes long to start."""
    listed = ADMIN.list_topics(timeout=PATIENCE).topics
    unfinished = {(topic, p) for topic in topics for p in listed[topic].partitions}
    reader = harness.consumer({"enable.partition.eof": True, "fetch.wait.max.ms": 10})
    reader.assign([TopicPartition(topic, p, OFFSET_BEGINNING) for topic, p in unfinished])
    found: Logs = {topic: [] for topic in topics}
    while unfinished:
        message = reader.poll(PATIENCE)
        assert message is not None, f"waited {PATIENCE} s for the ends of {unfinished}"
        if error := message.error():
            expect(error.code() == KafkaError._PARTITION_EOF, error)
            unfinished.discard((message.topic() or "", message.partition()))
        else:
            found[message.topic() or ""].append(message)
    reader.close()
    return found


@functools.cache
def avro_schema(number: int) -> Any:
    return fastavro.parse_schema(json.loads(registries.client(harness.SINK_REGISTRY).get_schema(number).schema_str or ""))


def decode_line(line: str) -> Object:
    """Decodes line protocol, as far as the generated values need it. They have spaces, but no commas or quotes."""
    series, rest = re.split(r"(?<!\\) ", line.strip(), maxsplit=1)
    fields, _, nanoseconds = rest.rpartition(" ")
    values: Object = dict(tag.replace("\\ ", " ").split("=") for tag in series.split(",")[1:])
    for field in fields.split(","):
        name, text = field.split("=")
        values[name] = json.loads(text.removesuffix("i"))
    return values | {"time": int(nanoseconds) / 1e9}


def decode(case: Case, value: bytes) -> Any:
    if case.has("avro"):
        return fastavro.schemaless_reader(io.BytesIO(value[5:]), avro_schema(int.from_bytes(value[1:5])), None)
    return decode_line(value.decode()) if case.has("influx") else json.loads(value)


def withdrawn_window(tombstone: Message) -> tuple[int, int]:
    headers: Object = dict(tombstone.headers() or [])
    start, end = (round(int(part) / 1e6) for part in headers["aggrun-withdrawn"].split(b"/"))
    return start, end


def window_of_row(row: Object) -> tuple[int, int]:
    return oracle.milliseconds(row["window_start"]), oracle.milliseconds(row["window_end"])


def in_kafka(case: Case, read: Logs) -> Results:
    """Returns the latest version of each result that has not been withdrawn, with the codes of its warnings in $warnings."""
    latest: dict[tuple[str, int, int, object], Object] = {}
    for sink in case.sizes():
        for message in read[case.latest_topic(sink)]:
            headers: Object = dict(message.headers() or [])
            value = message.value()
            if value is None:
                latest.pop((sink, *withdrawn_window(message), message.key()), None)
                continue
            values = decode(case, value) | {"$warnings": sorted(filter(None, headers.get("aggrun-warnings", b"").decode().split(",")))}
            before_time = values["window_size"] * {"start": 0, "middle": 0.5, "end": 1}[case.sink_time]
            start = round((values["time"] - before_time) * 1000)
            latest[sink, start, start + round(values["window_size"] * 1000), message.key()] = values
    return {Key(sink, start, end, oracle.group_of(case.groups(sink), values)): values for (sink, start, end, _), values in latest.items()}


def in_tables(case: Case, database: Database) -> list[tuple[Key, Object]]:
    tables = sorted({case.table(sink) for sink in case.sizes()})
    found = []
    for selected in database.select(" UNION ALL ".join(f"SELECT to_jsonb(t) AS contents FROM {table} t" for table in tables)):
        row = selected["contents"]
        group = oracle.group_of(case.groups(row["aggrun_sink"]), row)
        found.append((Key(row["aggrun_sink"], *window_of_row(row), group), row))
    return found
