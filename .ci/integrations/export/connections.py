"""A failover, the keywords of a connection string, and what the export says when the server refuses something."""

import random
import select
import shutil
import signal
import socket
import socketserver
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from functools import partial
from pathlib import Path

import postgres
import table
from harness import PATIENCE, expect
from job import Job, day, said
from postgres import PASSWORD, Database, Server, quoted
from tables import create, send


class Name(socketserver.ThreadingTCPServer):
    """Forwards to a port. As with a name in DNS, a change of the target affects only new connections."""

    daemon_threads = True

    def __init__(self, target: int) -> None:
        super().__init__(("127.0.0.1", 0), Forwarder)
        self.target = target


class Forwarder(socketserver.BaseRequestHandler):
    server: Name

    def handle(self) -> None:
        with suppress(OSError), socket.create_connection(("127.0.0.1", self.server.target)) as upstream:
            other = {self.request: upstream, upstream: self.request}
            while True:
                readable, _, _ = select.select(list(other), [], [])
                for side in readable:
                    data = side.recv(65536)
                    if not data:
                        return
                    other[side].sendall(data)


@contextmanager
def name_of(server: Server) -> Iterator[Name]:
    with Name(server.port) as name:
        threading.Thread(target=name.serve_forever).start()
        try:
            yield name
        finally:
            name.shutdown()


@contextmanager
def own_server(job: Job) -> Iterator[Server]:
    """Moves a job to a server that it shares with no other case."""
    with postgres.server() as server:
        job.database = Database(server, job.name)
        job.url = job.database.url()
        yield server


def shut_down(server: Server) -> None:
    """Stops a server cleanly, which first sends its whole log to its standby."""
    assert server.process
    server.process.send_signal(signal.SIGINT)
    server.process.wait(PATIENCE)


def configure(server: Server, setting: str) -> None:
    with (server.data / "postgresql.conf").open("a") as config:
        print(setting, file=config)


def start_following(job: Job, standby: Server, primary: Server) -> None:
    configure(standby, f"primary_conninfo = 'host={primary.folder} port={primary.port} user=judge'")
    standby.call("touch", standby.data / "standby.signal")
    standby.start()
    job.until("the standby to stream", lambda: primary.sql("postgres", "SELECT state FROM pg_stat_replication") == "streaming")


@contextmanager
def standby_of(job: Job, primary: Server) -> Iterator[Server]:
    with tempfile.TemporaryDirectory() as folder:
        standby = Server(Path(folder))
        primary.back_up()
        shutil.move(primary.folder / "copy", standby.data)
        try:
            start_following(job, standby, primary)
            yield standby
        finally:
            standby.kill()


def promote(job: Job, standby: Server) -> None:
    expect(standby.sql("postgres", f"SELECT pg_promote(wait_seconds => {PATIENCE})") == "t", "the standby was not promoted")
    job.database.server = standby


def await_blockage(job: Job, cause: str, present: list[str], absent: list[str]) -> None:
    text = said(job.await_problem("export-blocked", cause))
    expect(not any(words in text for words in absent), f"the advice is wrong: {text}")
    expect(all(words in text for words in present), f"the problem lacks one of {present}: {text}")


def failover(job: Job) -> str:
    """The name changes last, so by then the worker has connected to the former primary again."""
    with own_server(job) as first, standby_of(job, first) as second, name_of(first) as name:
        job.url = job.database.url(port=name.server_address[1])
        want = send(job, [{"a": 1}])
        job.start()
        job.await_rows(want)
        shut_down(first)
        promote(job, second)
        start_following(job, first, second)
        want += send(job, [{"a": 2}], first=1)
        job.await_problem("export-blocked", "read-only")
        name.target = second.port
        began = time.monotonic()
        job.await_rows(want)
        job.await_cleared("export-blocked")
        return f"the export continues {time.monotonic() - began:.0f} s after the name leads to the new primary"


