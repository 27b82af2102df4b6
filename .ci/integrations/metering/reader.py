"""A reader of the usage metering guide, who has a folder, a shell, a topic and a database."""

import json
import os
import re
import signal
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta
from pathlib import Path

import harness
import processes
import servers
from guides import NAME, snippet
from harness import BROKERS, ROOT, WORK, Object, expect

GUIDE = "usage-metering.md"
PAGE = (ROOT / "docs/guides" / GUIDE).read_text()
DECEMBER = datetime(2025, 12, 1, tzinfo=UTC)
DAY = timedelta(days=1)


def block(kind: str, holds: str) -> str:
    return snippet(GUIDE, kind, holds, {})


def inline(beginning: str) -> str:
    """Returns the one piece of code within the guide's sentences that begins with a text."""
    [found] = re.findall(f"`({re.escape(beginning)}[^`\n]*)`", PAGE)
    return found


def event(name: str, at: datetime, customer: str | None, tokens: object) -> Object:
    return {"id": name, "at": at.strftime("%Y-%m-%dT%H:%M:%SZ"), "customer": customer, "tokens": tokens}


AUDIT = block("sh", "--to 2026-01-01\n").strip()
AUDIT_WITH_HOLDS = block("sh", "--allow")
BACKFILL = block("sh", "aggrun backfill").strip()
EXPLAIN = block("sh", "aggrun explain")
BILLS = block("sql", "hold FROM charges")
WRITE_INVOICES = block("sql", "INSERT INTO invoices")
ADJUSTMENTS = block("sql", "AS adjustment")
SCHEMA = block("sql", "CREATE TABLE tiers") + "\n" + block("sql", "CREATE VIEW")
[RETENTION] = re.findall(r"retention\.ms=(\d+)", block("sh", "--create"))


class Reader:
    """Types the guide's commands and SQL, with names and addresses of its own. Its sinks never expire, because old events may follow its start."""

    def __init__(self, db: servers.PostgreSQL, label: str, spec: str, partitions: int = 4, retention: str = RETENTION) -> None:
        self.db = db
        self.label = label
        self.name = f"{NAME}-{label}"
        self.source = self.renamed("api-events")
        self.writer = harness.producer()
        self.starts = 0
        harness.create_topics([self.source], partitions, {"retention.ms": retention})
        db.rows("postgres", f'CREATE DATABASE "{self.name}"')
        db.rows("postgres", f"""ALTER DATABASE "{self.name}" SET timezone = 'America/Denver'""")

        self.folder = WORK / self.name
        self.folder.mkdir()
        self.install(harness.AGGRUN)
        self.append("metering.yaml", self.renamed(spec))
        own_config = "      config: {retention.ms: 100d}\n"  # The spec of an earlier release has this line.
        if own_config in spec:
            self.edit(own_config, "")
        self.edit("      time: start\n", "      time: start\n      config: {retention.ms: -1}\n")

        places = {"localhost:9092": BROKERS, "localhost:5432/billing": f"{db.address}/{self.name}", "9090": "0"}
        *self.exports, self.plan, self.run = snippet(GUIDE, "sh", "aggrun run", places).splitlines()
        variables = {"PATH": f"{self.folder}:{os.environ['PATH']}", "TZ": "Asia/Kolkata"}
        variables |= {"AGGRUN_INSTANCE": "worker", "AGGRUN_SESSION_TIMEOUT": "6s"}  # These shorten the wait after a kill.
        self.how: Object = {"cwd": self.folder, "env": os.environ | variables}

    def renamed(self, text: str) -> str:
        return re.sub(r"api-events|usage-|metering[:-]", lambda found: f"{self.name}-{found[0]}", text)

    def install(self, program: str) -> None:
        (self.folder / "aggrun").unlink(missing_ok=True)
        (self.folder / "aggrun").symlink_to(Path(program).resolve())

    def append(self, file: str, text: str) -> None:
        with (self.folder / file).open("a") as opened:
            opened.write(text)

    def edit(self, old: str, new: str) -> None:
        spec = self.folder / "metering.yaml"
        text = spec.read_text()
        expect(text.count(old) == 1, f"{old} is not once in {text}")
        spec.write_text(text.replace(old, new))

    def add_to_source(self, setting: str) -> None:
        self.edit("    source:\n", f"    source:\n      {setting}\n")

    def ignore_pauses(self) -> None:
        """The events are from long ago, so any pause of the check would otherwise close their windows."""
        self.edit("    source:\n", '    idle: "off"\n    source:\n')

    def send(self, events: Iterable[Object]) -> None:
        for e in events:
            self.writer.produce(self.source, json.dumps(e), e["customer"])
        self.writer.flush()

    def shell(self, command: str) -> list[str]:
        return ["bash", "-c", "\n".join([*self.exports, f"exec {self.renamed(command)}"])]

    def enter(self, command: str, code: int = 0) -> processes.Ran:
        """Runs a command that has to end with an exit code, and adds its output to terminal.log."""
        return processes.run(self.shell(command), code, self.folder / "terminal.log", **self.how)

    def sql(self, statements: str) -> list[list[str]]:
        return sorted(self.db.rows(self.name, self.renamed(statements)))

    @contextmanager
    def worker(self) -> Iterator[processes.Process]:
        self.starts += 1
        with servers.running(f"{self.name}/worker{self.starts}", self.shell(self.run), **self.how) as process:
            harness.until("the table", lambda: self.db.psql(self.name, "SELECT FROM usage LIMIT 0").returncode == 0, every=0.3)
            yield process

    def log(self) -> str:
        return (self.folder / f"worker{self.starts}.log").read_text()

    def reload(self, worker: processes.Process) -> None:
        before = self.log().count("Reloaded the specs.")
        worker.send_signal(signal.SIGHUP)
        harness.until("the reload", lambda: self.log().count("Reloaded the specs.") > before)
