"""What the campaigns in this folder share. They play their cases in batches, each with one worker and one database."""

import itertools
import json
import os
import re
import shlex
import time
from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Protocol

import generator
import harness
import oracle
import postgres
import processes
import stored
from confluent_kafka import TopicPartition
from confluent_kafka.admin import OffsetSpec
from generator import BEGIN, CLOSING, HOUR, PAUSE, Case
from harness import ADMIN, AGGRUN, PATIENCE, WORK, Object, expect
from oracle import Key, Results
from workers import delete_records

FULL_SIZE = 200
# A new topic can refuse a first request and accept the second, so only one is sent at a time.
PRODUCER = harness.producer({"max.in.flight": 1})
OLD = os.environ["OLD"]
# The batches take turns at these programs for their first and their second run.
WRITERS = {"upgraded from the last release": (OLD, AGGRUN), "written by the last release": (OLD, OLD), "written by this build": (AGGRUN, AGGRUN)}
EVERYTHING = ("--from", "earliest", "--to", "latest")
# The full size of a campaign that uses play_day and cut_logs has to have all of these.
VARIETY = [*generator.FEATURES, *WRITERS, "partitions that were cut"]


def between(begin: int, end: int) -> tuple[str, ...]:
    return ("--from", oracle.stamp(begin), "--to", oracle.stamp(end))


def key_of(line: Object) -> Key:
    group = oracle.WHOLE_WINDOW if line["group"] is None else oracle.group_of(line["group"], line["group"])
    return Key(line["sink"], oracle.milliseconds(line["window_start"]), oracle.milliseconds(line["window_end"]), group)


def bounds_of(backfill: str, midnight: str = "T00:00Z") -> list[int]:
    """Returns the times after --from and --to."""
    times = re.findall(r" --(?:from|to) '?([^ ']+)", backfill)
    return [0 if time == "earliest" else oracle.milliseconds(time if "T" in time else time + midnight) for time in times]


def range_of(case: Case, backfill: str) -> list[int]:
    """A date means midnight in the time zone of the windows."""
    return bounds_of(backfill, "T00:00+05:30" if case.has("time zone") else "T00:00Z")


def pipeline_of(backfill: str) -> str:
    words = shlex.split(backfill)
    return words[words.index("--only") + 1] if "--only" in words else ""


def confirm_delivery(sent: Counter[tuple[str, int]]) -> None:
    """Waits for the producer, and checks that some partitions have all the records that were ever sent to them."""
    expect(PRODUCER.flush(PATIENCE) == 0, "some records were not sent")
    ends = ADMIN.list_offsets({TopicPartition(*place): OffsetSpec.latest() for place in sent})
    arrived = Counter({(place.topic, place.partition): answer.result().offset for place, answer in ends.items()})
    expect(arrived == sent, f"the check's own producer has lost {sent - arrived}, and repeated {arrived - sent}")


class Subject(Protocol):
    """A generated case or a chain. Its spec file has its name."""

    name: str
    features: set[str]


@dataclass
class Report:
    """The outcome of an audit that has finished."""

    code: int
    lines: list[Object]
    summary: Object

    @property
    def repairs(self) -> list[Object]:
        return self.summary.get("repairs") or []

    def counts(self) -> dict[str, Counter[str]]:
        """Returns how many results of each sink have each verdict."""
        verdicts = ["equal", "different", "missing", "extra", "unchecked"]
        sinks = [sink for size in self.summary["sizes"] for sink in size.get("sinks") or []]
        return {sink["sink"]: +Counter({verdict: sink[verdict] for verdict in verdicts}) for sink in sinks}