def unwanted_standby(job: Job) -> str:
    with own_server(job) as first, standby_of(job, first) as second:
        want = send(job, [{"a": 1}])
        job.url = job.database.url(port=second.port, options="target_session_attrs=read-write")
        text = planned(job)
        expect("target_session_attrs" in text and "certificate" not in text, text)
        shut_down(first)
        job.url = job.database.url(host=f"127.0.0.1:{first.port},127.0.0.1", port=second.port, options="target_session_attrs=primary")
        job.start()
        await_blockage(job, "usage", ["standby", "target_session_attrs"], ["certificate"])
        promote(job, second)
        job.await_rows(want)
    return "a standby that target_session_attrs rules out is reported as such, and is used once it is promoted"


def planned(job: Job, *variables: str) -> str:
    """Returns the output of plan as one line. It has CREATE TABLE only if the command could connect."""
    ran = job.attempt(["env", *variables, *job.command("plan")])
    return " ".join((ran.stdout + ran.stderr).split())


def both_forms(job: Job, settings: str) -> list[str]:
    port = job.database.server.port
    return [
        job.database.url(host="localhost", options=settings.replace(" ", "&")),
        f"host=localhost port={port} dbname={job.name} user=app password={PASSWORD} {settings}",
    ]


def keywords(job: Job) -> str:
    settings = (
        "keepalives=1 keepalives_idle=30 keepalives_interval=5 keepalives_count=3 tcp_user_timeout=90000 replication=false "
        "gssencmode=prefer gsslib=gssapi gssdelegation=0 load_balance_hosts=disable hostaddr=127.0.0.1 sslcompression=0 "
        "ssl_min_protocol_version=TLSv1.2 ssl_max_protocol_version=TLSv1.2 channel_binding=require require_auth=scram-sha-256 "
        f"sslmode=verify-full sslrootcert={job.database.server.certificate} fallback_application_name=bills application_name="
    )
    sessions = f"SELECT DISTINCT application_name, version FROM pg_stat_activity JOIN pg_stat_ssl USING (pid) WHERE datname = '{job.name}' AND usename = 'app'"
    want = []
    for n, url in enumerate(both_forms(job, settings)):
        job.url = url
        want += send(job, [{"a": n}], first=n)
        job.start()
        job.await_rows(want)
        job.until("the name and the version of TLS", lambda: job.database.sql(sessions) == "bills|TLSv1.2")
        job.stop()
    return "the keywords of libpq work in both forms"


def address(job: Job) -> str:
    """The host is never looked up, but the certificate has to have its name."""
    job.url = job.database.url(host="localhost", options="hostaddr=127.0.0.1")
    expect_planned(job, "CREATE TABLE")
    job.url = job.database.url(host="billing.localhost", options="hostaddr=127.0.0.1")
    expect_planned(job, "CREATE TABLE")
    job.url += f"&sslmode=verify-full&sslrootcert={job.database.server.certificate}"
    expect_planned(job, "certificate is valid for localhost")
    return "hostaddr says where the server is, and host who it has to be"


def expect_planned(job: Job, words: str, *variables: str) -> None:
    text = planned(job, *variables)
    expect(words in text, f"with the variables {variables}, plan does not say {words!r}: {text}")


def restrictions(job: Job) -> str:
    with own_server(job) as server:
        shut_down(server)
        configure(server, "ssl_max_protocol_version = 'TLSv1.2'")
        server.start()
        for keyword, value, words in [
            ("ssl_min_protocol_version", "TLSv1.3", "refuses the connection: tls: protocol version"),
            ("sslcrl", server.certificate, "revoked certificates"),
            ("sslcrldir", server.folder, "revoked certificates"),
            ("gssencmode", "require", "encrypts only with TLS"),
            ("require_auth", "md5", "require_auth"),
            ("sslcertmode", "require", "sslcertmode"),
        ]:
            mode = f"sslmode=require sslrootcert={server.certificate}"
            job.url = job.database.url(options=mode.replace(" ", "&"))
            expect_planned(job, words, f"PG{keyword.replace('_', '').upper()}={value}")
            for url in both_forms(job, f"{mode} {keyword}={value}"):
                job.url = url
                expect_planned(job, words)
    return "no restriction is ignored, whether it is in the connection string or in a variable"


