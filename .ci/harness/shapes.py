"""The telemetry of an observatory: hundreds of Avro topics whose numbers are mostly in arrays, and a cheap producer of them.

A shape says how often a topic sends, and which types and lengths its fields have. Shapes are generated, or read from a JSON
file in which each topic looks like this. A length of 1 is a plain value, and any other is an array.

    {"name": "mirror.001", "hz": 50, "runs": [{"type": "float", "fields": 3, "length": 156}, {"type": "boolean", "fields": 1, "length": 1}]}

The names and the values of the fields are invented here, and depend only on the shape and a seed. As in a real observatory,
the topics reuse names, so `temperature` is a number in one topic, an array in the next and a string in a third.
"""

import json
import math
import random
import struct
from collections.abc import Callable
from pathlib import Path
from typing import Any, NamedTuple

import avro_records
import fastavro
import harness
from harness import Object, expect

NO_VALUE = -9999.0  # A sensor that fails writes this or NaN.
TIME = "stamp"  # This is the first field of each schema, a double with the seconds since the epoch.
WORDS = ["temperature", "position", "velocity", "current", "voltage", "pressure", "force", "torque", "humidity", "flowRate", "setPoint", "state"]


class Run(NamedTuple):
    """Some fields with the same Avro type and the same number of elements."""

    type: str
    fields: int
    length: int


class Shape(NamedTuple):
    name: str
    hz: float
    runs: list[Run]

    def numbers(self) -> int:
        """Returns how many numbers a record has."""
        return sum(run.fields * run.length for run in self.runs if run.type not in ("boolean", "string"))

    def flat(self) -> Shape:
        """Returns the shape in which each element is a field of its own."""
        return self._replace(runs=[Run(run.type, run.fields * run.length, 1) for run in self.runs])


# Generated shapes begin with these, so that even a few topics include the fastest, the widest and each type of array.
EXTREMES = [
    Shape("mirror.forces", 50, [Run("float", 4, 156), Run("float", 2, 112), Run("double", 7, 1)]),
    Shape("mirror.limits", 50, [Run("boolean", 1, 156), Run("int", 2, 6), Run("boolean", 3, 1)]),
    Shape("camera.sensors", 0.1, [Run("double", 1, 3000), Run("long", 2, 70), Run("string", 1, 1)]),
    Shape("camera.power", 0.1, [Run("double", 300, 1), Run("boolean", 60, 1), Run("long", 10, 1)]),
    Shape("weather.forecast", 1 / 3600, [Run("double", 25, 340), Run("int", 4, 340)]),
    Shape("dome.shutter", 1, [Run("double", 1, 1)]),
]


def load(file: Path) -> list[Shape]:
    return [Shape(topic["name"], topic["hz"], [Run(**run) for run in topic["runs"]]) for topic in json.loads(file.read_text())]


def generate(count: int, seed: int) -> list[Shape]:
    """Returns shapes of which half send every ten seconds, and a quarter have arrays. These hold nine in ten of the numbers."""
    dice = random.Random(seed)

    def up_to(most: int) -> int:
        """Returns a number of at least 1, which is usually far below the limit."""
        return round(most ** dice.random())

    def numeric() -> str:
        return dice.choices(["double", "float", "int", "long"], weights=[11, 6, 2, 1])[0]

    shapes = EXTREMES[:count]
    while len(shapes) < count:
        runs = [Run(numeric(), up_to(20), 1) for _ in range(dice.choice([1, 1, 2]))]
        if dice.random() < 0.25:
            runs += [Run(numeric(), up_to(12), 1 + up_to(300)) for _ in range(dice.choice([1, 2]))]
        if dice.random() < 0.25:
            runs.append(Run("boolean", up_to(30), dice.choice([1] * 9 + [16])))
        if dice.random() < 0.25:
            runs.append(Run("string", 1, 1))
        hz = dice.choices([0.1, 1, 5, 20, 50], weights=[50, 32, 3, 10, 5])[0]
        shapes.append(Shape(f"device.{len(shapes):03}", hz, runs))
    return shapes


class Field(NamedTuple):
    name: str
    type: str
    length: int

    @property
    def is_array(self) -> bool:
        return self.length != 1

    def schema(self) -> Object:
        return {"name": self.name, "type": {"type": "array", "items": self.type} if self.is_array else self.type}