class Batch:
    """Each case has a spec file of its own, so that it can be audited alone. All commands are logged in the folder."""

    def __init__(self, name: str, number: int, server: postgres.Server) -> None:
        self.name = name
        self.number = number
        self.cases: dict[str, Case] = {}
        self.failed: set[str] = set()
        self.tally: Counter[str] = Counter()
        self.writers = ""  # play_day sets this to a key of WRITERS.
        self.cut_partitions: Counter[str] = Counter()  # This counts them for each topic.
        self.database = postgres.Database(server, name, history=False)
        self.folder = WORK / name
        self.folder.mkdir()
        (self.folder / "aggrun").symlink_to(Path(AGGRUN).resolve())
        (self.folder / "databases.json").write_text(json.dumps({"databases": {"billing": {"postgres": {"env": "DATABASE_URL"}}}}))
        self.environment = os.environ | harness.SERVER_VARIABLES | {
            "PATH": f"{self.folder}:{os.environ['PATH']}",
            "TZ": "America/St_Johns",
            "DATABASE_URL": self.database.url(),
        }

    def check(self, case: Subject, holds: object, what: str) -> None:
        """Reports the first failure of a case, and lets the other cases continue."""
        if not holds and case.name not in self.failed:
            self.failed.add(case.name)
            print(f"FAIL {case.name} ({', '.join(sorted(case.features))}): {what[:2000]}")

    def write_spec(self, case: Subject, pipelines: Object) -> None:
        (self.folder / f"{case.name}.json").write_text(json.dumps({"pipelines": pipelines}))

    def deploy(self, case: Case, pipelines: Object | None = None) -> None:
        """Writes the files of a case. By default, its spec is that of the generator."""
        self.cases[case.name] = case
        self.write_spec(case, pipelines or generator.pipelines_spec(case))
        self.write_table(case)

    def write_table(self, case: Case) -> None:
        if case.has("lookup"):
            (self.folder / f"{case.name}.csv").write_text(generator.lookup_table(case))

    def shell(self, command: str) -> processes.Ran:
        return processes.run(["bash", "-c", command], code=None, log=self.folder / "commands.log", cwd=self.folder, env=self.environment)

    def call(self, program: str, verb: str, cases: Iterable[Subject], *flags: str) -> processes.Ran:
        """The group and the second spec file are given as flags, which a printed repair has to repeat."""
        specs = [word for case in cases for word in ("-f", f"{case.name}.json")]
        return self.shell(shlex.join([program, verb, "-f", "databases.json", *specs, "--group", self.name, *flags]))

    def run(self, cases: Iterable[Subject], *flags: str, program: str = AGGRUN) -> None:
        if chosen := list(cases):
            ran = self.call(program, "run", chosen, "--until-end", "--log-level", "warn", *flags)
            expect(ran.returncode == 0, f"the worker of {self.name} ends with {ran.returncode}: {ran.stderr[-3000:]}")

    def audit(self, cases: Sequence[Subject], *flags: str) -> Report | None:
        """Runs an audit. If it does not finish, its cases have failed."""
        ran = self.call("aggrun", "audit", cases, "--format", "json", *flags)
        if ran.returncode not in (0, 2) or not ran.stdout:
            for case in cases:
                self.check(case, False, f"the audit ends with {ran.returncode}: {ran.stderr[-600:]}")
            return None
        *lines, last = map(json.loads, ran.stdout.splitlines())
        expect(last["summary"]["passed"] == (ran.returncode == 0), f"the audit ends with {ran.returncode}, and says {last}")
        return Report(ran.returncode, lines, last["summary"])

    def send(self, begin: int, end: int) -> None:
        """Sends the records and the spans that arrive in a period."""
        for case in self.cases.values():
            for record in case.records:
                if begin <= record.arrival < end:
                    timestamp = record.arrival if case.has("time field") else record.at
                    PRODUCER.produce(case.name, json.dumps(record.fields).encode(), partition=record.partition, timestamp=timestamp)
            for number, (began, ended) in enumerate(case.spans):
                # By the clock, the wait for a span is long over. So a span is sent with the first of its records.
                if begin <= began < end:
                    span = {"batch": f"B{number}", "began": began, "ended": ended}
                    PRODUCER.produce(case.name + "-spans", json.dumps(span).encode(), timestamp=ended)
        confirm_delivery(Counter((case.name, r.partition) for case in self.cases.values() for r in case.records if r.arrival < end))

    def play_day(self, *last_flags: str) -> None:
        """Has the day processed in two runs. Between them, the user gives some columns other types."""
        cases = list(self.cases.values())
        partitions = {case.name: case.partitions for case in cases} | {case.name + "-spans": 1 for case in cases if case.spans}
        for count in set(partitions.values()):
            harness.create_topics([topic for topic in partitions if partitions[topic] == count], count, harness.FOR_EVER)
        self.writers = list(WRITERS)[self.number % len(WRITERS)]
        self.tally[self.writers] += len(cases)
        self.send(BEGIN, PAUSE)
        self.run(cases, program=WRITERS[self.writers][0])
        self.database.sql("".join(map(retyping, cases)))
        self.send(PAUSE, CLOSING + HOUR)
        self.run(cases, *last_flags, program=WRITERS[self.writers][1])

    def cut_logs(self) -> None:
        """Deletes the start of some logs. Like retention, which deletes whole segments, it keeps a record that has expired."""
        times = {}
        for case in self.cases.values():
            if case.has("cut source"):
                times[case.name] = case.cut
            if case.has("cut results"):
                times |= {topic: case.cut for sink in case.sizes() for topic in (sink, case.latest_topic(sink))}
        for topic, log in stored.logs(set(times)).items():
            starts = {}
            for partition in {message.partition() or 0 for message in log}:
                own = [(message.timestamp()[1] < times[topic], message.offset() or 0) for message in log if message.partition() == partition]
                expired = [offset for _, offset in itertools.takewhile(lambda pair: pair[0], own)]
                if len(expired) > 1:
                    starts[partition] = expired[-1]
            if starts:
                delete_records(topic, starts)
                self.cut_partitions[topic] += len(starts)
            self.tally["partitions that were cut"] += len(starts)

    def check_kafka(self, when: str, want: Callable[[Case], Results], select: Callable[[Case, Results], Results]) -> None:
        """Compares some of the results in Kafka with the oracle, so that no verdict rests on the audit alone."""
        logs = stored.logs({case.latest_topic(sink) for case in self.cases.values() for sink in case.sizes()})
        for case in self.cases.values():
            latest = stored.in_kafka(case, logs)
            self.tally.update(f"{values.get('window_status', 'final')} results {when}" for values in latest.values())
            got = select(case, latest)
            right = select(case, want(case))
            wrong = [key for key in right | got if key not in got or key not in right or oracle.differing_fields(right[key], got[key])]
            shown = [f"{key} is {got.get(key)}, want {right.get(key)}" for key in wrong[:2]]
            self.check(case, not wrong, f"{when}, {len(wrong)} results in Kafka differ from the oracle: {shown}")

    def check_passes(self, cases: list[Case], flags: tuple[str, ...], least: Callable[[Case], Results], most: Callable[[Case], Results]) -> None:
        """Audits cases together. The number of equal results of each sink has to be between those of least and most."""
        report = self.audit(cases, *flags)
        if not report:
            return
        counts = report.counts()
        title = "audit " + " ".join(flags)
        for case in cases:
            lines = [line for line in report.lines if line["sink"] in case.sizes()]
            alarms = [line for line in lines if line["verdict"] != "equal" or "--allow" not in flags]
            self.check(case, not alarms, f"{title} has {len(alarms)} false alarms: {alarms[:2]}")
            lower = Counter(key.sink for key in least(case))
            upper = Counter(key.sink for key in most(case))
            for sink in case.sizes():
                got = counts.get(sink, Counter())
                is_right = set(got) == {"equal"} and lower[sink] <= got["equal"] <= upper[sink]
                self.check(case, is_right, f"{title} counts {dict(got)} in {sink}, want {lower[sink]} to {upper[sink]} equal")
                self.tally["equal results in audits that have to pass"] += got["equal"]
        if self.failed.isdisjoint(case.name for case in cases):
            passed = report.code == 0 and not report.summary.get("repairs")
            self.check(cases[0], passed, f"{title} of this case and {len(cases) - 1} others ends with {report.code}: {report.summary}")


