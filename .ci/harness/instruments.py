"""Avro topics that all differ, like those of an observatory. A topic's fields and values depend only on its number.

The fields take their names from one vocabulary, so a name can be a number in one topic and a string in the next.
"""

import math
import random
from typing import Any

import avro_records
import fastavro
from harness import Object

# The widths repeat, so that ten times as many topics have ten times as many fields.
WIDTHS = [12, 3, 25, 8, 60, 5, 17, 4, 33, 9, 6, 400, 14, 7, 21, 10, 130, 5, 45, 11]
KINDS: list[Any] = ["double", "double", "float", "int", "long", ["null", "double"], "boolean", "string", "string"]
ARRAY = {"type": "array", "items": "double"}
CHANNELS = 8  # The spec aggregates this many elements of each array.
OPERATIONS = ["max", "mean", "stdev"]


def pipeline(name: str, window: Object, rollup: str) -> Object:
    """Returns a pipeline that reads the topics NAME.*, and gives each of them two sinks."""
    return {
        "source": {
            "topics": f"{name}.*",
            "time": {"field": "stamp", "unit": "ms"},
            "fields": ["*", f"*[0:{CHANNELS}]", "enabled"],
            "exclude_fields": "seq",
        },
        "window": window,
        "rollups": [rollup],
        "operations": OPERATIONS,
        "sink": {"topic": "stats-{size}.{topic}", "time": "start", "partitions": 1},
    }


class Instrument:
    """The producer of one topic. After a change of its fields, call register."""

    def __init__(self, topic: str, number: int) -> None:
        self.topic = topic
        self.number = number
        self.random = random.Random(number)
        self.sent = 0
        self.length = self.random.choice([2, CHANNELS, CHANNELS + 4])  # of its arrays
        self.fields: Object = {"stamp": "long", "seq": "long", "level": "double"}
        if number % 3 == 0:
            self.fields["enabled"] = "boolean"
        if number % 4 == 3:
            self.fields["wave"] = ARRAY
        others = WIDTHS[number % len(WIDTHS)] - len(self.fields)
        for n in self.random.sample(range(400), max(others, 0)):
            self.fields[f"f{n}"] = self.random.choice(KINDS)

    def register(self) -> None:
        fields = [{"name": name, "type": kind} for name, kind in self.fields.items()]
        schema = {"type": "record", "name": f"Instrument{self.number}", "doc": self.topic, "fields": fields}
        self.header = avro_records.register(self.topic, schema)
        self.schema = fastavro.parse_schema(schema)

    def measure(self, stamp: int) -> Object:
        """Returns the next record, whose time is in milliseconds."""
        self.sent += 1
        return {name: self.draw(kind) for name, kind in self.fields.items()} | {"stamp": stamp, "seq": self.sent}

    def encode(self, record: Object) -> bytes:
        return self.header + avro_records.encode(self.schema, record)

    def draw(self, kind: Any) -> Any:
        match kind:
            case "double":
                return math.nan if self.random.random() < 0.1 else self.random.gauss(self.number, 10)
            case "float":
                return self.random.randrange(-4000, 4000) / 16  # A float holds this exactly.
            case "int" | "long":
                return self.random.randrange(-1000, 100_000)
            case "boolean":
                return self.random.random() < 0.5
            case "string":
                return self.random.choice(["idle", "moving", "fault"])
            case ["null", other]:
                return None if self.random.random() < 0.5 else self.draw(other)
        return [self.draw(kind["items"]) for _ in range(self.length)]
