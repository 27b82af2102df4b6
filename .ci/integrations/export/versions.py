"""Stories in which results get new versions, while the export, `updates` and partitions come and go.

A story is a list of steps, which are the methods of Story. For example, "days correct +export sync" closes two days,
backfills them with a higher rate, adds the export and compares the table with the calculation. In the end, the
recorded history of the table must show that no row has ever gone back to an older version.
"""

import collections
import json
import random
import re
import shlex

import harness
import table
import workers
from confluent_kafka.admin import NewPartitions
from harness import ADMIN, AGGRUN, WORK, Object, expect
from job import UPDATES, Job, day, remaining, said
from workers import delete_records

STORIES = {
    "backfill": "+export days sync correct sync withdraw sync",
    "backfill-updates": "+export +updates days late sync correct sync withdraw sync",
    "export-later": "+updates days late correct withdraw +export sync days late sync",
    "export-later-plain": "days correct withdraw +export sync",
    "export-paused": "+export +updates days sync -export late correct withdraw +export sync",
    "updates-come-and-go": "+export days sync +updates days late sync -updates days sync correct sync +updates days late sync",
    "updates-stale": "+updates days late -updates days correct +updates days +export sync",
    "updates-return-withdrawn": "+updates days -updates days withdraw +export sync +updates days sync",
    "updates-return-corrected": "+updates days late -updates days correct +export sync +updates days sync",
    "updates-added-in-outage": "+export days sync down days correct +updates days late up sync",
    "updates-removed-in-outage": "+export +updates days late sync down days late -updates days up sync",
    "updates-back-in-outage": "+export +updates days sync down late -updates days correct +updates days up sync",
    "grow": "+export days sync down days grow correct withdraw up sync",
    "grow-updates": "+export +updates days sync down days late grow correct days late up sync",
    "grow-before-export": "days grow correct withdraw +export sync",
    "grow-before-export-updates": "+updates days late grow correct withdraw +export sync",
    "grow-live": "live +export days sync grow correct days sync withdraw sync",
    "grow-live-updates": "live +export +updates days sync grow late sync correct days sync",
    "gap": "+export days sync down days days cut days up restore sync",
    "gap-updates": "+export +updates days sync down late days days cut days up restore sync",
}


def random_story(seed: int) -> str:
    """Returns a story in which every step is possible when its turn comes."""
    dice = random.Random(seed)
    steps = ["days"]
    on = {"export": False, "updates": False}
    is_down = False
    for _ in range(10):
        step = dice.choice(["days", "late", "late", "correct", "withdraw", "grow", "export", "updates", "updates", "outage", "sync"])
        if step in on:
            on[step] = not on[step]
            steps += [("+" if on[step] else "-") + step, "days"]
        elif step == "outage":
            is_down = not is_down
            steps.append("down" if is_down else "up")
        elif step == "late":
            steps += ["days", "late"] if on["updates"] else []
        elif step == "sync":
            steps += ["sync"] if on["export"] and not is_down else []
        elif step != "grow" or "grow" not in steps:
            steps.append(step)
    return " ".join([*steps, "up", "+export", "sync"])