def name_fields(shape: Shape, dice: random.Random) -> list[Field]:
    """Gives the first words to the fields in a random order. A topic with more fields continues with `temperature1`."""
    kinds = [(run.type, run.length) for run in shape.runs for _ in range(run.fields)]
    names = [f"{WORDS[n % len(WORDS)]}{n // len(WORDS) or ''}" for n in range(len(kinds))]
    dice.shuffle(names)
    return [Field(name, *kind) for name, kind in zip(names, kinds)]


def sensor(field: Field, dice: random.Random) -> Callable[[], Any]:
    """Returns a function that gives the next value of a field, or of one element. Some sensors are stuck, and some fail now and then."""
    level = dice.choice([0, 20, -273, 1e6]) * dice.random()
    noise = dice.choice([0, 1, 1, 1, 50])
    failure_rate = dice.choice([0, 0, 0, 0.05])
    share_true = dice.random()

    def reading() -> float:
        return dice.choice([math.nan, NO_VALUE]) if dice.random() < failure_rate else dice.gauss(level, noise)

    by_type: dict[str, Callable[[], Any]] = {
        "double": reading,
        "float": lambda: struct.unpack("f", struct.pack("f", reading()))[0],
        "int": lambda: round(dice.gauss(level, noise)),
        "long": lambda: round(dice.gauss(level, noise) * 10_000),
        "boolean": lambda: dice.random() < share_true,
        "string": lambda: dice.choice(["idle", "moving", "fault"]),
    }
    return by_type[field.type]


class Topic:
    """The schema and the records of one topic.

    Encoding each record would cost far more than aggregating it. A record is therefore its time followed by one of a few
    readings, which are encoded once. The readings are picked at random, so that the windows still differ.
    """

    def __init__(self, prefix: str, shape: Shape, seed: int) -> None:
        self.name = f"{prefix}.{shape.name}"
        self.hz = shape.hz
        self.dice = random.Random(f"{seed} {shape.name}")
        self.phase = self.dice.random()  # This keeps the slow topics from all sending in the same second.
        self.fields = name_fields(shape, self.dice)
        self.header = b""  # It is known once the schema is registered.

        sensors = {field: sensor(field, self.dice) for field in self.fields}
        self.readings: list[Object] = []
        for _ in range(16 + math.ceil(4 * shape.hz)):
            self.readings.append({f.name: [value() for _ in range(f.length)] if f.is_array else value() for f, value in sensors.items()})
        without_time = fastavro.parse_schema(self.schema())
        self.encoded = [avro_records.encode(without_time, reading) for reading in self.readings]

    def schema(self, *first: Field) -> Object:
        return {"type": "record", "name": "Telemetry", "doc": self.name, "fields": [field.schema() for field in [*first, *self.fields]]}

    def register(self) -> None:
        self.header = avro_records.register(self.name, self.schema(Field(TIME, "double", 1)))

    def due(self, second: int) -> int:
        """Returns how many records the topic sends in one second of a run."""
        return math.floor(self.phase + (second + 1) * self.hz) - math.floor(self.phase + second * self.hz)

    def record(self, time: float) -> tuple[Object, bytes]:
        """Returns a reading, which the caller must not change, and the record that has this reading and a time."""
        n = self.dice.randrange(len(self.readings))
        return self.readings[n], self.header + struct.pack("<d", time) + self.encoded[n]


class Producer:
    """Creates topics of one partition with their schemas, and sends their records. `settings` are those of Confluent's producer."""

    def __init__(self, topics: list[Topic], settings: Object) -> None:
        harness.create_topics([topic.name for topic in topics], 1)
        for topic in topics:
            topic.register()
        self.errors: list[object] = []
        self.client = harness.producer({"delivery.report.only.error": True, "on_delivery": lambda error, _: self.errors.append(error)} | settings)
        self.client.list_topics(timeout=harness.PATIENCE)

    def send(self, topic: Topic, second: int, count: int) -> list[Object]:
        """Sends records that are spread evenly over one second of event time, and returns their readings."""
        readings = []
        for n in range(count):
            reading, record = topic.record(second + (n + 0.5) / count)
            self.client.produce(topic.name, record, partition=0)
            readings.append(reading)
        return readings

    def flush(self) -> None:
        unsent = self.client.flush(harness.PATIENCE)
        expect(not unsent and not self.errors, f"records were not sent: {unsent} are waiting, and the errors begin with {self.errors[:3]}")
