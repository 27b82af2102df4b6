"""Two days of counters that wrap around: a register of 16 bits and one of 32 bits for each device.

Some readings are 1 too low, also at the wrap, where 0 is followed by 65535. Each hour and each day must have exactly what
the devices have counted. check.py runs this pipeline in the same worker as its own, so they share the kills.
"""

import json
import random
import time
from collections import Counter, defaultdict
from datetime import UTC, datetime

import harness
from harness import Object

DEVICES, HOUR, DAY = 4, 3600, 86_400
START = int(time.time()) // DAY * DAY - 3 * DAY
MODULI = {"pulses": 2**16, "octets": 2**32}
PIPELINE = """  registers:
    source: {{topics: {name}-registers, format: json, time: {{field: at, unit: s}}}}
    group_by: device
    window: 1h
    rollups: [1d]
    idle: off
    aggregates:
      pulses: increase(wrapping(pulses, 65536))
      bounded: increase(wrapping(pulses, 65536), 65536 / 120)
      octets: increase(wrapping(octets, 2^32))
    sink: {{topic: "{name}-{run}-registers-{{size}}", partitions: 1}}
"""

Truth = dict[tuple[int, int], Counter[str]]  # what a device has counted, by the start of an hour and the device


def count(dice: random.Random, modulus: int) -> list[tuple[int, int]]:
    """Returns the true total and the reading of each minute. The first reading and the last of each hour are right."""
    total, most, minutes = dice.randrange(modulus), 3, []
    for minute in range(2 * DAY // 60):
        if dice.random() < 0.03:
            most = dice.choice([3, modulus // 200, modulus // 20, modulus // 3])
        step, to_wrap = dice.randrange(most), -total % modulus
        if total % modulus < 2 and dice.random() < 0.7:
            step = dice.choice([0, 0, 1])  # It lingers at the wrap.
        elif step > to_wrap and dice.random() < 0.3:
            step = to_wrap
        total += step
        dips = minute > 0 and minute % 60 != 59 and dice.random() < 0.3
        minutes.append((total, (total - dips) % modulus))
    return minutes


def invent(dice: random.Random) -> tuple[list[Object], Truth]:
    """Returns the records in the order of their times, and the truth."""
    records: dict[tuple[int, int], Object] = {}
    truth: Truth = defaultdict(Counter)
    for field, modulus in MODULI.items():
        dips_across = 0
        for device in range(DEVICES):
            minutes = count(dice, modulus)
            for minute, (total, reading) in enumerate(minutes):
                at = START + 60 * minute
                total_before, reading_before = minutes[max(minute - 1, 0)]
                records.setdefault((at, device), {"at": at, "device": device})[field] = reading
                truth[at // HOUR * HOUR, device][field] += total - total_before
                dips_across += (reading_before, reading) == (0, modulus - 1)
        harness.expect(dips_across > 0, f"{field} never dips across the wrap")
    return [records[key] for key in sorted(records)], truth


def send(name: str, records: list[Object]) -> None:
    producer = harness.producer()
    for r in records:
        producer.produce(f"{name}-registers", json.dumps(r), partition=r["device"], timestamp=1000 * r["at"])
    producer.flush()


def compare(what: str, sink: str, truth: Truth, since: int) -> None:
    for label, size in (("1h", HOUR), ("1d", DAY)):
        sums: dict[str, Counter[str]] = defaultdict(Counter)
        for (hour, device), counted in truth.items():
            if hour >= since:
                sums[f"{hour // size * size + size // 2} {device}"].update(counted)
        want = {key: {**counted, "bounded": counted["pulses"]} for key, counted in sums.items()}
        results = harness.results(f"{sink}-{label}")
        got = {f"{r['time']:.0f} {r['device']}": {name: r[name] for name in (*MODULI, "bounded")} for r in results}
        harness.expect(len(got) == len(results), f"{what}: a result of {label} is there twice")
        harness.compare(f"registers, {what}, windows of {label}", got, want)


def judge(name: str, truth: Truth) -> None:
    """Compares the results of the workers that were killed, and those of a backfill of the second day, with the truth."""
    compare("with kills", f"{name}-killed-registers", truth, START)
    spec = harness.WORK / "registers.yaml"
    spec.write_text("pipelines:\n" + PIPELINE.format(name=name, run="killed"))
    since, until = (datetime.fromtimestamp(START + days * DAY, UTC).isoformat() for days in (1, 2))
    flags = ["--group", f"{name}-killed", "--from", since, "--to", until, "--sink", name + "-again-registers-{size}"]
    harness.aggrun("backfill", spec, *flags)
    compare("a backfill", f"{name}-again-registers", truth, START + DAY)
