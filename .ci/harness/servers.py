"""Real servers for a check, each on ports of this machine's loopback address and with a folder of its own."""

import glob
import json
import os
import shutil
import socket
import subprocess
import tempfile
import urllib.parse
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from harness import PATIENCE, ROOT, WORK, Object, expect, until
from processes import Process


def need(*programs: str) -> None:
    subprocess.run([ROOT / ".ci/harness/need", *programs], check=True)


def free_port() -> int:
    with socket.socket() as s:
        s.bind(("127.0.0.1", 0))
        return s.getsockname()[1]


@contextmanager
def running(name: str, command: list[Any], **how: Any) -> Iterator[Process]:
    """Runs a program, whose output is in NAME.log, and stops it with SIGTERM."""
    (log := WORK / f"{name}.log").write_text("")
    process = Process(command, log, **how)
    try:
        yield process
    finally:
        process.stop()


def await_port(name: str, process: Process, port: int) -> None:
    def listens() -> bool:
        process.expect_running()
        with socket.socket() as s:
            return s.connect_ex(("127.0.0.1", port)) == 0

    until(f"{name} to listen", listens)


def direct(*handlers: urllib.request.BaseHandler) -> urllib.request.OpenerDirector:
    """Returns an opener for servers on loopback, which ignores any proxy in the environment."""
    return urllib.request.build_opener(urllib.request.ProxyHandler({}), *handlers)


def ask(url: str, body: str | None = None) -> str:
    try:
        with direct().open(url, None if body is None else body.encode(), timeout=PATIENCE) as answer:
            return answer.read().decode()
    except urllib.request.HTTPError as error:
        raise SystemExit(f"FAIL {url} {body}: {error.read().decode()}") from error


@contextmanager
def telegraf(name: str, config: str) -> Iterator[Process]:
    """Runs a Telegraf that must not log an error."""
    program = subprocess.check_output([ROOT / ".ci/harness/telegraf"], text=True).strip()
    (path := WORK / f"{name}.conf").write_text(config)
    with running(name, [program, "--config", path]) as process:
        yield process
        log = (WORK / f"{name}.log").read_text()
        expect("E!" not in log, log)


class InfluxDB:
    def __init__(self, port: int) -> None:
        self.url = f"http://127.0.0.1:{port}"

    def series(self, database: str, query: str) -> list[Object]:
        answer = ask(f"{self.url}/query?" + urllib.parse.urlencode({"db": database, "q": query, "epoch": "ms"}))
        return json.loads(answer)["results"][0].get("series", [])


@contextmanager
def influxdb() -> Iterator[InfluxDB]:
    need("influxd:influxdb")
    port = free_port()
    folder = WORK / f"influxdb-{port}"
    (config := WORK / "influxdb.conf").write_text(f"""
        reporting-enabled = false
        reporting-disabled = true
        bind-address = "127.0.0.1:{free_port()}"
        [meta]
        dir = "{folder}/meta"
        [data]
        dir = "{folder}/data"
        wal-dir = "{folder}/wal"
        [http]
        bind-address = "127.0.0.1:{port}"
        """)
    with running("influxdb", ["influxd", "-config", config]) as process:
        await_port("influxdb", process, port)
        yield InfluxDB(port)


class PostgreSQL:
    def __init__(self, port: int) -> None:
        self.address = f"127.0.0.1:{port}"

    def psql(self, database: str, sql: str) -> subprocess.CompletedProcess[str]:
        command = ["psql", f"postgres://aggrun@{self.address}/{database}", "-XqAt", "-F", "\t", "-v", "ON_ERROR_STOP=1"]
        return subprocess.run(command, input=sql, capture_output=True, text=True)

    def rows(self, database: str, sql: str) -> list[list[str]]:
        ran = self.psql(database, sql)
        expect(ran.returncode == 0, ran.stderr)
        return [line.split("\t") for line in ran.stdout.splitlines()]


@contextmanager
def postgresql() -> Iterator[PostgreSQL]:
    need("pg_ctlcluster:postgresql")
    programs = Path(max(glob.glob("/usr/lib/postgresql/*/bin/initdb"))).parent
    with tempfile.TemporaryDirectory() as folder:
        how: Object = {"cwd": folder}
        if os.geteuid() == 0:  # it refuses to run as root
            how["user"] = "postgres"
            shutil.chown(folder, "postgres")
        subprocess.run([programs / "initdb", "-D", folder, "-U", "aggrun", "-A", "trust", "-E", "UTF8", "--no-sync"], check=True, capture_output=True, **how)
        server = PostgreSQL(port := free_port())
        with running("postgresql", [programs / "postgres", "-D", folder, "-h", "127.0.0.1", "-p", str(port), "-k", folder], **how) as process:
            await_port("postgresql", process, port)
            until("PostgreSQL to answer", lambda: server.psql("postgres", "SELECT 1").returncode == 0)
            yield server


class ClickHouse:
    def __init__(self, session: subprocess.Popen[str]) -> None:
        self.session = session

    def rows(self, database: str, sql: str) -> list[list[str]]:
        assert self.session.stdin and self.session.stdout
        print(json.dumps(f"USE {database}; {sql}"), file=self.session.stdin, flush=True)
        answer = self.session.stdout.readline()
        expect(answer, f"ClickHouse has failed at {sql}")
        return [line.split("\t") for line in json.loads(answer).splitlines()]


@contextmanager
def clickhouse() -> Iterator[ClickHouse]:
    """Runs the embedded build of ClickHouse, which has no port, and ends when its input is closed."""
    python = subprocess.check_output([ROOT / ".ci/harness/python", ROOT / ".ci/harness/chdb-requirements.txt", "chdb-venv"], text=True).strip()
    command = [python, str(ROOT / ".ci/harness/chdb_session.py"), tempfile.mkdtemp(prefix="clickhouse-", dir=WORK)]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as session:
        yield ClickHouse(session)
