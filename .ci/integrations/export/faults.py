"""Three workers export days and months with partial and revised results, while workers and the database fail.

Event time advances by about eight hours each second, from shortly before the clocks change in Berlin. One event in twenty
is two to five days late. Each of three sites has its own topic and sinks, and all results go to one table.
"""

import collections
import datetime
import json
import random
import signal
import subprocess
import threading
import time
import zoneinfo
from collections.abc import Callable, Iterator
from contextlib import contextmanager

import harness
import table
from confluent_kafka import ConsumerGroupState
from harness import ADMIN, Object, expect
from job import PRODUCER, UPDATES, Job, produce, remaining
from table import DAY

BERLIN = zoneinfo.ZoneInfo("Europe/Berlin")
START = int(datetime.datetime(2022, 10, 24, 0, 30, tzinfo=BERLIN).timestamp())
PARTITIONS = 2
CUSTOMERS = [None, *(f"c{n}" for n in range(11))]


def windows_of(at: int) -> dict[str, tuple[float, float]]:
    midnight = datetime.datetime.fromtimestamp(at, BERLIN).replace(hour=0, minute=0, second=0)
    first = midnight.replace(day=1)
    next_first = (first + datetime.timedelta(days=32)).replace(day=1)
    return {"1d": (midnight.timestamp(), (midnight + datetime.timedelta(days=1)).timestamp()), "1mo": (first.timestamp(), next_first.timestamp())}


class Traffic:
    """Sends events, and calculates the table from them."""

    def __init__(self, sites: list[str], seed: int) -> None:
        self.sites = sites
        self.dice = random.Random(seed)
        self.now = START
        self.events: list[tuple[str, Object, bool]] = []  # Each has its site, and says whether it was sent late.
        self.stopped = threading.Event()

    def step(self) -> None:
        self.now += 2 * 3600
        for site in self.sites:
            for n, customer in enumerate(CUSTOMERS):
                late_at = self.now - self.dice.randrange(2 * DAY, 5 * DAY)
                is_late = n >= PARTITIONS and late_at > START and self.dice.random() < 0.05
                event = {"at": late_at if is_late else self.now, "customer": customer, "v": self.dice.randrange(1, 1000)}
                self.events.append((site, event, is_late))
                produce(site, json.dumps(event).encode(), self.now, n % PARTITIONS)
        PRODUCER.flush()

    def flow(self) -> None:
        while not self.stopped.wait(0.25):
            self.step()

    @contextmanager
    def flowing(self) -> Iterator[None]:
        sender = threading.Thread(target=self.flow)
        sender.start()
        try:
            yield
        finally:
            self.stopped.set()
            sender.join()
        while self.now < START + 10 * DAY:  # October has to end, however fast the faults were.
            self.step()

    def rows(self) -> list[Object]:
        values = collections.defaultdict(list)
        with_late_events = set()
        for site, event, is_late in self.events:
            for size, (start, end) in windows_of(event["at"]).items():
                values[f"{site}-{size}", start, end, event["customer"]].append(event["v"])
                if is_late:
                    with_late_events.add((f"{site}-{size}", start))
        rows = []
        for (sink, start, end, customer), vs in values.items():
            status = table.CLOSED if (sink, start) in with_late_events else table.FINAL
            results = {"customer": customer, "count": len(vs), "total": sum(vs), "largest": max(vs)}
            rows.append(table.row(sink, start, end, results, table.PARTIAL if end > self.now else status))
        return rows


def prepare_sites(job: Job, letters: str) -> list[str]:
    """Gives a job the pipeline that Traffic calculates, and returns its topics, one for each letter."""
    sites = [f"{job.name}-{site}" for site in letters]
    harness.create_topics(sites, PARTITIONS, harness.FOR_EVER)
    job.source["topics"] = sites
    job.pipeline |= {
        "window": {"size": "1d", "timezone": "Europe/Berlin"},
        "rollups": ["1mo"],
        "updates": UPDATES,
        "aggregates": {"total": "sum(v)", "largest": "max(v)"},
        "sink": {"topic": "{topic}-{size}", "config": harness.FOR_EVER},
    }
    return sites


