"""Kills a worker again and again while it follows counters and gauges on 4 partitions: 10 of each for a host.

The samples of each series take turns on all partitions, and the counters dip, read 0, spike and reset. Four things must
hold: the increases of all windows add up to each counter's true growth; each window has what a model of the rules and
fractions give, to the bit; a run that nobody disturbs writes the same results; and so does a backfill of the middle
third. A second pipeline adds up series under operations, in hopping windows.

registers.py adds counters that wrap around, and upgrade.py an upgrade from the program in $OLD and the way back.
"""

import json
import random
import sys
import time
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime
from fractions import Fraction
from pathlib import Path

import harness
import registers
import upgrade
from confluent_kafka import TopicPartition
from harness import WORK, Object

OPTIONS = harness.options(hosts=100, kills=20)
NAME = harness.unique("counters")
HOSTS, PORTS, PARTITIONS, KILLS, ROUNDS = OPTIONS.hosts, 10, 4, OPTIONS.kills, 8  # each series has ROUNDS samples between two kills
STEP, SIZE, MAX_GAP = 2000, 5000, 30_000  # ms
SPEC = """pipelines:
  each:
    source: {{topics: {name}, format: json}}
    group_by: [host, port]
    window: {{size: 5s, grace: 3s, empty: true}}
    max_gap: 30s
    idle: off
    aggregates:
      bytes: increase(rx)
      bounded: increase(rx, 1e7)
      busy: increase_if(rx, watts > 1000)
      quiet: increase_if(rx, watts <= 1000)
      joules: integral(watts)
    sink: {{topic: {name}-{run}-each, partitions: 1}}
  hosts:
    source: {{topics: {name}, format: json}}
    group_by: host
    series: port
    window: {{size: 10s, advance: 5s, grace: 3s}}
    idle: off
    operations: [rate, delta, time_weighted_mean]
    sink: {{topic: {name}-{run}-hosts, partitions: 1}}
"""

Series = tuple[int, int]
Sample = tuple[int, int, float]  # time, counter, gauge


def glitch(dice: random.Random, counter: int, before: int) -> int:
    """Returns a wrong reading: a dip below the one before, a zero or a spike."""
    return dice.choice([before - dice.randrange(1, 1000), 0, counter * 1000])


def invent(dice: random.Random) -> tuple[dict[Series, list[Sample]], dict[Series, int]]:
    """Returns the samples of each series, and the true growth of its counter. Series pause for up to 10 samples.

    Only a steady counter has a glitch or a reset, since no rule can tell what another one has done.
    """
    start = (int(time.time()) - 3600) * 1000
    samples: dict[Series, list[Sample]] = defaultdict(list)
    growth: dict[Series, int] = defaultdict(int)
    for series in ((h, p) for h in range(HOSTS) for p in range(PORTS)):
        own, counter, pause, steady = samples[series], dice.randrange(10**10, 10**12), 0, 0
        for i in range((KILLS + 1) * ROUNDS):
            if pause > 0:
                pause -= 1
                continue
            pause = dice.randrange(11) if dice.random() < 0.02 else 0
            step = dice.randrange(1, 10**6)
            chance = dice.random() if steady >= 2 and counter > 10**9 and i < KILLS * ROUNDS - 5 else 1
            counter = step if chance < 0.005 else counter + step
            read = glitch(dice, counter, own[-1][1]) if 0.005 <= chance < 0.15 else counter
            steady = steady + 1 if read == counter else 0
            growth[series] += step if own else 0
            own.append((start + i * STEP + dice.randrange(STEP), read, round(dice.uniform(0, 3000), 1)))
    return samples, growth


def spec(run: str) -> Path:
    path = WORK / f"{run}.yaml"
    path.write_text((SPEC + registers.PIPELINE).format(name=NAME, run=run))
    return path


def flags(run: str) -> list[str]:
    return ["--group", f"{NAME}-{run}", "--instance", run]


