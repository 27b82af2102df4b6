"""Staging and production run the same pipeline on two Kafka clusters, and export to the same table by mistake."""

import json
import os
import re
import signal
import subprocess
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from functools import partial

import harness
import restores
import servers
from confluent_kafka.admin import AdminClient, NewTopic
from harness import ADMIN, PATIENCE, ROOT, WORK, Object, expect
from job import Job, command_of, said
from ledger import Ledger
from workers import delete_records

STAGING_CLUSTER = "aggrunStagingCluster_A"
STAGING_LEAST = 5000  # Production's totals are all below this, and staging's are not.
BEYOND_LEASE = 80  # A writer takes over after it has seen no renewal for 60 seconds.


@contextmanager
def second_kafka() -> Iterator[str]:
    """Runs a cluster of one broker, and yields its address."""
    port = servers.free_port()
    settings = os.environ | {
        "AGGRUN_REAL_DIR": str(WORK / f"kafka-{port}"),
        "AGGRUN_CLUSTER_ID": STAGING_CLUSTER,
        "AGGRUN_KAFKA_PORT": str(port),
        "AGGRUN_CONTROLLER_PORT": str(servers.free_port()),
        "AGGRUN_BROKERS": "1",
        "AGGRUN_REGISTRIES": "no",
        "AGGRUN_JIT_LEVEL": "1",
    }

    def stack(verb: str) -> None:
        ran = subprocess.run([ROOT / ".ci/harness/stack", verb], env=settings, capture_output=True, text=True)
        expect(ran.returncode == 0, f"stack {verb}: {ran.stderr}")

    try:
        stack("up")
        yield f"127.0.0.1:{port}"
    finally:
        stack("down")


class Staging(Job):
    """A job with the names and the database of another, on its own cluster. It has one more aggregate."""

    def __init__(self, production: Job, brokers: str) -> None:
        self.brokers = brokers
        super().__init__(production.name, production.database)
        self.label = f"{self.name}-staging"
        self.pipeline["aggregates"]["experiment"] = "max(v)"

    def create_source(self) -> None:
        admin = AdminClient(harness.CLIENT | {"bootstrap.servers": self.brokers})
        admin.create_topics([NewTopic(self.name, 1, config=harness.FOR_EVER)])[self.name].result()

    def send(self, events: Iterable[Object], topic: str = "") -> None:
        producer = harness.producer({"bootstrap.servers": self.brokers})
        for event in events:
            producer.produce(topic or self.name, json.dumps(event).encode(), timestamp=event["at"] * 1000)
        producer.flush()

    def environment(self, instance: str = "worker0") -> dict[str, str]:
        return super().environment(instance) | {"AGGRUN_BROKERS": self.brokers}


def expect_untouched(job: Job) -> None:
    """Checks that staging has never written to the table, not even for a moment."""
    totals = job.database.sql(f"SELECT contents->'total' FROM audit.history WHERE (contents->'total')::float >= {STAGING_LEAST}").split()
    expect(not totals, f"staging has written {len(totals)} totals to production's table, such as {totals[:3]}")


@contextmanager
def rivals(job: Job, group: str = "aggrun") -> Iterator[tuple[Ledger, Ledger]]:
    """Yields the ledgers of production, which has filled the table, and of staging, whose worker is blocked."""
    with second_kafka() as brokers:
        production = Ledger(job)
        job.start()
        production.export(2)
        staging = Ledger(Staging(job, brokers), least=STAGING_LEAST)
        staging.close(3)
        staging.job.worker_flags = ["--group", group]

        def is_blocked() -> bool:
            expect_untouched(job)
            return staging.job.has_problem("export-blocked")

        try:
            staging.job.start()
            staging.job.until("staging to be blocked", is_blocked)
            staging.job.await_problem("export-blocked", f"aggrun.{job.name}.export", str(ADMIN.list_topics(timeout=PATIENCE).cluster_id))
            yield production, staging
        finally:
            for instance in list(staging.job.workers):
                staging.job.kill(instance)


def expect_still_holder(production: Ledger) -> None:
    job = production.job
    production.export(1)
    job.await_cleared("export-blocked")
    expect_untouched(job)
    expect("experiment" not in job.database.types("usage"), "staging has added its column")
    expect(not job.has_problem("export-taken-over"), "production has had to take its table back")


