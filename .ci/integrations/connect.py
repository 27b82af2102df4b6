"""Follows the Kafka Connect recipe in the manual, and compares its table with totals that are computed here.

The spec, the table, the connector and the command all come from the page, in which only addresses, names and the
revise period are replaced. The Connect worker runs in Berlin's time zone, and the receipts cover a night in which its
clocks go forward.

Beside the recipe run several flawed copies, each of which lacks one precaution and has a table of its own. Every copy
has to go wrong. This shows both that the manual is right to insist on the precaution, and that the check would notice.
"""

import faulthandler
import json
import os
import random
import re
import signal
import socket
import subprocess
import sys
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta
from pathlib import Path

import harness
import processes
import servers
from confluent_kafka import Message
from harness import ROOT, WORK, Object, expect, until

PAGE = (ROOT / "docs/guides/exporting-results.md").read_text()
RECIPE = PAGE.split("\n## Kafka Connect\n")[1].split("\n## ")[0]

NAME = harness.unique("connect")
SOURCE = f"{NAME}-receipts"
SINK = f"{NAME}-revenue"
UPDATES = f"{SINK}-updates"
TABLE = "hourly_revenue"

ZONE = "Europe/Berlin"
# Berlin has no hour from 02:00 on this day. A worker that takes times in UTC for local ones therefore reads the windows
# from 02:00 and from 03:00 as the same one.
MIDNIGHT = datetime(2026, 3, 29, tzinfo=UTC)
HOUR = timedelta(hours=1)
SHOPS = ["north", "O'Hara, Zürich", "", None]

# Each flaw says which texts to replace in the table or the connector.
FLAWS: dict[str, dict[str, str]] = {
    "local_time": {'''"hibernate.agroal.initialSQL": "SET TIME ZONE 'UTC'",''': ""},
    "distinct_nulls": {"NULLS NOT DISTINCT": ""},
    "missing_column": {"revenue double precision,": ""},
    "uncommitted": {'"consumer.override.isolation.level": "read_committed",': ""},
    "no_retries": {'"connection.restart.on.errors": "true",': "", '"flush.max.retries": "120",': ""},
}

Row = tuple[int, int, str | None, int, float | None, str]  # start and end in seconds, shop, count, revenue, status


def block(kind: str) -> str:
    """Returns the recipe's only block of a kind."""
    found = re.findall(rf"^```{kind}\n(.*?)^```$", RECIPE, re.DOTALL | re.MULTILINE)
    expect(len(found) == 1, f"the recipe has {len(found)} blocks of {kind}")
    return found[0]


def replaced(text: str, changes: dict[str, str]) -> str:
    for old, new in changes.items():
        expect(old in text, f"the recipe has no {old} in {text}")
        text = text.replace(old, new)
    return text


def check_versions() -> None:
    versions = re.findall(r"<(\w+)\.version>(.*)</", (ROOT / ".ci/harness/connect-pom.xml").read_text())
    expect(len(versions) == 3, f"the pom has the versions {versions}")
    for program, version in versions:
        expect(version in RECIPE, f"the recipe does not name version {version} of {program}, which this check runs")


class Server:
    """An instance of one of the servers that the Makefile starts, with a folder and a port of its own."""

    def __init__(self, script: Path) -> None:
        with socket.socket() as s:
            s.bind(("127.0.0.1", 0))
            self.address = f"127.0.0.1:{s.getsockname()[1]}"
        prefix = f"AGGRUN_{script.name.upper()}"
        self.script = script
        self.settings = {f"{prefix}_DIR": str(WORK / script.name), f"{prefix}_PORT": self.address.split(":")[1], "TZ": ZONE}

    def do(self, command: str) -> None:
        subprocess.run([self.script, command], env=os.environ | self.settings, check=True, stdout=subprocess.DEVNULL)


@contextmanager
def started(script: Path) -> Iterator[Server]:
    server = Server(script)
    try:
        server.do("up")
        yield server
    finally:
        server.do("down")


def psql(database: Server, sql: str) -> str:
    command = ["psql", f"postgres://aggrun@{database.address}/aggrun", "-XqAt", "-v", "ON_ERROR_STOP=1"]
    return subprocess.run(command, input=sql, stdout=subprocess.PIPE, text=True, check=True).stdout


