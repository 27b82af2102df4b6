"""Dumps are restored and sinks are rewound beside three running workers, while retention cuts the topics.

Each round takes dumps, causes one of the faults of faults.py, cuts topics, and then restores or rewinds. The table is
judged after every round, because the next restore would erase the evidence:

1. Each row that the dump has, or that is still in Kafka, is in the table once, in that version or a later one.
2. Each row is a version that was written to Kafka.
3. If the table lacks a closed result that is in neither place, the status says so.

The judge reads every record before it cuts it. All values are positive, so a later version has a higher total. At the
end, a backfill has to make the table equal to the calculation from the events.
"""

import datetime
import itertools
import json
import random
import re
import subprocess
import time
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from typing import NamedTuple

import table
from confluent_kafka import Message
from faults import Faults, Traffic, hasten_revisions, prepare_sites
from harness import Object, expect
from job import Job, remaining
from postgres import Database
from workers import delete_records

SINK_PARTITIONS = 2


class Key(NamedTuple):
    sink: str
    end: str  # This is the end of the window, as table.stamp writes it.
    customer: str | None


class Version(NamedTuple):
    """A later version of a result compares as greater."""

    total: float
    is_closed: bool
    events: int
    largest: float


Rows = dict[Key, Version]
Result = tuple[Key, Version]


def version_of(values: Object) -> Version:
    return Version(values["total"], values.get("window_status") != "partial", values["count"], values["largest"])


def result_of(sink: str, message: Message) -> Result:
    values = json.loads(message.value() or b"")
    end = table.stamp(values["time"] + values["window_size"] / 2)
    return Key(sink, end, values.get("customer")), version_of(values)


def rows_of(database: Database) -> Rows:
    found = database.rows("usage")
    rows = {Key(r["aggrun_sink"], r["window_end"], r["customer"]): version_of(r) for r in found}
    expect(len(rows) == len(found), f"the table has {len(found)} rows for {len(rows)} results")
    return rows


def latest(results: Iterable[Result]) -> Rows:
    return dict(sorted(results, key=lambda result: result[1]))


def lacking(got: Rows, want: Rows) -> Rows:
    return {key: version for key, version in want.items() if key not in got or got[key] < version}


def covers(gap: str, key: Key) -> bool:
    """Reports whether the period in the message of export-gap includes a window."""
    *start, end = map(datetime.datetime.fromisoformat, re.findall(r"\d{4}-\d\d-\d\dT[\d:]+Z", gap))
    window_end = datetime.datetime.fromisoformat(key.end)
    return window_end <= end and (not start or start[0] < window_end)


class Dump(NamedTuple):
    path: Path
    rows: Rows
    reported: frozenset[Result]  # These results had been lost and reported before the dump was taken.


