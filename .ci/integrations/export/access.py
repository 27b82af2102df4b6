"""A role with the least privileges, PgBouncer, TLS, and the secrecy of the password.

Job checks every log and the output of every command for the password. This file adds the pages of a worker.
"""

from collections.abc import Iterator
from contextlib import contextmanager

import servers
import tables
from harness import AGGRUN, expect
from job import Job, Worker, expect_harmless
from postgres import PASSWORD, Server, quoted


def expect_secret(job: Job, worker: Worker) -> None:
    for path in ["/", f"/?pipeline={job.name}", "/status.json", "/metrics"]:
        page = worker.get(path)
        expect(page, f"the worker does not serve {path}")
        expect_harmless(path, page)
    job.attempt([AGGRUN, "status", worker.url])
    job.attempt([AGGRUN, "status", worker.url, "--pipeline", job.name])
    job.attempt(job.command("plan"))


def prepare_role(job: Job) -> str:
    """Creates the printed tables as the superuser, and returns a role that may only connect."""
    job.pipeline["export"] = {"table": "usage", "create": False}
    job.worker_flags = ["--log-level", "debug"]
    printed = job.attempt(job.command("schema tables"))
    expect(printed.returncode == 0 and "CREATE TABLE" in printed.stdout, f"schema tables: {printed.stdout}{printed.stderr}")
    role = job.name
    job.database.sql(f"""{printed.stdout};
        CREATE ROLE {quoted(role)} LOGIN PASSWORD '{PASSWORD}';
        REVOKE ALL ON DATABASE {quoted(job.database.name)} FROM PUBLIC;
        REVOKE CREATE ON SCHEMA public FROM PUBLIC;
        GRANT CONNECT ON DATABASE {quoted(job.database.name)} TO {quoted(role)}""")
    return role


def grant(job: Job, role: str) -> None:
    job.database.sql(f"GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO {quoted(role)}")


def verified(server: Server) -> str:
    return f"sslmode=verify-full&sslrootcert={server.certificate}"


def least_privileges(job: Job) -> str:
    want = tables.send(job, [{"a": 1, "b": 2}])
    role = prepare_role(job)
    job.url = job.database.url(role, host="localhost", options=verified(job.database.server))
    planned = job.attempt(job.command("plan"))
    expect("INSERT" in planned.stdout + planned.stderr, f"plan does not name the missing privileges: {planned.stdout}{planned.stderr}")
    worker = job.start()
    job.await_problem("export-blocked", "permission")
    expect_secret(job, worker)
    grant(job, role)
    job.await_rows(want)
    job.await_cleared("export-blocked")
    job.call("plan")
    job.stop()

    job.source["where"] = 'customer != "b"'
    job.run()
    job.backfill("--withdraw")
    job.run()
    job.expect_rows([r | {"window_status": {"final", "revised"}} for r in want if r["customer"] != "b"])
    return "a role that may only read and write the printed tables works over TLS"


def no_ddl(job: Job) -> str:
    """The role could create the tables, but neither plan nor a worker with `create: false` does."""
    want = tables.send(job, [{"a": 1}])
    planned = job.call("plan")
    expect("CREATE TABLE" in planned, f"plan does not show the statements: {planned}")
    job.pipeline["export"] = {"table": "usage", "create": False}
    job.start()
    job.await_problem("export-blocked", "usage")
    expect(not job.database.has("usage") and not job.database.has("aggrun_offsets"), "a table was created")
    job.database.sql("SET ROLE app;" + job.attempt(job.command("schema tables")).stdout + "; ALTER TABLE usage DROP COLUMN total")
    job.await_problem("export-blocked", "total")
    expect("total" not in job.database.types("usage"), "a column was added")
    job.database.sql("ALTER TABLE usage ADD COLUMN total numeric")
    job.await_rows(want)
    return "plan and `create: false` run no DDL"