class Connector:
    """The recipe's connector and its table, or a copy of them with a flaw."""

    def __init__(self, database: Server, worker: Server, table: str, flaw: dict[str, str]) -> None:
        self.database = database
        self.worker = worker
        self.table = table
        self.name = f"{NAME}-{table}"
        places = {
            '"hourly-revenue"': f'"{self.name}"',
            "hourly-revenue-updates": UPDATES,
            "http://localhost:28081": harness.SINK_REGISTRY.removesuffix("/apis/ccompat/v7"),
            "localhost:5432/shop": f"{database.address}/aggrun",
            TABLE: table,
        }
        sql, config = replaced(block("sql") + "\0" + block("json"), places | flaw).split("\0")
        psql(database, sql)
        (WORK / "connector.json").write_text(config)
        command = replaced(block("sh"), {"localhost:8083": worker.address})
        processes.run(["bash", "-c", command], cwd=WORK, env=os.environ | {"no_proxy": "127.0.0.1"})

    def failure(self) -> str:
        """Returns why the task has failed, or nothing."""
        status = json.loads(servers.ask(f"http://{self.worker.address}/connectors/{self.name}/status"))
        return "".join(task["trace"] for task in status["tasks"] if task["state"] == "FAILED")

    def rows(self) -> list[Row]:
        columns = "extract(epoch FROM window_start), extract(epoch FROM window_end), shop, count, revenue, window_status"
        lines = psql(self.database, f"SELECT json_build_array({columns}) FROM {self.table}").splitlines()
        return ordered([tuple(json.loads(line)) for line in lines])

    def await_rows(self, what: str, want: list[Row]) -> None:
        deadline = time.monotonic() + harness.PATIENCE
        while (got := self.rows()) != want:
            failure = self.failure()
            expect(not failure, f"{what}: the task has failed: {failure}")
            missing = [row for row in want if row not in got]
            extra = [row for row in got if row not in want]
            expect(time.monotonic() < deadline, f"{what}: {len(got)} rows, want {len(want)}; missing {missing[:5]}, extra {extra[:5]}")
            time.sleep(0.5)
        print(f"ok  {what} ({len(want)} rows)", flush=True)


def ordered(rows: list[Row]) -> list[Row]:
    return sorted(rows, key=lambda row: (row[0], repr(row[2]), row[3]))


class Shops:
    """Sends receipts through the recipe's pipeline, and knows which rows they have to give."""

    def __init__(self) -> None:
        harness.create_topics([SOURCE], 1)
        harness.create_topics([SINK, UPDATES], 2, harness.FOR_EVER)
        self.spec = WORK / "hourly.yaml"
        # The revise period is measured by the clock, so it has to reach back to the night of the receipts.
        places = {"hourly:": f"{NAME}:", "receipts": SOURCE, "hourly-revenue": SINK, "revise: 2d": "revise: 36500d"}
        self.spec.write_text(replaced(block("yaml"), places))
        self.random = random.Random(1)
        self.amounts: dict[tuple[int, str | None], list[float]] = defaultdict(list)  # by hour and shop
        self.revised: set[tuple[int, str | None]] = set()
        self.open_hour = 0

    def sell(self, hours: range, shops: list[str | None] = SHOPS) -> None:
        """Sends some receipts for each hour and shop, all after the grace period of the hour before."""
        writer = harness.producer()
        for hour in hours:
            for shop in shops:
                if hour < self.open_hour:
                    self.revised.add((hour, shop))
                for _ in range(self.random.randint(1, 5)):
                    amount = self.random.randrange(1, 4000) / 4  # Sums of quarters are exact in any order.
                    at = MIDNIGHT + hour * HOUR + timedelta(minutes=self.random.randrange(10, 60))
                    receipt: Object = {"at": at.isoformat(), "amount": amount}
                    writer.produce(SOURCE, json.dumps(receipt if shop is None else receipt | {"shop": shop}))
                    self.amounts[hour, shop].append(amount)
            self.open_hour = max(self.open_hour, hour)
        writer.flush()
        harness.run_to_end(self.spec, "--sink-registry", harness.SINK_REGISTRY, close_open=False)

    def rows(self) -> list[Row]:
        rows: list[Row] = []
        for (hour, shop), amounts in self.amounts.items():
            start = int((MIDNIGHT + hour * HOUR).timestamp())
            closed = "revised" if (hour, shop) in self.revised else "final"
            rows.append((start, start + 3600, shop, len(amounts), sum(amounts), "partial" if hour == self.open_hour else closed))
        return ordered(rows)