def retyping(case: Case) -> str:
    """Returns the SQL that gives the columns of the first stage the types that the user has chosen."""
    statements = ""
    for table in sorted({case.table(sink) for sink in case.sizes() if sink != case.stage}):
        for column, chosen in case.column_types.items():
            converted = f"to_jsonb({column})" if chosen == "jsonb" else f"{column}::{chosen}"
            statements += f"ALTER TABLE {table} ALTER {column} TYPE {chosen} USING {converted};\n"
    return statements


def main(title: str, play: Callable[[Batch, range], None], required: list[str]) -> None:
    """Plays the seeds in batches. A seed has the same case, and the same kind of batch, when it is repeated alone."""
    options = harness.options(seed=0, cases=FULL_SIZE, batch=20)
    end = options.seed + options.cases
    tally = Counter(dict.fromkeys(required, 0))
    failed: list[str] = []
    with postgres.server() as server:
        for number in range(options.seed // options.batch, (end - 1) // options.batch + 1):
            began = time.monotonic()
            seeds = range(max(options.seed, number * options.batch), min(end, (number + 1) * options.batch))
            batch = Batch(harness.unique(title), number, server)
            with harness.cleaning_up(batch.name):
                play(batch, seeds)
            tally.update(batch.tally)
            tally.update(feature for case in batch.cases.values() for feature in case.features)
            failed += sorted(name.rpartition("-")[2] for name in batch.failed)
            print(f"{'FAIL' if batch.failed else 'ok '} seeds {seeds[0]} to {seeds[-1]} ({time.monotonic() - began:.0f} s, {batch.folder})")
    for name, count in tally.items():
        print(f"{count:8} {name}")
    expect(not failed, f"seeds {' '.join(failed)}; repeat one with --batch {options.batch} --cases 1 --seed SEED")
    absent = [name for name in required if not tally[name]]
    expect(options.cases < FULL_SIZE or not absent, f"the campaign never had: {', '.join(absent)}")
    print(f"ok  {options.cases} cases")
