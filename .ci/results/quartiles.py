"""Checks kafka-aggregator's seven statistics against Python, and against the program in $OLD.

The windows have 1 to 300 records, with missing values, both zeros, infinities and ties. It has these parts:

turns        two pipelines change between the programs in the middle of their windows, and two others do not. Each has the
             bits of the program that closes its windows, with one and three partitions, and with replays and snapshots.
             The programs differ only for one or two values, and no script may repair those results
max_samples  both programs stop at the same number of values
"""

import io
import json
import math
import os
import random
import statistics
from collections.abc import Callable
from pathlib import Path
from typing import Any

import avro_records
import fastavro
import harness
import registries
from harness import AGGRUN, REGISTRY_FLAGS, Object, expect
from quartile import quartile

OPTIONS = harness.options(["turns", "max_samples"], groups=300)
OLD = os.environ["OLD"]
START = 1_759_276_800  # This is 1 October 2025, in seconds.
DICE = random.Random(1)
AUDIT_FLAGS = [*REGISTRY_FLAGS, "--from", "earliest", "--to", "latest"]

SEVEN: dict[str, Callable[[list[float]], float]] = {
    "min": min,
    "q1": lambda values: quartile(values, 1),
    "mean": statistics.mean,
    "median": statistics.median,
    "stdev": statistics.stdev,
    "q3": lambda values: quartile(values, 3),
    "max": max,
}
SIGNALS: dict[str, Callable[[], float | None]] = {
    "noise": lambda: DICE.gauss(0, 1),
    "offset": lambda: DICE.gauss(1e9, 1),
    "ties": lambda: float(DICE.randrange(-2, 3)),
    "zeros": lambda: DICE.choice([0.0, -0.0]),
    "gaps": lambda: DICE.choice([None, math.nan, DICE.random(), DICE.random()]),
    "infinite": lambda: DICE.choices([math.inf, -math.inf, DICE.random()], weights=[1, 1, 30])[0],
}
FIELDS = {f"{name}{copy}": signal for copy in range(3) for name, signal in SIGNALS.items()}
SCHEMA = {
    "type": "record",
    "name": "Reading",
    "fields": [{"name": "time", "type": "double"}, {"name": "device", "type": "string"}, *({"name": name, "type": ["null", "double"]} for name in FIELDS)],
}


def reading(device: str, at: float) -> Object:
    return {"time": at, "device": device} | {name: signal() for name, signal in FIELDS.items()}


def present(records: list[Object], field: str) -> list[float]:
    return [record[field] for record in records if record[field] is not None and not math.isnan(record[field])]


def send(topic: str, partitions: int, records: list[Object]) -> None:
    header = avro_records.register(topic, SCHEMA)
    schema = fastavro.parse_schema(SCHEMA)
    producer = harness.producer()
    for n, record in enumerate(records):
        producer.produce(topic, header + avro_records.encode(schema, record), partition=n % partitions, timestamp=int(record["time"] * 1000))
    expect(producer.flush(harness.PATIENCE) == 0, "records were not sent")


def write_spec(topic: str, name: str, **settings: object) -> Path:
    sink = {"topic": name, "config": harness.FOR_EVER}
    pipeline = {"source": {"topics": topic, "time": "time"}, "group_by": "device", "operations": list(SEVEN), "idle": "off", "sink": sink}
    return harness.write_spec(name, {name: pipeline | settings})


def results_in(sink: str) -> list[Any]:
    schema = json.loads(registries.client(harness.SINK_REGISTRY).get_latest_version(f"{sink}-value").schema.schema_str or "")
    return [fastavro.schemaless_reader(io.BytesIO((m.value() or b"")[5:]), schema, None) for m in harness.messages(sink)]


def compare_programs(topic: str, by_device: dict[str, list[Object]]) -> None:
    """Up to 0.9.0, the quartiles of two values are extrapolated, and a single value is its own stdev and mean, even if it is -0."""
    old = {result["device"]: result for result in results_in(f"{topic}-old")}
    for result in results_in(f"{topic}-new"):
        device = result["device"]
        changed = {1: ["stdev", "mean"], 2: ["q1", "q3"]}
        may_differ = {f"{name}_{field}" for field in FIELDS for name in changed.get(len(present(by_device[device], field)), [])}
        differing = {name for name, value in result.items() if repr(value) != repr(old[device][name])}
        expect(differing <= may_differ, f"{device}: the older program has other values for {differing - may_differ}")