def abort_copy_of(result: Message) -> None:
    """Writes a result again in a transaction that is aborted, as happens to a worker that wakes up after a freeze."""
    writer = harness.producer({"transactional.id": f"{NAME}-frozen"})
    writer.init_transactions()
    writer.begin_transaction()
    writer.produce(UPDATES, result.value(), result.key(), result.partition() or 0)
    writer.flush()
    writer.abort_transaction()


def await_flaw(what: str, shows: Callable[[], object]) -> None:
    until(f"a flawed copy of the recipe to show that {what}", shows, every=0.5)
    print(f"ok  {what}", flush=True)


def check_versions_of_results(shops: Shops, recipe: Connector, flawed: dict[str, Connector]) -> None:
    recipe.await_rows("partial results, also of the null group", shops.rows())
    await_flaw("a missing column fails the task", flawed["missing_column"].failure)
    stale = next(m for m in harness.messages(UPDATES) if m.key() == b'["north"]')
    shops.sell(range(1))
    recipe.await_rows("the next partial results replace them", shops.rows())
    await_flaw("a plain UNIQUE doubles the null group", lambda: [row[2] for row in flawed["distinct_nulls"].rows()].count(None) == 2)

    shops.sell(range(7))
    recipe.await_rows("final results replace those, and the clock change moves no window", shops.rows())

    def shifted_and_merged() -> bool:
        want = shops.rows()
        got = flawed["local_time"].rows()
        has_read_all = {row[2:] for row in want if row[5] == "partial"} <= {row[2:] for row in got}
        starts_lost = len({row[0] for row in got}) < len({row[0] for row in want})
        return has_read_all and starts_lost and not set(got) & set(want)

    await_flaw("a session in local time shifts every window, and gives two the same start", shifted_and_merged)

    shops.sell(range(0, 4, 2), ["north", None])
    recipe.await_rows("revised results replace final ones", shops.rows())

    # The next version for north follows the aborted one in its partition, so its arrival shows that both were passed.
    abort_copy_of(stale)
    shops.sell(range(6, 7), ["north"])
    recipe.await_rows("an aborted partial result replaces nothing", shops.rows())
    first = int(MIDNIGHT.timestamp())
    await_flaw("a reader of uncommitted records stores it", lambda: (first, "north", "partial") in {(r[0], r[2], r[5]) for r in flawed["uncommitted"].rows()})


def check_outage(shops: Shops, database: Server, recipe: Connector, impatient: Connector) -> None:
    impatient.await_rows("the copy without retries is right until the outage", shops.rows())
    database.do("stop")
    shops.sell(range(6, 9))
    await_flaw("an outage fails a task without retries", impatient.failure)
    time.sleep(20)  # This is longer than the default number of retries lasts.
    database.do("up")
    recipe.await_rows("the recipe catches up after the outage", shops.rows())


def check_withdrawal(shops: Shops, recipe: Connector) -> None:
    """Withdraws results of one hour. The manual says that their rows stay, and the task has to go on."""
    without_north = WORK / "without-north.yaml"
    without_north.write_text(replaced(shops.spec.read_text(), {"time: at}": """time: at, where: 'shop != "north"'}"""}))
    hour = ["--from", (MIDNIGHT + HOUR).isoformat(), "--to", (MIDNIGHT + 2 * HOUR).isoformat()]
    harness.aggrun("backfill", without_north, *hour, "--overwrite", "--withdraw", "--sink-registry", harness.SINK_REGISTRY)
    expect(any(m.value() is None for m in harness.messages(UPDATES)), "the backfill has written no tombstone")
    shops.sell(range(8, 9), ["north"])
    recipe.await_rows("a tombstone is skipped", shops.rows())


def main() -> None:
    check_versions()
    with started(ROOT / ".ci/harness/postgres") as database, started(ROOT / ".ci/harness/connect") as worker:
        shops = Shops()
        shops.sell(range(1))
        recipe = Connector(database, worker, TABLE, {})
        flawed = {name: Connector(database, worker, name, flaw) for name, flaw in FLAWS.items()}
        check_versions_of_results(shops, recipe, flawed)
        check_outage(shops, database, recipe, flawed["no_retries"])
        check_withdrawal(shops, recipe)


def on_sigterm(*_: object) -> None:
    """The servers are not in this process group, so a check that is stopped has to reach its own cleanup."""
    faulthandler.dump_traceback()
    sys.exit("FAIL the check was stopped")


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, on_sigterm)
    with harness.cleaning_up(NAME):
        main()
