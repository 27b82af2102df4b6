"""Fills 100 Avro topics that all have different fields, and prints as JSON the last mean of each field in each topic."""

import io
import json
import math
import os
import time
from typing import Any

import fastavro
import registries
from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewTopic
from confluent_kafka.schema_registry import Schema

PARTS = ["camera", "chiller", "dome", "hexapod", "laser", "mirror", "mount", "rotator", "spectrograph", "weather"]
SIGNALS = ["current", "drive", "events", "flow", "forces", "heartbeat", "position", "pressure", "temperature", "vibration"]
SECONDS = 20
CHANNELS = 4


def sample(number: int, part: str, signal: str, swing: int) -> dict[str, Any]:
    """Returns the fields of a record. No two fields have the same value, so a mix-up of topics or fields shows."""
    if signal == "heartbeat":
        return {"state": "alive"}
    base = 1000 * number + swing
    width = 400 if signal == "forces" and part in ("hexapod", "mirror") else 1 + number % 7
    fields: dict[str, Any] = {"unplugged": math.nan} if signal == "pressure" else {}
    fields |= {f"{part}{signal.title()}{i}": float(base + i) for i in range(width)}
    if signal == "vibration":
        fields["axis"] = [float(base + 500 + i) for i in range(CHANNELS)]
    if signal == "drive":
        fields["enabled"] = True
    return fields


def means(fields: dict[str, Any]) -> dict[str, float | None]:
    """Returns what the page should offer for a window around this sample. Without numbers, that is the count."""
    found: dict[str, float | None] = {}
    for name, value in fields.items():
        if isinstance(value, list):
            found |= {f"{name}_{i}": channel for i, channel in enumerate(value)}
        elif not isinstance(value, str):
            found[name] = None if math.isnan(value) else float(value)
    return found or {"count": 2}


def schema_of(fields: dict[str, Any]) -> dict[str, Any]:
    types = {float: "double", bool: "boolean", str: "string", list: {"type": "array", "items": "double"}}
    return {"type": "record", "name": "Sample", "fields": [{"name": name, "type": types[type(value)]} for name, value in fields.items()]}


def main() -> None:
    client: dict[str, Any] = {"bootstrap.servers": os.environ["AGGRUN_BROKERS"], "log_level": 3}
    registry = registries.client(os.environ["AGGRUN_SOURCE_REGISTRY"])
    topics = {f"observatory.summit.{part}.{signal}": (part, signal) for part in PARTS for signal in SIGNALS}
    admin = AdminClient(client)
    for created in admin.create_topics([NewTopic(topic, 1) for topic in topics]).values():
        created.result()

    producer = Producer(client)
    start = int(time.time()) - SECONDS - 5
    expected: dict[str, dict[str, float | None]] = {}
    for number, (topic, (part, signal)) in enumerate(topics.items()):
        schema = schema_of({"stamp": 0.0} | sample(number, part, signal, 0))
        header = b"\0" + registry.register_schema(f"{topic}-value", Schema(json.dumps(schema), "AVRO")).to_bytes(4, "big")
        parsed = fastavro.parse_schema(schema)
        seconds = range(SECONDS)
        if signal == "events":  # These are nearly silent, and that of the laser has never had a record.
            seconds = range(0 if part == "laser" else 1)
        expected[topic] = {}
        for second in seconds:
            swing = round(10 + 8 * math.sin(second / 3 + number))
            for step in -1, 1:
                encoded = io.BytesIO()
                fastavro.schemaless_writer(encoded, parsed, {"stamp": start + second + 0.5 + step / 4} | sample(number, part, signal, swing + step))
                producer.produce(topic, header + encoded.getvalue())
            expected[topic] = means(sample(number, part, signal, swing))
    if producer.flush(120):
        raise SystemExit("the broker did not take all records")
    print(json.dumps(expected))


main()