@contextmanager
def pgbouncer(server: Server, role: str) -> Iterator[int]:
    """Runs a pooler that forgets all state of a session after each transaction, and returns its port."""
    servers.need("/usr/sbin/pgbouncer:pgbouncer")
    port = servers.free_port()
    users = server.folder / f"users-{port}.txt"
    users.write_text(f'"{role}" "{PASSWORD}"\n')
    config = server.folder / f"pgbouncer-{port}.ini"
    config.write_text(f"""[databases]
* = host=127.0.0.1 port={server.port}
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = {port}
unix_socket_dir =
auth_type = scram-sha-256
auth_file = {users}
pool_mode = transaction
default_pool_size = 2
server_round_robin = 1
server_reset_query = DISCARD ALL
server_reset_query_always = 1
server_tls_sslmode = require
client_tls_sslmode = require
client_tls_cert_file = {server.certificate}
client_tls_key_file = {server.folder}/server.key
""")
    with servers.running(f"pgbouncer-{port}", ["/usr/sbin/pgbouncer", config], **server.as_owner) as process:
        servers.await_port(f"pgbouncer-{port}", process, port)
        yield port


def pooler(job: Job, create: bool) -> str:
    want = tables.send(job, [{"a": 1, "b": 2}])
    role = "app"
    if not create:
        role = prepare_role(job)
        grant(job, role)
    with pgbouncer(job.database.server, role) as port:
        job.url = job.database.url(role, host="localhost", port=port, options=verified(job.database.server) + "&tcp_user_timeout=90000")
        job.call("plan")
        for n in range(2):
            job.start(f"worker{n}")
        for n in range(1, 4):
            job.await_rows(want)
            want += tables.send(job, [{"a": n, "b": 2 * n}], first=n)
        job.await_rows(want)
        for instance, worker in list(job.workers.items()):
            expect("export-blocked" not in worker.log.read_text(), f"the export was blocked: {worker.log}")
            expect_secret(job, worker)
            job.kill(instance)
    return f"two workers export through PgBouncer with TLS, with create: {str(create).lower()}"


def refused(job: Job, url: str, *words: str) -> None:
    job.url = url
    job.worker_flags = ["--log-level", "debug"]
    worker = job.start()
    job.await_problem("export-blocked", *words)
    expect_secret(job, worker)
    job.kill()
    expect(not job.database.has("usage"), "the export has connected all the same")


def wrong_password(job: Job) -> str:
    tables.send(job, [{"a": 1}])
    refused(job, job.database.url(password=PASSWORD + "x"), "password")
    return "a wrong password is reported, and not shown"


def wrong_certificate(job: Job) -> str:
    server = job.database.server
    tables.send(job, [{"a": 1}])
    refused(job, job.database.url(options=verified(server)), "certificate")
    refused(job, job.database.url(host="localhost", options=f"sslmode=verify-full&sslrootcert={server.make_certificate(job.name)}"), "certificate")
    return "verify-full refuses another host name and another authority"


MALFORMED = {
    "port": "postgres://app:{password}@127.0.0.1:port/db",
    "escape": "postgres://app:{password}%zz@{address}/db",
    "option": "postgres://app@{address}/db?password={password}&sslmode=always",
    "quote": "user=app password='{password}",
    "timeout": "user=app password = {password} connect_timeout=soon",
    "spaces": "user=app password={words} dbname=db",
    "jdbc": "jdbc:postgresql://{address}/db?user=app&password={password}",
    "sqlalchemy": "postgresql+psycopg://app:{password}@{address}/db?sslmode=disable",
    "dotnet": "Host=127.0.0.1;Username=app;Password={password}",
    "bare": "{password}",
}


def malformed(job: Job, template: str) -> str:
    tables.send(job, [{"a": 1}])
    url = template.format(password=PASSWORD, words=PASSWORD.replace("-", " "), address=f"127.0.0.1:{job.database.server.port}")
    refused(job, url, "DATABASE_URL", "connection string")
    return f"{template} is reported, and not shown"
