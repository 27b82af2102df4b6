"""Avro records as Confluent's serializers write them: a header with the id of the schema, and then the encoded record."""

import io
import json
from typing import Any

import fastavro
import registries
from confluent_kafka.schema_registry import Schema
from harness import SOURCE_REGISTRY, Object


def register(topic: str, schema: Object) -> bytes:
    """Registers a schema for the values of a source topic, and returns the header of its records."""
    schema_id = registries.client(SOURCE_REGISTRY).register_schema(f"{topic}-value", Schema(json.dumps(schema), "AVRO"))
    return b"\0" + schema_id.to_bytes(4, "big")


def encode(schema: Any, record: Object) -> bytes:
    """Returns a record without its header. For many records, a schema from fastavro.parse_schema is faster."""
    encoded = io.BytesIO()
    fastavro.schemaless_writer(encoded, schema, record)
    return encoded.getvalue()