def disturb(samples: dict[Series, list[Sample]], readings: list[Object], dice: random.Random) -> None:
    """Writes the samples in portions. After each, it kills the worker a moment after that has begun to write results."""
    rows = sorted((at, series, i, counter, watts) for series, own in samples.items() for i, (at, counter, watts) in enumerate(own))
    producer, watcher = harness.producer(), harness.consumer({"isolation.level": "read_uncommitted"})
    portion = -(-len(rows) // (KILLS + 1))
    for kill in range(KILLS + 1):
        sink = TopicPartition(f"{NAME}-killed-{dice.choice(['each', 'hosts'])}", 0)
        before = watcher.get_watermark_offsets(sink)[1]
        worker = harness.start(spec("killed"), WORK / "killed.log", *flags("killed")) if kill < KILLS else None
        registers.send(NAME, readings[len(readings) * kill // (KILLS + 1) : len(readings) * (kill + 1) // (KILLS + 1)])
        for at, (host, port), i, counter, watts in rows[kill * portion : (kill + 1) * portion]:
            value = json.dumps({"host": host, "port": port, "rx": counter, "watts": watts})
            producer.produce(NAME, value, partition=(i + port) % PARTITIONS, timestamp=at)
        producer.flush()
        if worker:
            while watcher.get_watermark_offsets(sink)[1] <= before + 1:  # one offset is the marker of an aborted transaction
                worker.expect_running()
                time.sleep(0.005)
            time.sleep(dice.choice([0, 0.02, 0.1, 0.5, 1.5]))
            worker.kill()


def integrals(own: list[Sample], end: int) -> dict[int, Fraction]:
    """Returns the integral of a gauge by the start of each window before end."""
    found: dict[int, Fraction] = defaultdict(Fraction)
    for (at, _, watts), (following, _, _) in zip(own, own[1:] + [(end, 0, 0)]):
        until = min(following, at + MAX_GAP)
        for window in range(at // SIZE * SIZE, until, SIZE):
            found[window] += Fraction(watts) * (min(until, window + SIZE) - max(at, window)) / 1000
    return found


def increases(own: list[Sample]) -> dict[int, int]:
    """Returns increase(x) by the start of each window. It takes back what a glitch has counted when the counter returns to its level."""
    found: dict[int, int] = defaultdict(int)
    level: int | None = None
    since = 0  # what has been counted since the counter left its level
    for (_, before, _), (at, value, _) in zip(own, own[1:]):
        counted = value if before > 0 and value <= before / 2 else value - before
        if level is not None and abs(value - level) < min(abs(counted), level / 10):
            counted = value - level - since
            level, since = value, 0
        elif 0 < abs(value - before) < value / 10:
            level, since = value, 0
        elif value > before != level:
            level = None
        else:
            since += counted
        found[at // SIZE * SIZE] += counted
    return found


def backfill(samples: dict[Series, list[Sample]]) -> list[str]:
    """Computes the middle third again, and compares it with the results of the workers that were killed."""
    times = [own[i][0] // 10_000 * 10 for own in samples.values() for i in (0, -1)]
    since, until = ((min(times) + (max(times) - min(times)) * third // 3) // 10 * 10 for third in (1, 2))
    wrong = []
    for name in ("each", "hosts"):
        limits = [datetime.fromtimestamp(at, UTC).isoformat() for at in (since, until)]
        harness.aggrun("backfill", spec("killed"), "--group", f"{NAME}-killed", "--only", name, "--from", limits[0], "--to", limits[1], "--sink", f"{NAME}-again-{name}")
        live = [r for r in harness.results(f"{NAME}-killed-{name}") if since <= r["time"] - r["window_size"] / 2 <= until - r["window_size"]]
        if not live or sorted(map(json.dumps, live)) != sorted(map(json.dumps, harness.results(f"{NAME}-again-{name}"))):
            wrong.append(f"{name}: the backfill differs")
    return wrong


def judge(samples: dict[Series, list[Sample]], growth: dict[Series, int]) -> list[str]:
    wrong, results = [], {name: harness.results(f"{NAME}-killed-{name}") for name in ("each", "hosts")}
    wrong += [f"{name}: the undisturbed run differs" for name, got in results.items() if got != harness.results(f"{NAME}-calm-{name}")]
    wrong += backfill(samples)
    by_series = defaultdict(list)
    for r in results["each"]:
        by_series[r["host"], r["port"]].append(r)
    end = max(own[-1][0] for own in samples.values()) // SIZE * SIZE + SIZE
    for series, own in samples.items():
        for names in (["bytes"], ["bounded"], ["busy", "quiet"]):
            if sum(int(r[name]) for r in by_series[series] for name in names) != growth[series]:
                wrong.append(f"{series}: {' and '.join(names)} do not add up to {growth[series]}")
        model = increases(own)
        if any(r["bytes"] != model[round(r["time"] * 1000) - SIZE // 2] for r in by_series[series]):
            wrong.append(f"{series}: the increases differ from the model")
        if [(round(r["time"] * 1000) - SIZE // 2, r["joules"]) for r in by_series[series]] != [(at, float(v)) for at, v in integrals(own, end).items()]:
            wrong.append(f"{series}: the integrals differ")
    drops = sum(b[1] < a[1] for own in samples.values() for a, b in zip(own, own[1:]))
    empty = sum(r["count"] == 0 for r in results["each"])
    print(f"{len(samples)} counters, {sum(map(len, samples.values()))} samples, {drops} drops, {KILLS} kills: "
          f"{len(results['each'])} results ({empty} without records) and {len(results['hosts'])} of series; {len(wrong)} wrong")
    return wrong


def main() -> int:
    dice = random.Random(1)
    with harness.cleaning_up(NAME), ThreadPoolExecutor() as meanwhile:
        harness.create_topics([NAME], PARTITIONS)
        harness.create_topics([f"{NAME}-registers"], registers.DEVICES)
        harness.create_topics([f"{NAME}-killed-{name}" for name in ("each", "hosts")], 1)
        samples, growth = invent(dice)
        readings, counted = registers.invent(random.Random(2))
        upgraded = meanwhile.submit(upgrade.check, f"{NAME}-upgrade")
        disturb(samples, readings, dice)
        for run in ("killed", "calm"):
            harness.run_to_end(spec(run), *flags(run))
        wrapped = meanwhile.submit(registers.judge, NAME, counted)
        wrong = judge(samples, growth)
        wrapped.result()
        upgraded.result()
    print("\n".join(wrong[:10]), end="")
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
