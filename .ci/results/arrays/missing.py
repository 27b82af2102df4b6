"""Checks that the numbers in source.missing give the results of null, in a worker, a backfill, an audit and explain."""

import json
import math
import random
from pathlib import Path

import harness
import readings
import sinks
from harness import REGISTRY_FLAGS, Object, expect
from readings import NAME, SEVEN

DECLARED = [-9999, 9.9e37, "inf"]
OPERATIONS = [*SEVEN, "count"]
EVERYTHING = ["--from", "earliest", "--to", "2024-03-11"]


def with_failures(record: Object, dice: random.Random) -> tuple[Object, Object]:
    """Returns a record in which some sensors have failed, and the same record with None for each declared number."""
    sent = dict(record)
    nulled = dict(record)
    if dice.random() < 0.2:
        sent["temperature"] = -9999.0
        nulled["temperature"] = None
    for name, number in {"force": -9999.0, "gain": 9.9e37, "ticks": -9999, "accel": 9.9e37, "spike": -9999.0}.items():
        if record[name]:
            sent[name] = [number if dice.random() < 0.2 else v for v in record[name]]
            nulled[name] = [None if v in (number, math.inf) else v for v in sent[name]]
    return sent, nulled


def write_spec(form: str, sink: str, declared: list[object]) -> Path:
    source = readings.source(f"{NAME}-failing-{form}", form) | {"missing": declared}
    pipeline = sinks.pipeline(source, OPERATIONS, sink, "avro")
    del pipeline["export"]
    return harness.write_spec("missing", {sink: pipeline})


def check(count: int, seed: int) -> None:
    dice = random.Random(seed)
    sent, nulled = zip(*(with_failures(readings.draw_reading(dice, 400 * i), dice) for i in range(count)))
    for form in readings.FORMATS:
        topic = f"{NAME}-failing-{form}"
        readings.send(topic, map(readings.encoder(topic, form), sent))
        harness.run_to_end(write_spec(form, f"{topic}-live", DECLARED), *REGISTRY_FLAGS)
        want = readings.results_of(list(nulled), OPERATIONS, has_infinity=form != "json")
        sinks.compare(f"missing in {form}", sinks.read(f"{topic}-live", "avro"), want, "avro")

    sink = f"{NAME}-failing-avro-live"
    spec = write_spec("avro", sink, DECLARED)
    harness.aggrun("audit", spec, *EVERYTHING, *REGISTRY_FLAGS)
    explained = harness.aggrun("explain", spec, "--at", "2024-03-10T00:00:05Z", "--format", "json", *REGISTRY_FLAGS).stdout
    rows = sorted(map(json.loads, explained.splitlines()), key=lambda row: row["$offset"])
    shown = [(row.get("temperature"), row.get("ticks[:]") or []) for row in rows]
    expect(shown == [(r["temperature"], r["ticks"]) for r in nulled[:25]], f"explain shows {shown}")
    print("ok  the audit passes, and explain shows null for the declared numbers")

    edited = write_spec("avro", sink, DECLARED[:1])
    planned = harness.aggrun("plan", edited, *REGISTRY_FLAGS).output
    expect("values-changed" in planned and "source.missing" in planned, f"plan does not see the edit:\n{planned}")
    harness.aggrun("audit", edited, *EVERYTHING, *REGISTRY_FLAGS, code=2)
    print("ok  plan and the audit see an edit of missing")

    backfilled = f"{NAME}-failing-backfilled"
    harness.aggrun("backfill", write_spec("avro", sink, DECLARED), "--sink", backfilled, *EVERYTHING, *REGISTRY_FLAGS)
    sinks.compare("missing in a backfill", sinks.read(backfilled, "avro"), readings.results_of(list(nulled), OPERATIONS), "avro")
