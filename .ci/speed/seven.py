"""Compares the CPU time and memory of kafka-aggregator's seven statistics with those of the program in $OLD. It needs Linux.

workloads    the three telemetry workloads of `aggrun bench`
observatory  topics with different Avro schemas and rates, with doubles, floats, integers, constant fields and 2% NaN,
             compressed with lz4; both programs must write the same results

The programs take turns, and each figure is a median. Only aggrun's own process is measured. To compare the portable
builds, name two programs that were built with `-tags purego` in $AGGRUN and $OLD.
"""

import hashlib
import json
import math
import os
import random
import struct
from collections.abc import Callable
from functools import partial

import avro_records
import costs
import fastavro
import harness
import processes
from costs import Cost
from harness import AGGRUN, expect

OPTIONS = harness.options(["workloads", "observatory"], runs=5, topics=40, seconds=2400)
OLD = os.environ["OLD"]
SEVEN = ["min", "q1", "mean", "median", "stdev", "q3", "max"]
START = 1_759_276_800  # This is 1 October 2025, in seconds.
MOST_MEMORY = 1.2  # This is relative to the older program.


def compare(what: str, goal: float, measure: Callable[[str], Cost]) -> bool:
    """Reports whether today's program needs at least `goal` times less CPU time than the older one."""
    turns = [(measure(OLD), measure(AGGRUN)) for _ in range(OPTIONS.runs)]
    old, new = map(costs.median, zip(*turns))
    gain = old.seconds / new.seconds
    met = gain >= goal and new.megabytes <= MOST_MEMORY * old.megabytes
    print(f"{'ok ' if met else 'FAIL'} {what}: {new} instead of {old}, which is {gain:.2f} times less CPU time (at least {goal})", flush=True)
    return met


def bench(fields: int, hertz: int, records: int, program: str) -> Cost:
    """Describes the load with flags, because the older program has no name for it."""
    load = f"--work quartiles --topics 4 --partitions 1 --fields {fields} --rate {hertz} --records {records}".split()
    command = [program, "bench", *load, "--runs", "1", "--warm-up", "0", "--json", "--brokers", harness.BROKERS, *harness.REGISTRY_FLAGS]
    run = json.loads(processes.run(command).stdout)["works"][0]["runs"][0]["run"]
    return Cost(run["cpu_seconds"], run["peak_resident_bytes"] / 1e6)


def workloads() -> list[bool]:
    rows = [(10, 10, 3_000_000, 1.5), (100, 10, 500_000, 1.8), (100, 50, 500_000, 1.6)]
    return [compare(f"{fields} fields at {hertz} Hz", goal, partial(bench, fields, hertz, records)) for fields, hertz, records, goal in rows]


def sensor(dice: random.Random) -> tuple[str, Callable[[], float]]:
    """Returns the Avro type of a field, and a function that gives its next value."""
    level = dice.choice([0, 20, -273, 1e6]) * dice.random()

    def reading() -> float:
        return math.nan if dice.random() < 0.02 else dice.gauss(level, 1)

    kinds: list[tuple[str, Callable[[], float]]] = [
        ("double", reading),
        ("float", reading),
        ("int", lambda: dice.randrange(4)),
        ("long", lambda: round(dice.gauss(level, 1000))),
        ("double", lambda: level),
    ]
    return dice.choices(kinds, weights=[4, 2, 1, 1, 2])[0]


def send(topic: str, dice: random.Random) -> None:
    """Takes the readings from a pool that is larger than a batch, because encoding each would take longer than all that is measured."""
    sensors = {f"field{n}": sensor(dice) for n in range(round(5 * 40 ** dice.random()))}
    fields = [{"name": name, "type": kind} for name, (kind, _) in sensors.items()]
    record = {"type": "record", "name": "Telemetry"}
    header = avro_records.register(topic, record | {"fields": [{"name": "time", "type": "double"}, *fields]})
    without_time = fastavro.parse_schema(record | {"fields": fields})
    pool = [avro_records.encode(without_time, {name: value() for name, (_, value) in sensors.items()}) for _ in range(2003)]
    hertz = dice.choice([10, 10, 20, 50])
    producer = harness.producer({"compression.type": "lz4", "linger.ms": 50, "batch.num.messages": 100, "queue.buffering.max.messages": 0})
    for n in range(OPTIONS.seconds * hertz):
        at = START + (n + dice.gauss(0, 0.1)) / hertz  # The jitter gives the windows different numbers of records.
        producer.produce(topic, header + struct.pack("<d", at) + pool[n % len(pool)], timestamp=round(at * 1000))
    expect(producer.flush(harness.PATIENCE) == 0, "records were not sent")


def aggregate(sources: list[str], digests: set[str], program: str) -> Cost:
    """Runs a new pipeline over the sources, and adds a digest of its results to `digests`."""
    name = harness.unique("seven")
    sinks = [f"{name}-{source}" for source in sources]
    pipeline = {"source": {"topics": sources, "time": "time"}, "window": "1s", "operations": SEVEN, "sink": {"topic": name + "-{topic}"}}
    with harness.cleaning_up(name):
        harness.create_topics(sinks, 1, harness.FOR_EVER)
        spec = harness.write_spec("observatory", {name: pipeline})
        cost, _ = costs.measure(harness.command("run", spec, "--until-end", "--close-open", *harness.REGISTRY_FLAGS, program=program))
        digest = hashlib.sha256()
        for sink in sinks:
            results = harness.messages(sink)
            expect(len(results) >= OPTIONS.seconds, f"{sink} has only {len(results)} results")
            digest.update(b"".join((result.value() or b"")[5:] for result in results))  # Each sink has its own schema id.
        digests.add(digest.hexdigest())
    return cost


def observatory() -> list[bool]:
    name = harness.unique("observatory")
    sources = [f"{name}-{n}" for n in range(OPTIONS.topics)]
    digests: set[str] = set()
    with harness.cleaning_up(name):
        harness.create_topics(sources, 1, harness.FOR_EVER)
        for seed, source in enumerate(sources):
            send(source, random.Random(seed))
        met = compare(f"{len(sources)} different topics", 1.3, partial(aggregate, sources, digests))
    expect(len(digests) == 1, "the runs have written different results")
    return [met]


if __name__ == "__main__":
    PARTS = {"workloads": workloads, "observatory": observatory}
    verdicts = [met for part in OPTIONS.parts for met in PARTS[part]()]
    expect(all(verdicts), "a goal was missed")