class Story:
    """Plays steps on a real pipeline, and keeps the rows that each step should leave in the table."""

    def __init__(self, job: Job, customers: int) -> None:
        self.job = job
        self.customers = [f"c{n}" for n in range(customers)]
        self.dice = random.Random(1)
        self.events: dict[int, list[Object]] = collections.defaultdict(list)  # The key is the number of the day.
        self.closed: dict[int, list[Object]] = {}  # These are the expected rows of each closed day.
        self.in_sink: dict[int, list[Object]] = {}  # These are the same rows without the revisions for late events.
        self.table_has_met_updates = False
        self.open_day = 0
        self.rate = 1
        self.smallest = 0  # The pipeline leaves out the events with a lower v.
        self.excluded: list[str] = []
        self.is_live = False
        self.is_down = False
        self.running_spec = ""
        del job.pipeline["export"]
        job.pipeline["aggregates"] = {"total": "sum(v) * 1"}

    def play(self, story: str) -> str:
        played = []
        try:
            for step in story.split():
                played.append(step)
                getattr(self, step.replace("+", "add_").replace("-", "remove_"))()
            self.is_live = False
            self.sync()
            self.job.expect_no_lag(self.exported_topic())
            changes = table.expect_no_step_back(self.job.database, deletions=bool(self.excluded))
        except SystemExit as failure:
            raise SystemExit(f"{failure}\n    after the steps: {' '.join(played)}") from None
        return f"{changes} changes: {story}"

    def has_updates(self) -> bool:
        return "updates" in self.job.pipeline

    def exported_topic(self) -> str:
        return self.job.sink + "-updates" if self.has_updates() else self.job.sink

    def topics(self) -> set[str]:
        return harness.topics() & {self.job.sink, self.job.sink + "-updates"}

    def send(self, n: int, second: int, v: int) -> None:
        events = [{"at": day(n) + second, "customer": customer, "v": v + self.dice.randrange(10)} for customer in self.customers]
        self.events[n] += events
        self.job.send(events)

    def calculate(self, n: int, status: frozenset[str]) -> list[Object]:
        values = collections.defaultdict(list)
        for event in self.events[n]:
            if event["v"] >= self.smallest and event["customer"] not in self.excluded:
                values[event["customer"]].append(event["v"])
        results = [{"customer": customer, "count": len(vs), "total": sum(vs) * self.rate} for customer, vs in values.items()]
        return [table.row(self.job.sink, day(n), day(n + 1), result, status) for result in results]

    def expected(self) -> list[Object]:
        if not self.has_updates() and not self.table_has_met_updates:
            # An export reads only the sink of a pipeline without `updates`, and cannot know of an earlier updates topic.
            return [r for rows in self.in_sink.values() for r in rows]
        partial = self.calculate(self.open_day, table.PARTIAL) if self.has_updates() else []
        return [r for rows in self.closed.values() for r in rows] + partial

    def actual(self) -> list[Object]:
        """Leaves out the partial results of the open day that `updates` may have left behind when it was removed."""
        rows = self.job.database.rows("usage")
        return [r for r in rows if self.has_updates() or r["window_start"] != table.stamp(day(self.open_day))]

    def work(self) -> None:
        """Lets the pipeline write its results to Kafka. A run to the end would wait for a database that is down."""
        job = self.job
        keeps_running = self.is_live or self.is_down and "export" in job.pipeline
        if self.has_updates() and "export" in job.pipeline and not self.is_down:
            self.table_has_met_updates = True
        spec = json.dumps(job.pipeline)
        if job.workers and (not keeps_running or spec != self.running_spec):
            job.stop()
        if not keeps_running:
            job.run()
            return
        if not job.workers:
            job.start()
            self.running_spec = spec
        job.until("the pipeline to read its source", lambda: not any(workers.lags(job.name, job.name).values()))
        last_day = {(r["customer"], r["total"]) for r in self.closed[self.open_day - 1]}
        job.until("the results of the last day", lambda: last_day <= self.versions_in_kafka(self.open_day - 1))

    def versions_in_kafka(self, n: int) -> set[tuple[str, float]]:
        """This only paces the story. The table is never compared with a topic."""
        results = [json.loads(m.value() or "null") for topic in self.topics() for m in remaining(topic)]
        return {(r["customer"], r["total"]) for r in results if r and day(n) < r["time"] < day(n + 1)}

    def days(self) -> None:
        """Closes two days, and opens the next."""
        for _ in range(2):
            self.send(self.open_day, 3600, 1)
            self.send(self.open_day, 7200, 100)
            self.closed[self.open_day] = self.calculate(self.open_day, table.FINAL)
            self.in_sink[self.open_day] = self.closed[self.open_day]
            self.open_day += 1
        self.send(self.open_day, 60, 100)
        self.work()

    def late(self) -> None:
        """Revises the last closed day."""
        n = self.open_day - 1
        self.send(n, 9000, 100)
        self.closed[n] = self.calculate(n, table.REVISED)
        if self.job.workers and not self.is_live:
            self.job.stop()  # A worker that has just started does not wait a minute for its next revision run.
        self.work()

    def backfill(self, *flags: str) -> None:
        self.job.backfill(*flags)
        self.recalculate()

    def recalculate(self) -> None:
        self.closed = {n: self.calculate(n, table.CLOSED) for n in self.closed}
        self.in_sink = dict(self.closed)

    def correct(self) -> None:
        """Backfills all days with a higher rate and without the small events, so that totals rise while counts fall."""
        self.rate *= 2
        self.smallest = 50
        self.job.pipeline["aggregates"] = {"total": f"sum(v) * {self.rate}"}
        self.set_filter()
        self.work()
        self.backfill()

    def withdraw(self) -> None:
        """Leaves out three more customers, and withdraws their results once the day of the change has closed."""
        self.excluded = self.customers[: len(self.excluded) + 3]
        self.set_filter()
        self.days()
        self.backfill("--withdraw")

    def set_filter(self) -> None:
        self.job.source["where"] = " && ".join([f"v >= {self.smallest}", *(f'customer != "{c}"' for c in self.excluded)])

    def add_export(self) -> None:
        self.job.pipeline["export"] = "usage"

    def remove_export(self) -> None:
        del self.job.pipeline["export"]

    def add_updates(self) -> None:
        self.job.pipeline["updates"] = UPDATES

    def remove_updates(self) -> None:
        del self.job.pipeline["updates"]

    def live(self) -> None:
        """From now on, a worker keeps running unless the spec changes."""
        self.is_live = True

    def down(self) -> None:
        self.is_down = True
        self.job.database.set_open(False)

    def up(self) -> None:
        self.is_down = False
        self.job.database.set_open(True)

    def grow(self) -> None:
        """Goes from four partitions to six, so that some keys move to a new partition and others to an old one."""
        for topic in self.topics():
            ADMIN.create_partitions([NewPartitions(topic, 6)])[topic].result()
        self.job.until("the new partitions", lambda: all(len(workers.ends(topic)) == 6 for topic in self.topics()))

    def sync(self) -> None:
        self.work()
        if self.is_live:
            self.job.await_rows(self.expected(), self.actual)
        table.expect_equal("the table", self.actual(), self.expected())

    def cut(self) -> None:
        """Deletes all results, as retention would."""
        self.job.stop()
        for topic in self.topics():
            delete_records(topic)

    def restore(self) -> None:
        """Does what the message about the gap says, after a restart which must not make the export forget the gap."""
        job = self.job
        job.await_problem("export-gap")
        job.stop()
        job.start()
        problem = job.await_problem("export-gap")
        expect(problem["severity"] == "error", problem)
        expect(table.differences(self.actual(), self.expected()), "the story has lost no result")
        commands = set(re.findall(r"aggrun (backfill [^`\n]*)", said(problem)))
        expect(commands, f"export-gap names no backfill: {said(problem)}")
        for command in commands:
            expect("--from" in command and "--to" in command, f"the backfill names no period: {command}")
            job.attempt([AGGRUN, *shlex.split(command)], code=0)
        self.recalculate()
        job.await_rows(self.expected(), self.actual)
        statements = set(re.findall(r"(?:UPDATE|DELETE) [^`\n]*", said(problem)))
        expect(statements, f"export-gap does not say how to clear it: {said(problem)}")
        job.database.sql(";".join(statements))
        job.await_cleared("export-gap")


