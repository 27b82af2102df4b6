"""Goes back to the last release in the middle of an hour, whose open window is in a snapshot."""

import json
import os
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

import harness
from harness import AGGRUN, WORK, Object, expect
from readings import NAME, START
from sinks import header
from workers import delete_records

ARRAYS: Object = {"fields": ["*", "*[:]"]}
PLAIN: Object = {"fields": ["*"]}
RESTORED = "restored open windows"
RECOMPUTED = "is computed again from the source"


class Hour:
    """A pipeline with one open window. Each run of a worker is preceded by further records, which all have the value 1."""

    def __init__(self, name: str) -> None:
        self.name = f"{NAME}-{name}"
        self.old = os.environ["OLD"]
        self.sent = 0
        harness.create_topics([self.name], 1, harness.FOR_EVER)
        self.send(700)  # A snapshot is due at half of max_replay.

    def send(self, count: int) -> None:
        producer = harness.producer()
        for i in range(self.sent, self.sent + count):
            producer.produce(self.name, json.dumps({"x": 1, "on": True, "wave": [1, 2]}), timestamp=(START + i) * 1000)
        expect(producer.flush(harness.PATIENCE) == 0, "records were not sent")
        self.sent += count

    def run(self, program: str, selection: Object, *flags: str, says: str = "", code: int = 0) -> None:
        self.send(10)
        source = {"topics": self.name, "format": "json"} | selection
        sink = {"topic": f"{self.name}-out", "format": "json", "config": harness.FOR_EVER}
        settings = {"source": source, "window": "1h", "idle": "off", "max_replay": 1000, "operations": ["sum"], "sink": sink}
        spec = harness.write_spec(self.name, {self.name: settings})
        ran = harness.aggrun("run", spec, "--until-end", *flags, program=program, code=code, log=WORK / f"{self.name}.log")
        expect(says in ran.output, f"{self.name}: {program} {flags} does not say {says!r}:\n{ran.output}")

    def lose_first_records(self) -> None:
        delete_records(self.name, {0: 300})

    def expect_result(self, warnings: str = "") -> None:
        got = [(json.loads(m.value() or b"")["sum_x"], header(m, "aggrun-warnings")) for m in harness.messages(f"{self.name}-out")]
        expect(got == [(self.sent, warnings)], f"{self.name}: got {got}, want {self.sent} with the warnings {warnings!r}")


def two_steps(hour: Hour) -> str:
    hour.run(AGGRUN, ARRAYS)
    hour.run(AGGRUN, PLAIN, says=RECOMPUTED)
    hour.lose_first_records()
    hour.run(hour.old, PLAIN, "--close-open", says=RESTORED)
    hour.expect_result()
    return "once this build has run the spec without arrays, the last release continues from its snapshot"


def two_steps_after_loss(hour: Hour) -> str:
    hour.run(AGGRUN, ARRAYS)
    hour.lose_first_records()
    hour.run(AGGRUN, PLAIN, says="retention has removed their records", code=1)
    hour.run(AGGRUN, PLAIN, "--keep-open-windows", says=RESTORED)
    hour.run(hour.old, PLAIN, "--close-open", says=RESTORED)
    hour.expect_result("windows-mixed")
    return "without the first records, --keep-open-windows on this build saves the hour for the last release"


def back_and_forth(hour: Hour) -> str:
    hour.run(AGGRUN, ARRAYS)
    for program in (hour.old, AGGRUN):
        delete_records(hour.name)
        hour.send(600)  # The next worker has to read a snapshot that this one has written.
        hour.run(program, ARRAYS, says=RESTORED)
    delete_records(hour.name)
    hour.run(hour.old, ARRAYS, "--close-open", says=RESTORED)
    hour.expect_result()
    return "both releases continue from each other's snapshots with arrays"


def check() -> None:
    def play(case: Callable[[Hour], str]) -> str:
        return case(Hour(case.__name__.replace("_", "-")))

    with ThreadPoolExecutor() as pool:
        for outcome in pool.map(play, [two_steps, two_steps_after_loss, back_and_forth]):
            print(f"ok  {outcome}")