class Campaign:
    def __init__(self, job: Job, faults: Faults, seed: int) -> None:
        self.job = job
        self.faults = faults
        self.database = job.database
        self.server = job.database.server
        self.scratch = Database(self.server, "scratch", history=False)
        self.dice = random.Random(seed)
        self.sinks = [f"{site}-{size}" for site in faults.traffic.sites for size in ("1d", "1mo")]
        self.sink_of = {topic: sink for sink in self.sinks for topic in (sink, sink + "-updates")}
        self.whole_dumps: list[Dump] = []
        self.table_dumps: list[Dump] = []
        self.written: set[Result] = set()  # These are all results that the judge has ever read in Kafka.
        self.kept: Rows = {}  # The table must not fall behind these rows, whatever Kafka has.
        self.reported: frozenset[Result] = frozenset()
        self.rewound: list[str] = []  # These sinks have lost their offsets in this round, so no period can be named for them.
        self.losses = 0

    def read_kafka(self) -> list[Message]:
        with ThreadPoolExecutor(len(self.sink_of)) as pool:
            messages = [m for of_topic in pool.map(remaining, self.sink_of) for m in of_topic]
        self.written.update(self.results_in(messages))
        return messages

    def results_in(self, messages: list[Message]) -> list[Result]:
        return [result_of(self.sink_of[m.topic() or ""], m) for m in messages]

    def cut_topics(self) -> None:
        """The days of the first site expire at once, so each restore loses rows. Any other partition loses a random part."""
        messages = self.read_kafka()
        for topic, sink in self.sink_of.items():
            before = {}
            is_spared = self.dice.random() < 0.5
            for partition in range(SINK_PARTITIONS):
                share = self.dice.choice([0, 0.3, 0.6, 0.9, 1])
                if sink == self.sinks[0]:
                    share = 1
                elif is_spared:
                    share = 0
                offsets = [m.offset() or 0 for m in messages if m.topic() == topic and m.partition() == partition]
                expired = offsets[: int(share * len(offsets))]
                if expired:
                    before[partition] = expired[-1] + 1
            if before:
                delete_records(topic, before)

    def pg_restore(self, path: Path, *flags: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run([self.server.programs / "pg_restore", *self.server.login, *flags, path], capture_output=True, text=True)

    def take_dump(self, *flags: str) -> Dump:
        """The rows of a dump are read from a database that no worker knows."""
        path = self.server.folder / f"{len(self.whole_dumps) + len(self.table_dumps)}.dump"
        self.database.dump("--format=custom", f"--file={path}", *flags)
        loaded = self.pg_restore(path, "--clean", "--if-exists", "-d", self.scratch.name)
        expect(loaded.returncode == 0, f"the dump cannot be loaded: {loaded.stderr}")
        return Dump(path, rows_of(self.scratch), self.reported)

    def take_dumps(self) -> None:
        self.whole_dumps.append(self.take_dump())
        self.table_dumps.append(self.take_dump("--table=usage"))

    def choose_dump(self, table_only: bool) -> Path:
        """Returns one of the last dumps, which the judge then expects to be restored."""
        dumps = self.table_dumps if table_only else self.whole_dumps
        dump = self.dice.choice(dumps[-2:])
        self.kept = dump.rows
        self.reported = dump.reported
        self.rewound = self.sinks if table_only else []
        return dump.path

    def script(self, path: Path, *flags: str) -> str:
        printed = self.pg_restore(path, *flags, "-f", "-")
        expect(printed.returncode == 0, f"pg_restore: {printed.stderr}")
        return printed.stdout

    def recreate(self) -> str:
        """Like the other ways to restore, it returns the errors that the administrator sees."""
        script = self.script(self.choose_dump(table_only=False))
        self.database.recreate()
        time.sleep(self.dice.uniform(6, 9))
        return self.database.load(script)

    def recreate_in_rebalance(self) -> str:
        """The sinks of a killed worker move to the others while the database is empty."""
        instance = self.faults.any_worker()
        self.job.kill(instance)
        time.sleep(3)
        errors = self.recreate()
        self.job.start(instance)
        return errors

    def clean(self, table_only: bool) -> str:
        return self.pg_restore(self.choose_dump(table_only), "--clean", "-d", self.database.name).stderr

    def clean_in_transaction(self, table_only: bool) -> str:
        ran = self.pg_restore(self.choose_dump(table_only), "--clean", "--single-transaction", "-d", self.database.name)
        expect(ran.returncode == 0, f"the workers have made a restore fail: {ran.stderr}")
        return ran.stderr

    def clean_slowly(self, table_only: bool) -> str:
        """In a large database, time passes between the steps of a restore, so the workers see every state in between."""
        script = self.script(self.choose_dump(table_only), "--clean")
        steps = re.split(r"(?m)^(?=DROP TABLE|CREATE |COPY |ALTER TABLE ONLY)", script)
        return self.database.load("".join(f"{step}SELECT pg_sleep({self.dice.uniform(0, 2)});\n" for step in steps))

    def rewind(self) -> str:
        """No row may end up older than it was, and deleted rows have to return if Kafka has them."""
        self.rewound = self.dice.sample(self.sinks, 3)
        in_kafka = latest(self.results_in(self.read_kafka()))
        self.kept = rows_of(self.database)
        only_in_table = lacking(in_kafka, self.kept)
        deleted = [key for key in self.kept if key.sink in self.rewound and key.customer == "c3" and key not in only_in_table]
        statements = [f"DELETE FROM usage WHERE (aggrun_sink, window_end, customer) = ('{key.sink}', '{key.end}', 'c3')" for key in deleted]
        statements += [table.rewind(sink) for sink in self.rewound]
        self.database.sql(";".join(statements))
        return ""

    def schedule(self, count: int) -> list[tuple[Callable[[], None], str, Callable[[], str]]]:
        """Returns rounds in a seeded order, each with a fault and a named way to restore. A short schedule has the first kinds."""
        restores: dict[str, Callable[[], str]] = {
            "a new database": self.recreate,
            "--clean": partial(self.clean, table_only=False),
            "--clean in one transaction": partial(self.clean_in_transaction, table_only=False),
            "the table": partial(self.clean, table_only=True),
            "a rewind": self.rewind,
            "the table in one transaction": partial(self.clean_in_transaction, table_only=True),
            "--clean, slowly": partial(self.clean_slowly, table_only=False),
            "the table, slowly": partial(self.clean_slowly, table_only=True),
            "a new database in a rebalance": self.recreate_in_rebalance,
        }
        faults = self.faults
        kinds = [faults.kill_worker, faults.crash_database, faults.cut_connections, faults.stop_worker, self.cut_topics]
        kinds += [faults.freeze_worker, faults.kill_worker, faults.freeze_in_transaction, faults.freeze_database, faults.kill_database]
        chosen = list(itertools.islice(itertools.cycle(kinds), count))
        names = list(itertools.islice(itertools.cycle(restores), count))
        self.dice.shuffle(chosen)
        self.dice.shuffle(names)
        return [(fault, name, restores[name]) for fault, name in zip(chosen, names)]

    def await_offsets(self, messages: list[Message]) -> None:
        """Waits until the export claims to have applied some records."""
        last = {(m.topic(), m.partition()): m.offset() for m in messages}

        def behind() -> list[object]:
            stored = {(r["topic"], r["partition"]): r["next_offset"] for r in self.database.rows("aggrun_offsets")}
            return [(partition, offset, stored.get(partition)) for partition, offset in last.items() if stored.get(partition, -1) <= offset]

        self.job.until("the offsets to reach the ends", lambda: not behind(), lambda: str(behind()))

    def judge(self) -> None:
        self.faults.await_progress()
        messages = self.read_kafka()
        self.await_offsets(messages)
        rows = rows_of(self.database)
        for place, want in [("was in the dump or the table", self.kept), ("is still in Kafka", latest(self.results_in(messages)))]:
            found = [f"{key} is {rows.get(key, 'missing')} instead of {version}" for key, version in lacking(rows, want).items()]
            expect(not found, f"the table lacks what {place}: {table.summary(found)}")

        closed = latest((key, version) for key, version in self.written if version.is_closed)
        lost = lacking(rows, closed).items() - self.reported
        self.await_reports([key for key, _ in lost])
        self.reported |= lost
        self.losses += len(lost)

        self.read_kafka()
        invented = [str(result) for result in rows.items() - self.written]
        expect(not invented, f"the table has versions that were never in Kafka: {table.summary(invented)}")
        self.job.await_cleared("export-blocked")
        expect(not self.examples("export-taken-over"), "a restore was taken for a second writer")
        self.forget_gaps()

    def examples(self, code: str) -> list[Object]:
        return [example for problem in self.job.problems() if problem["code"] == code for example in problem["examples"]]

    def await_reports(self, lost: list[Key]) -> None:
        def unreported() -> list[str]:
            gaps = [example["message"] for example in self.examples("export-gap")]
            warnings = [example["message"] for example in self.examples("export-incomplete")]
            incomplete = [sink for sink in self.rewound if any(sink in warning for warning in warnings)]
            return [str(key) for key in lost if key.sink not in incomplete and not any(key.sink in gap and covers(gap, key) for gap in gaps)]

        self.job.until("a report of the lost rows", lambda: not unreported(), lambda: table.summary(unreported()))

    def forget_gaps(self) -> None:
        """Runs the statements that export-gap prints, so that an old problem cannot pass for the report of a new loss."""

        def none_left() -> bool:
            gaps = self.examples("export-gap")
            for gap in gaps:
                self.database.sql(re.findall(r"`(UPDATE [^`]*)`", gap["action"])[0])
            return not gaps

        self.job.until("export-gap to clear", none_left)


def check(job: Job, count: int, seed: int) -> str:
    """Plays count rounds. It needs a server of its own, which it kills."""
    # A restore takes rows back in time, and the trigger that records their history would collide with its copy in the dump.
    job.database.sql("DROP SCHEMA audit CASCADE")
    traffic = Traffic(prepare_sites(job, "ab"), seed)
    job.pipeline["sink"]["partitions"] = SINK_PARTITIONS
    faults = Faults(job, traffic, seed)
    campaign = Campaign(job, faults, seed)
    with traffic.flowing():
        for n in range(3):
            job.start(f"worker{n}")
        faults.await_progress()
        for n, (fault, name, restore) in enumerate(campaign.schedule(count)):
            campaign.take_dumps()
            fault()
            faults.await_workers()  # A worker that starts beside an empty database cannot know that a dump will follow.
            if n >= count // 6:  # A long campaign begins with complete topics, from which the workers refill a table at once.
                campaign.cut_topics()
            errors = re.findall(r"ERROR: +(.*)", restore())
            print(f"    seed {seed}: {fault.__name__}, then {name}", *errors, sep="\n        ")
            campaign.judge()

    hasten_revisions(job)
    want = traffic.rows()
    still_open = [r for r in want if r["window_status"] == table.PARTIAL]
    job.await_rows(still_open, lambda: job.database.select(f"SELECT * FROM usage WHERE window_end > '{table.stamp(traffic.now)}'"))
    job.backfill()
    job.await_rows([r if r in still_open else r | {"window_status": table.CLOSED} for r in want])
    expect(campaign.losses, "no restore has lost a row, so no report was checked")
    return f"{count} rounds, {len(want)} rows, {campaign.losses} lost results that were reported, and repaired by a backfill"
