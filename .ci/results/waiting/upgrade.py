"""Hands an open month, open sessions and an open span back and forth between 0.9.0 and today's program, without grace or idle.

The windows are those of the present, so that no idle timeout closes them. The month's records are deleted after each run.
Sessions and spans have no snapshots, so their sources keep the records. Each pipeline has two topics with a sink each, so that
both programs have work while they run side by side.
"""

import datetime
import json
import os
import re
import time
import zoneinfo
from contextlib import ExitStack

import harness
import workers
from harness import ADMIN, AGGRUN, WORK, Object, expect
from processes import Process

KINDS = ["month", "sessions", "spans"]
METERS = 5
TURNS = 6
RECORDS_PER_TURN = 20  # of each meter
TWO_DAYS = {"retention.ms": str(2 * 86_400_000)}


class Site:
    """The topics of the three pipelines."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.now = int(time.time())
        self.turn = 0
        self.producer = harness.producer()
        self.topics = {kind: [f"{name}.{kind}.{n}" for n in range(2)] for kind in KINDS}
        harness.create_topics([topic for topics in self.topics.values() for topic in topics], 1, TWO_DAYS)

        # One of these zones is hours away from midnight, and so from the turn of a month.
        clocks = [datetime.datetime.now(zoneinfo.ZoneInfo(zone)) for zone in ("UTC", "Asia/Tokyo")]
        clock = next(clock for clock in clocks if 2 <= clock.hour < 22)
        month = int(clock.replace(day=1, hour=0, minute=0, second=0).timestamp())
        self.begins = {"month": month, "sessions": self.now - 600, "spans": self.now - 600}

        declared = f"{name}.declared"
        harness.create_topics([declared], 1, TWO_DAYS)
        self.producer.produce(declared, json.dumps({"start": self.now - 600, "end": self.now + 3000}))
        windows = {
            "month": {"size": "1mo", "timezone": str(clock.tzinfo)},
            "sessions": {"session": "1h", "max": "6h"},
            "spans": {"from": declared, "start": "start", "end": "end", "wait": "6h"},
        }
        self.spec = harness.write_spec(name, {f"{name}-{kind}": self.pipeline(kind, windows[kind]) for kind in KINDS})

    def pipeline(self, kind: str, window: object) -> Object:
        source = {"topics": self.topics[kind], "format": "json", "time": {"field": "at", "unit": "s"}}
        return {"source": source, "window": window, "group_by": "meter", "aggregates": {"used": "sum(kwh)"}, "sink": "{topic}-out"}

    def send(self) -> None:
        """Sends the records of the next turn. Each has its own number as its value."""
        for n in range(self.turn * RECORDS_PER_TURN, (self.turn + 1) * RECORDS_PER_TURN):
            for kind, begin in self.begins.items():
                at = begin + (self.now - begin) * n // (TURNS * RECORDS_PER_TURN)
                for topic in self.topics[kind]:
                    for meter in range(METERS):
                        self.producer.produce(topic, json.dumps({"at": at, "meter": f"m{meter}", "kwh": n}))
        self.producer.flush()
        self.turn += 1

    def take_turn(self, program: str, *flags: str) -> None:
        self.send()
        expect_calm(harness.aggrun("run", self.spec, "--until-end", *flags, program=program, log=WORK / "upgrade.log").output)
        for topic in self.topics["month"]:
            workers.delete_records(topic)

    def is_shared(self) -> bool:
        """Reports whether two workers have partitions of each pipeline."""
        groups = ADMIN.describe_consumer_groups([f"aggrun.{self.name}-{kind}" for kind in KINDS]).values()
        return all(sum(bool(member.assignment.topic_partitions) for member in group.result().members) == 2 for group in groups)

    def is_read(self) -> bool:
        committed = {p.topic: p.offset for kind in KINDS for p in workers.commits(f"{self.name}-{kind}")}
        return all(committed[topic] == workers.ends(topic)[0] for topics in self.topics.values() for topic in topics)

    def share_turn(self, *programs: str) -> None:
        """No record is deleted here, because a live worker only saves a snapshot as often as the retention requires."""
        with ExitStack() as stack:
            running = [stack.enter_context(Process(harness.command("run", self.spec, program=p), WORK / f"{self.name}-{n}.log")) for n, p in enumerate(programs)]
            harness.until("the two programs to share each pipeline", self.is_shared, every=1)
            self.send()
            harness.until("the two programs to commit the records", self.is_read, every=1)
            for process in running:
                expect(process.stop() == 0, f"the worker of {process.log} ends with {process.returncode}")
                expect_calm(process.log.read_text())


def expect_calm(log: str) -> None:
    alarms = re.findall(r"(?m)^.* level=(?:WARN|ERROR) .*$", log)
    expect(not alarms, "\n".join(alarms))


def check(name: str) -> None:
    old = os.environ["OLD"]
    site = Site(name)
    site.take_turn(old)
    site.take_turn(old)
    site.take_turn(AGGRUN)
    site.share_turn(old, AGGRUN)
    site.take_turn(old)
    site.take_turn(AGGRUN, "--close-open")

    records = TURNS * RECORDS_PER_TURN
    want = [(f"m{meter}", records, sum(range(records))) for meter in range(METERS)]
    for kind, topics in site.topics.items():
        for topic in topics:
            messages = harness.messages(f"{topic}-out")
            results = [json.loads(message.value() or b"") for message in messages]
            got = sorted((result["meter"], result["count"], result["used"]) for result in results)
            expect(got == want, f"{topic}: {got}, want {want}")
            expect(not any("aggrun-warnings" in dict(message.headers() or []) for message in messages), f"a result of {topic} has a warning")
        print(f"ok  {kind}: exact and without a warning after an upgrade, a mixed fleet and a rollback", flush=True)
