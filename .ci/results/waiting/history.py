"""Loads the same day of several devices into one partition, one device after another, and runs it with --until-end."""

import json
import os
import random
import statistics
import struct
from pathlib import Path
from typing import NamedTuple

import avro_records
import fastavro
import harness
from harness import REGISTRY_FLAGS, Object, expect

DAY = 86_400
MIDNIGHT = 20_000 * DAY
RUNS = 3
MOST_RATIO = 2


class History(NamedTuple):
    name: str
    devices: int
    every: int  # These are the seconds between two records of a device.
    fields: int

    def records(self) -> int:
        return self.devices * DAY // self.every


HISTORIES = [History("small", devices=3, every=2, fields=1), History("large", devices=10, every=1, fields=30)]


def load(topic: str, history: History, form: str, seed: int) -> None:
    """Each record is its time followed by one of a few readings, which are encoded once."""
    dice = random.Random(seed)
    numbers = [f"x{n}" for n in range(history.fields)]
    fields = [{"name": "device", "type": "string"}, *({"name": name, "type": "double"} for name in numbers)]
    schema: Object = {"type": "record", "name": "Reading", "fields": fields}
    without_time = fastavro.parse_schema(schema)
    harness.create_topics([topic], 1)
    header = avro_records.register(topic, schema | {"fields": [{"name": "at", "type": "double"}, *fields]}) if form == "avro" else b""
    producer = harness.producer({"linger.ms": 100})
    for device in range(history.devices):
        readings = [{"device": f"d{device}"} | {name: round(dice.uniform(1, 100), 3) for name in numbers} for _ in range(101)]
        encoded = [avro_records.encode(without_time, reading) if header else json.dumps(reading).encode()[1:] for reading in readings]
        for at in range(MIDNIGHT, MIDNIGHT + DAY, history.every):
            start = header + struct.pack("<d", at) if header else b'{"at": %d, ' % at
            producer.produce(topic, start + encoded[at % len(encoded)])
        expect(producer.flush(harness.PATIENCE) == 0, f"records of {topic} were not sent")


def spec(topic: str, form: str, label: str, window: object) -> Path:
    source = {"topics": topic, "format": form, "time": {"field": "at", "unit": "s"}}
    name = f"{topic}-{label}"
    sink = {"topic": name, "format": "json", "config": harness.FOR_EVER}
    return harness.write_spec(name, {name: {"source": source, "window": window, "group_by": "device", "operations": ["min", "mean", "max"], "sink": sink}})


def cpu_seconds(spec: Path) -> float:
    """Runs a spec to the end, and returns the user and system time of that."""
    before = os.times()
    harness.run_to_end(spec, *REGISTRY_FLAGS)
    after = os.times()
    return after.children_user + after.children_system - before.children_user - before.children_system


def results(sink: str) -> dict[str, Object]:
    written = harness.results(sink)
    found = {f"{result['device']} {result['time']}": result for result in written}
    expect(len(found) == len(written), f"{sink} has a result twice")
    return found


def measure(topic: str, history: History, form: str) -> float:
    """Returns how many times the CPU time of `grace: 1s` the default takes."""
    default = []
    short = []
    for run in range(RUNS):
        default.append(cpu_seconds(spec(topic, form, f"default{run}", "1m")))
        short.append(cpu_seconds(spec(topic, form, f"short{run}", {"size": "1m", "grace": "1s"})))
    day = ["--from", "2024-10-04T00:00:00Z", "--to", "2024-10-05T00:00:00Z"]
    harness.aggrun("backfill", spec(topic, form, "backfill", "1m"), *REGISTRY_FLAGS, *day, "--only-missing")

    got = results(f"{topic}-default0")
    counted = sum(result["count"] for result in got.values())
    expect(counted == history.records(), f"{topic}: {counted} of {history.records()} records are counted")
    harness.compare(f"{history.name} history in {form}, against a backfill", got, results(f"{topic}-backfill"))
    with_short = sum(result["count"] for result in harness.results(f"{topic}-short0"))
    costs = statistics.median(default), statistics.median(short)
    print(f"    {counted} records took {costs[0]:.2f} s of CPU time. With `grace: 1s`, {with_short} were counted in {costs[1]:.2f} s.", flush=True)
    return costs[0] / costs[1]


def check(name: str, seed: int) -> None:
    ratios = {}
    for history in HISTORIES:
        for form in "json", "avro":
            topic = f"{name}-{history.name}-{form}"
            load(topic, history, form, seed)
            ratios[f"{history.name} {form}"] = round(measure(topic, history, form), 2)
    expect(max(ratios.values()) <= MOST_RATIO, f"the default takes over {MOST_RATIO} times the CPU time of `grace: 1s`: {ratios}")
    print(f"ok  the default takes these multiples of the CPU time of `grace: 1s`: {ratios}", flush=True)