def warnings(job: Job) -> str:
    """A customer is missing from a lookup table. A backfill clears the warning also from the rows whose values stay."""
    prices = WORK / f"{job.name}.csv"
    prices.write_text("customer,price\nknown,2\n")
    job.source["lookup"] = {"tariff": {"file": prices.name, "key": "customer"}}
    job.pipeline["aggregates"] = {"total": "sum(v * tariff.price) ?? 0"}
    job.send({"at": day(n) + 60, "customer": customer, "v": 5} for n, customer in [(0, "known"), (0, "new"), (1, "known"), (2, "known")])

    def rows(price: int, codes: list[str] | None) -> list[Object]:
        results = [(0, "known", 10, codes), (0, "new", 5 * price, codes), (1, "known", 10, None)]
        return [table.row(job.sink, day(n), day(n + 1), {"customer": c, "total": total, "aggrun_warnings": w}, table.CLOSED) for n, c, total, w in results]

    job.run()
    job.expect_rows(rows(0, ["lookup-misses"]))
    prices.write_text("customer,price\nknown,2\nnew,3\n")
    job.run()
    job.backfill()
    job.run()
    job.expect_rows(rows(3, None))
    table.expect_no_step_back(job.database)
    return "a backfill corrects a row, and clears lookup-misses"


def tampering(job: Job) -> str:
    """Shows that the judge notices each kind of damage to a table."""
    story = Story(job, customers=5)
    story.play("+export days sync")
    one = "WHERE customer = 'c1'"
    job.database.sql("CREATE TABLE audit.intact AS TABLE usage")
    for damage in [
        f"UPDATE usage SET total = total + 1 {one}",
        f"UPDATE usage SET window_status = 'partial' {one}",
        f"UPDATE usage SET window_start = window_start + '30 min' {one}",
        f"UPDATE usage SET aggrun_warnings = '{{bad-records}}' {one}",
        f"UPDATE usage SET aggrun_id = gen_random_uuid() {one}; INSERT INTO usage SELECT * FROM audit.intact {one}",
        f"DELETE FROM usage {one}",
    ]:
        job.database.sql(damage)
        expect(table.differences(story.actual(), story.expected()), f"the judge overlooks {damage}")
        job.database.sql("TRUNCATE usage, audit.history; INSERT INTO usage TABLE audit.intact")
    for damage in [
        f"UPDATE usage SET total = total - 1 {one}; UPDATE usage SET total = total + 1 {one}",
        f"UPDATE usage SET window_status = 'partial' {one}; UPDATE usage SET window_status = 'final' {one}",
        f"DELETE FROM usage {one}; INSERT INTO usage SELECT * FROM audit.intact {one}",
    ]:
        job.database.sql("TRUNCATE usage, audit.history; INSERT INTO usage TABLE audit.intact")
        table.expect_no_step_back(job.database, deletions=True)
        job.database.sql(damage)
        job.expect_rows(story.expected())
        try:
            table.expect_no_step_back(job.database, deletions=True)
        except SystemExit:
            continue
        expect(False, f"the judge overlooks {damage}")
    return "the judge notices six wrong tables, and three that were wrong only for a moment"