def second_writer(job: Job, group: str) -> str:
    with rivals(job, group) as (production, staging):
        staging.job.throughout(BEYOND_LEASE, lambda: expect_untouched(job))
        staging.job.stop()
        ran = staging.job.attempt(staging.job.command("run", "--until-end", "--instance", "worker0", "--group", group))
        expect(ran.returncode != 0 and f"aggrun.{job.name}.export" in ran.stderr, f"a run to the end gives {ran.returncode}: {ran.stderr}")
        expect_still_holder(production)
    return "a second writer stays blocked beside an idle first one, and its run to the end fails"


def takeover(job: Job, group: str) -> str:
    with rivals(job, group) as (production, staging):
        job.stop()
        staging.job.await_rows(staging.rows())
        staging.job.await_problem("export-taken-over", f"aggrun.{job.name}.export")
        staging.job.await_cleared("export-blocked")
        staging.job.stop()
        staging.job.start()
        job.database.sql(command_of(staging.job.await_problem("export-taken-over")))
        staging.job.await_cleared("export-taken-over")

        production.close(2)
        job.start()
        job.await_problem("export-blocked", STAGING_CLUSTER)
        job.expect_rows(staging.rows())
        staging.job.stop()
        advice = said(job.await_problem("export-taken-over", STAGING_CLUSTER))
        rewinds = re.findall(r"UPDATE [^`;]*next_offset[^`;]*;", advice)
        expect(rewinds, f"the problem names no rewind: {advice}")
        job.database.sql(f"DELETE FROM usage WHERE total >= {STAGING_LEAST}; {rewinds[0]}")
        job.await_rows(production.rows())
    return "a takeover is reported until it is acknowledged, and its advice gives the first writer its rows back"


def silent_holder(job: Job) -> str:
    with rivals(job, "staging") as (_, staging):
        staging.job.stop()
        job.stop()
        output = staging.job.run("--group", "staging")
        expect("export-taken-over" in output, f"a run to the end takes over silently: {output}")
        job.expect_rows(staging.rows())
        ran = job.attempt(job.command("run", "--until-end", "--instance", "worker0"))
        expect(ran.returncode != 0 and STAGING_CLUSTER in ran.stderr, f"writers that take turns end with {ran.returncode}: {ran.stderr}")
    return "a run to the end takes over from a stopped writer, but fails if the two take turns"


def recreated(job: Job) -> str:
    """The lease vanishes with the database. Production waits for the dump, while staging's sink could fill a new table."""
    with rivals(job) as (production, staging):
        delete_records(job.sink)
        production.export(1)
        dump = job.database.dump()
        job.database.recreate()
        staging.job.throughout(BEYOND_LEASE, lambda: expect(not job.database.has("usage"), "a worker has created the table before the dump"))
        restores.load(job, dump)
        expect_still_holder(production)
    return "a blocked writer does not get the table while the database waits for its dump"


def outage(job: Job) -> str:
    """Production is frozen at the end of the outage, so that staging is the first to see the lease again."""
    with rivals(job) as (production, staging):
        job.database.set_open(False)
        staging.job.throughout(BEYOND_LEASE, lambda: None)
        job.workers["worker0"].process.send_signal(signal.SIGSTOP)
        job.database.set_open(True)
        staging.job.await_problem("export-blocked", f"aggrun.{job.name}.export")
        job.workers["worker0"].process.send_signal(signal.SIGCONT)
        expect_still_holder(production)
    return "an outage of the database does not hand the table to the second writer"


def blocked_holder(job: Job) -> str:
    with rivals(job) as (production, staging):
        job.database.sql(f"ALTER TABLE usage ADD CONSTRAINT large CHECK (total >= {STAGING_LEAST}) NOT VALID")
        production.close(1)
        job.await_problem("export-blocked", "large")
        staging.job.throughout(BEYOND_LEASE, lambda: expect_untouched(job))
        job.database.sql("ALTER TABLE usage DROP CONSTRAINT large")
        expect_still_holder(production)
    return "a writer keeps its table while a constraint blocks it"


CASES: dict[str, Callable[[Job], str]] = {
    "writers/same-group": partial(second_writer, group="aggrun"),
    "writers/other-group": partial(second_writer, group="staging"),
    "writers/takeover-same-group": partial(takeover, group="aggrun"),
    "writers/takeover-other-group": partial(takeover, group="staging"),
    "writers/silent-holder": silent_holder,
    "writers/recreated": recreated,
    "writers/outage": outage,
    "writers/blocked-holder": blocked_holder,
}