def long_indexed_value(job: Job) -> str:
    create(job, "customer text")
    job.database.sql("CREATE INDEX by_customer ON usage (customer)")
    want = send(job, [{random.Random(1).randbytes(2000).hex(): 1}])
    job.start()
    await_blockage(job, "by_customer", ["cannot be indexed"], ["too many fields"])
    job.database.sql("DROP INDEX by_customer")
    job.await_rows(want)
    return "a value that is too long for an index gets the server's hint"


def encoding(job: Job) -> str:
    name = quoted(job.name)
    job.database.server.sql("postgres", f"DROP DATABASE {name}; CREATE DATABASE {name} OWNER app ENCODING LATIN1 LOCALE 'C' TEMPLATE template0")
    send(job, [{"Łódź": 1}])
    job.start()
    await_blockage(job, "LATIN1", [], ["column"])
    return "no column is blamed for a character that the database cannot store"


def advice(job: Job, sql: str, cause: str, present: list[str], absent: list[str]) -> str:
    create(job, "customer text, count bigint, total double precision")
    job.database.sql(sql)
    send(job, [{"abcdef": 1}])
    job.start()
    await_blockage(job, cause, present, absent)
    return f"the advice fits the error '{cause}'"


FAILING_TRIGGER = """SET ROLE app; ALTER TABLE usage ALTER customer TYPE varchar(100); CREATE TABLE seen (customer varchar(3));
CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN INSERT INTO seen VALUES (NEW.customer); RETURN NULL; END $$;
CREATE TRIGGER note AFTER INSERT ON usage FOR EACH ROW EXECUTE FUNCTION note()"""
NO_POLICY = "ALTER TABLE usage ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY"


def unix_seconds(job: Job) -> str:
    create(job, "seen timestamptz, due timestamptz, dues timestamptz[]")
    job.pipeline["aggregates"] = {"seen": "last_time(v)", "due": "max(v)", "dues": "collect_list(v, 5)"}
    times = {
        1e8: "1973-03-03T09:46:40+00:00",
        1759276800.000001: "2025-10-01T00:00:00.000001+00:00",
        99999999999.999: "5138-11-16T09:46:39.999+00:00",
        20251201: "2025-11-30T13:00:00+00:00",  # The server reads it as a date in its own time zone.
    }
    at = day(0) + 60.123457
    job.send([{"at": at, "customer": str(v), "v": v} for v in times])
    job.send([{"at": day(1) + 60, "customer": "a", "v": 1.5e11}])
    job.start()
    seen = "2025-10-01T00:01:00.123457+00:00"
    job.await_rows([table.row(job.sink, day(0), day(1), {"customer": str(v), "seen": seen, "due": due, "dues": [due]}) for v, due in times.items()])
    job.send([{"at": day(2) + 60, "customer": "a", "v": 0}])
    await_blockage(job, "150000000000", ['"due"', "Give the column a type"], [])
    return "Unix seconds reach a timestamptz to the microsecond, and other numbers are left to the server"


CASES: dict[str, Callable[[Job], str]] = {
    "connections/failover": failover,
    "connections/unwanted-standby": unwanted_standby,
    "connections/keywords": keywords,
    "connections/address": address,
    "connections/restrictions": restrictions,
    "connections/long-indexed-value": long_indexed_value,
    "connections/encoding": encoding,
    "connections/failing-trigger": partial(advice, sql=FAILING_TRIGGER, cause="too long", present=[], absent=["column"]),
    "connections/no-policy": partial(advice, sql=NO_POLICY, cause="row-level security", present=["policies"], absent=["Grant"]),
    "connections/no-privilege": partial(advice, sql="REVOKE INSERT ON usage FROM app", cause="permission denied", present=["Grant"], absent=[]),
    "connections/unix-seconds": unix_seconds,
}