def compare_with_python(sink: str, by_device: dict[str, list[Object]]) -> None:
    """Python's statistics are exact, so each value has to be equal. They are not defined for infinities, except for the extremes."""
    results = results_in(sink)
    expect(sorted(result["device"] for result in results) == sorted(by_device), f"{sink} does not have one result for each device")
    for result in results:
        for field in FIELDS:
            values = present(by_device[result["device"]], field)
            for name in SEVEN if all(map(math.isfinite, values)) else ["min", "max"]:
                want = SEVEN[name](values) if len(values) >= (2 if name == "stdev" else 1) else None
                expect(result[f"{name}_{field}"] == want, f"{name} of {values} is {result[f'{name}_{field}']!r}, want {want!r}")


def take_turns(partitions: int, seconds: int, has_snapshots: bool) -> None:
    topic = harness.unique("quartiles")
    sizes = sorted({1, 2, 16, 17, 128, 129, 300, *DICE.sample(range(1, 301), OPTIONS.groups)})
    by_device = {f"device{size}": [reading(f"device{size}", START + seconds * n / size) for n in range(size)] for size in sizes}
    records = sorted((record for some in by_device.values() for record in some), key=lambda record: record["time"])
    closing = [reading("later", START + 3 * seconds + 35) for _ in range(10 * partitions)]  # This is beyond the default grace.
    thirds = [records[: len(records) // 2], records[len(records) // 2 :], closing]
    # Each pipeline names the program that runs after each third of the records, if one does.
    schedules = {"old": ["", "", OLD], "new": ["", "", AGGRUN], "upgrade": [OLD, AGGRUN, OLD], "rollback": [AGGRUN, OLD, AGGRUN]}
    settings = {"max_replay": 1000} if has_snapshots else {}
    specs = {name: write_spec(topic, f"{topic}-{name}", window=f"{seconds}s", **settings) for name in schedules}
    with harness.cleaning_up(topic):
        harness.create_topics([topic], partitions, harness.FOR_EVER)
        for turn, some in enumerate(thirds):
            send(topic, partitions, some)
            for name, programs in schedules.items():
                if programs[turn]:
                    log = harness.aggrun("run", specs[name], *REGISTRY_FLAGS, "--until-end", program=programs[turn]).output
                    restores = has_snapshots and any(programs[:turn])
                    expect(("restored open windows" in log) == restores, f"{name}, turn {turn}: {log}")
        written = {name: sorted((m.value() or b"")[5:] for m in harness.messages(f"{topic}-{name}")) for name in schedules}
        for name, same in [("upgrade", "old"), ("rollback", "new")]:
            expect(written[name] == written[same], f"the results of {name} differ from those of {same}")
        compare_programs(topic, by_device)
        compare_with_python(f"{topic}-new", by_device)
        for program, name in [(OLD, "upgrade"), (AGGRUN, "rollback")]:
            report = harness.aggrun("audit", specs[name], *AUDIT_FLAGS, program=program).output
            expect(f"{len(sizes)} equal" in report, report)
        report = harness.aggrun("audit", specs["old"], *AUDIT_FLAGS, code=2).output
        expect("Review before you run this" in report and "To correct these results" not in report, report)
    print(f"ok  {len(sizes)} windows of {seconds} s in {partitions} partitions: the bits of Python, also across a change of the program")


def turns() -> None:
    for partitions in (1, 3):
        take_turns(partitions, 1, has_snapshots=False)
        take_turns(partitions, 3600, has_snapshots=True)


def max_samples() -> None:
    topic = harness.unique("quartiles")
    records = [reading(f"device{size}", START) for size in (1, 10, 50, 200) for _ in range(size)]
    values = sum(len(present(records, field)) for field in FIELDS)
    with harness.cleaning_up(topic):
        harness.create_topics([topic], 1, harness.FOR_EVER)
        send(topic, 1, records)
        for n, program in enumerate([OLD, AGGRUN]):
            fits = write_spec(topic, f"{topic}-fits{n}", window="1s", max_samples=values)
            harness.aggrun("run", fits, *REGISTRY_FLAGS, "--until-end", program=program)
            stops = write_spec(topic, f"{topic}-stops{n}", window="1s", max_samples=values - 1)
            log = harness.aggrun("run", stops, *REGISTRY_FLAGS, "--until-end", program=program, code=1).output
            expect(f"requires keeping {values} values" in log, log)
    print(f"ok  both programs keep {values} values, and stop if max_samples is one less")


if __name__ == "__main__":
    for part in OPTIONS.parts:
        {"turns": turns, "max_samples": max_samples}[part]()