class Faults:
    def __init__(self, job: Job, traffic: Traffic, seed: int) -> None:
        self.job = job
        self.traffic = traffic
        self.database = job.database
        self.server = job.database.server
        self.dice = random.Random(seed)

    def pause(self, least: float, most: float) -> None:
        time.sleep(self.dice.uniform(least, most))

    def any_worker(self) -> str:
        return self.dice.choice(sorted(self.job.workers))

    def await_progress(self) -> None:
        """Waits until the table has a closed day of each site that was still open when the wait began."""
        query = f"SELECT count(DISTINCT aggrun_sink) FROM usage WHERE aggrun_sink LIKE '%-1d' AND window_status <> 'partial' AND window_end > '{table.stamp(self.traffic.now)}'"
        self.job.until("new rows of every site", lambda: self.database.has("usage") and int(self.database.sql(query)) == len(self.traffic.sites))

    def await_workers(self) -> None:
        """Waits until all workers have joined the export's group, and the table has progressed since."""
        await_members(self.job)
        self.await_progress()

    def kill_worker(self) -> None:
        instance = self.any_worker()
        self.job.kill(instance)
        self.pause(0, 1)
        self.job.start(instance)

    def stop_worker(self) -> None:
        instance = self.any_worker()
        self.job.stop(instance)
        self.pause(0, 2)
        self.job.start(instance)

    def freeze_worker(self) -> None:
        """The worker wakes up with old results in hand, after the others have written newer ones."""
        process = self.job.workers[self.any_worker()].process
        process.send_signal(signal.SIGSTOP)
        time.sleep(7)
        self.await_progress()
        process.send_signal(signal.SIGCONT)

    def freeze_in_transaction(self) -> None:
        """A lock holds a worker in the middle of a transaction until it is frozen. The others must not wait for it for ever."""
        self.await_progress()
        waiting = "SELECT application_name FROM pg_stat_activity JOIN pg_locks USING (pid) WHERE NOT granted AND relation = 'usage'::regclass LIMIT 1"
        names: list[str] = []

        def one_waits() -> bool:
            names.extend(self.database.sql(waiting).split())
            return bool(names)

        with subprocess.Popen(self.server.psql_command(self.database.name), stdin=subprocess.PIPE, text=True) as locker:
            print("BEGIN; LOCK usage IN SHARE MODE;", file=locker.stdin, flush=True)
            self.job.until("a worker to wait for the lock", one_waits)
            expect(names[0] in self.job.workers, f"the export does not use the application name of PGAPPNAME: {names}")
            process = self.job.workers[names[0]].process
            process.send_signal(signal.SIGSTOP)
        self.await_progress()
        process.send_signal(signal.SIGCONT)

    def kill_database(self) -> None:
        """Results keep arriving in Kafka during the outage, even from a worker that starts in it."""
        self.server.kill()
        self.kill_worker()
        closed_later = self.traffic.now * 1000
        for site in self.traffic.sites:
            self.job.until(f"results of {site} while the database is down", lambda: last_window_end(f"{site}-1d") > closed_later)  # noqa: B023
        self.job.await_problem("export-blocked")
        self.server.start()
        self.job.await_cleared("export-blocked")

    def crash_database(self) -> None:
        self.server.kill()
        self.server.start()

    def freeze_database(self) -> None:
        self.server.send_signal(signal.SIGSTOP)
        self.pause(2, 12)
        self.server.send_signal(signal.SIGCONT)

    def restore_database(self) -> None:
        self.server.restore()
        if self.dice.random() < 0.5:
            self.pause(0, 2)
            self.server.back_up()

    def cut_connections(self) -> None:
        for _ in range(5):
            self.database.disconnect()
            self.pause(0, 0.5)

    def drop_table(self) -> None:
        """The export has to create the table again, and to load it from the beginning."""
        self.await_progress()
        table.expect_no_step_back(self.database)
        self.database.sql("BEGIN; DROP TABLE usage; TRUNCATE audit.history; COMMIT")

    def schedule(self, count: int) -> list[Callable[[], None]]:
        """Returns faults in a seeded order. The first four kinds are in every schedule."""
        kinds = [self.kill_worker, self.freeze_worker, self.kill_database, self.restore_database]
        kinds += [self.freeze_in_transaction, self.crash_database, self.freeze_database, self.cut_connections, self.stop_worker, self.drop_table]
        kinds += [self.kill_worker, self.freeze_worker, self.restore_database, self.kill_worker, self.crash_database]
        chosen = [kinds[n % len(kinds)] for n in range(count)]
        self.dice.shuffle(chosen)
        return chosen


def await_members(job: Job) -> None:
    def all_joined() -> bool:
        [answer] = ADMIN.describe_consumer_groups([f"aggrun.{job.name}.export"]).values()
        if answer.exception():  # The group does not exist yet.
            return False
        group = answer.result()
        return group.state == ConsumerGroupState.STABLE and len(group.members) == len(job.workers)

    job.until("all workers to answer", lambda: all(worker.problems() is not None for worker in job.workers.values()))
    job.until("all workers to join the export's group", all_joined)


def exporters(job: Job) -> list[str]:
    """Returns the workers that export a sink."""
    statuses = {instance: json.loads(worker.get("/status.json") or "{}") for instance, worker in job.workers.items()}
    return [instance for instance, status in statuses.items() if any(pipeline.get("exports") for pipeline in status.get("pipelines") or [])]


def last_window_end(topic: str) -> int:
    ends = [dict(m.headers() or {})["aggrun-window-end"] for m in remaining(topic)]
    return max((int(end or 0) for end in ends), default=0)


def hasten_revisions(job: Job) -> None:
    """Revision runs are a minute apart, but a worker that has just started does not wait."""
    for instance in list(job.workers):
        job.kill(instance)
        job.start(instance)


def restore_in_place(job: Job) -> None:
    """Puts older rows and offsets back in one transaction. No connection breaks and no result arrives to tell the export.

    The leases, whose partition is -1, stay. An old one may name a table that was dropped since, and the export would then
    load everything again instead of having to notice the older offsets.
    """
    job.database.sql("""
        BEGIN;
        LOCK aggrun_offsets, usage;
        DELETE FROM usage; INSERT INTO usage SELECT * FROM audit.old_rows;
        DELETE FROM aggrun_offsets WHERE partition >= 0; INSERT INTO aggrun_offsets SELECT * FROM audit.old_offsets WHERE partition >= 0;
        DELETE FROM audit.history WHERE operation = 'DELETE' OR xmin <> pg_current_xact_id()::xid;
        COMMIT""")


def check(job: Job, count: int, seed: int) -> str:
    sites = prepare_sites(job, "abc")
    traffic = Traffic(sites, seed)
    faults = Faults(job, traffic, seed)
    database = job.database
    with traffic.flowing():
        for n in range(3):
            job.start(f"worker{n}")
        faults.await_progress()
        database.sql("""
            BEGIN ISOLATION LEVEL REPEATABLE READ;
            CREATE TABLE audit.old_rows AS TABLE usage; CREATE TABLE audit.old_offsets AS TABLE aggrun_offsets;
            COMMIT""")
        database.server.back_up()
        for fault in faults.schedule(count):
            faults.pause(0.5, 3)
            began = time.monotonic()
            if fault == faults.restore_database and database.has("usage"):
                table.expect_no_step_back(database)  # The older copy has lost this part of the history.
            fault()
            print(f"    {fault.__name__} took {time.monotonic() - began:.0f} s")

    hasten_revisions(job)
    want = traffic.rows()
    job.await_rows(want)
    changes = table.expect_no_step_back(database)
    restore_in_place(job)
    job.await_rows(want)
    job.await_cleared("export-blocked")
    for instance in list(job.workers):
        job.stop(instance)
    job.run()
    job.expect_rows(want)
    table.expect_no_step_back(database)
    for site in sites:
        job.expect_no_lag(f"{site}-1d-updates")
        job.expect_no_lag(f"{site}-1mo-updates")
    statuses = collections.Counter(r["window_status"] for r in database.rows("usage"))
    expect(len(statuses) == 3, f"the table should have partial, final and revised rows: {statuses}")
    return f"{count} faults, {len(traffic.events)} events, {changes} changes of {len(want)} rows: {dict(statuses)}"
