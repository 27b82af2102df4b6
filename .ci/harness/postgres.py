"""A PostgreSQL server that can be killed and restored, and databases on it that record the history of every row.

The judge connects as the superuser through a socket in the server's folder. aggrun connects over TCP with a password.
"""

import glob
import json
import os
import shutil
import signal
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

import harness
import servers
from harness import WORK, Object, expect

PASSWORD = "Tr0ub4dor-c0rrect-h0rse"

# The clocks of this zone change by half an hour, and on other days than those of any zone that the workers use.
ZONE = "Australia/Lord_Howe"

# The event trigger gives each new table a trigger that records its changes. This covers the tables that the export
# creates as well as those that a check creates for it.
HISTORY = """
CREATE SCHEMA audit;
CREATE TABLE audit.history (position bigserial, operation text, contents jsonb);
CREATE FUNCTION audit.record() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER SET timezone = 'UTC' AS $$ BEGIN
    INSERT INTO audit.history (operation, contents) VALUES (TG_OP, CASE TG_OP WHEN 'DELETE' THEN to_jsonb(OLD) ELSE to_jsonb(NEW) END);
    RETURN NULL;
END $$;
CREATE FUNCTION audit.watch() RETURNS event_trigger LANGUAGE plpgsql SECURITY DEFINER AS $$ DECLARE name text; BEGIN
    FOR name IN SELECT object_identity FROM pg_event_trigger_ddl_commands()
            WHERE command_tag = 'CREATE TABLE' AND object_identity LIKE 'public.%' AND object_identity NOT LIKE '%aggrun_offsets' LOOP
        EXECUTE format('CREATE TRIGGER history AFTER INSERT OR UPDATE OR DELETE ON %s FOR EACH ROW EXECUTE FUNCTION audit.record()', name);
    END LOOP;
END $$;
CREATE EVENT TRIGGER watch ON ddl_command_end WHEN TAG IN ('CREATE TABLE') EXECUTE FUNCTION audit.watch();
"""


class Server:
    """The role app may log in with or without TLS. Other roles need TLS."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.data = folder / "data"
        self.port = servers.free_port()
        self.log = WORK / f"postgresql-{self.port}.log"
        self.programs = Path(max(glob.glob("/usr/lib/postgresql/*/bin/initdb"))).parent
        self.process: subprocess.Popen[Any] | None = None
        self.as_owner: Object = {"cwd": folder}
        if os.geteuid() == 0:  # PostgreSQL and PgBouncer refuse to run as root.
            self.as_owner["user"] = "postgres"
            shutil.chown(folder, "postgres")
        self.login = ["-h", str(folder), "-p", str(self.port), "-U", "judge"]

    def call(self, *command: Any) -> None:
        """Runs a program as the owner of the server's files."""
        ran = subprocess.run(command, capture_output=True, text=True, **self.as_owner)
        expect(ran.returncode == 0, f"{command}: {ran.stderr}")

    def create(self, settings: str) -> None:
        self.call(self.programs / "initdb", "-D", self.data, "-U", "judge", "-A", "trust", "-E", "UTF8", "--no-sync")
        self.certificate = self.make_certificate("server")
        (self.data / "pg_hba.conf").write_text(
            "local all judge trust\nlocal replication judge trust\nhost all app 127.0.0.1/32 scram-sha-256\nhostssl all all 127.0.0.1/32 scram-sha-256\n"
        )
        with (self.data / "postgresql.conf").open("a") as config:
            config.write(f"timezone = '{ZONE}'\ndatestyle = 'SQL, DMY'\ntrack_commit_timestamp = on\n{settings}\n")
            config.write(f"ssl = on\nssl_cert_file = '{self.certificate}'\nssl_key_file = '{self.folder}/server.key'\n")
        self.start()
        self.sql("postgres", f"CREATE ROLE app LOGIN PASSWORD '{PASSWORD}'")

    def make_certificate(self, name: str) -> Path:
        """Returns a self-signed certificate that is valid for localhost, but not for 127.0.0.1."""
        key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-keyout", f"{name}.key"]
        self.call("openssl", "req", "-x509", *key, "-subj", f"/CN={name}", "-addext", "subjectAltName=DNS:localhost", "-out", f"{name}.crt")
        return self.folder / f"{name}.crt"

    def start(self) -> None:
        command = [str(self.programs / "postgres"), "-D", str(self.data), "-h", "127.0.0.1", "-p", str(self.port), "-k", str(self.folder)]
        with self.log.open("a") as log:
            process = subprocess.Popen(command, stdout=log, stderr=log, **self.as_owner)
        self.process = process

        def answers() -> bool:
            expect(process.poll() is None, self.log.read_text()[-2000:])
            return self.psql("postgres", "SELECT 1").returncode == 0

        harness.until("PostgreSQL to answer", answers, every=0.2)

    def send_signal(self, number: int) -> None:
        """Signals the server and all its children. The server is stopped first, so that it starts no further child."""
        assert self.process
        pid = self.process.pid
        os.kill(pid, signal.SIGSTOP)
        for child in subprocess.run(["pgrep", "-P", str(pid)], capture_output=True, text=True).stdout.split():
            with suppress(ProcessLookupError):
                os.kill(int(child), number)
        os.kill(pid, number)

    def kill(self) -> None:
        if not self.process or self.process.poll() is not None:
            return
        self.send_signal(signal.SIGKILL)
        self.process.wait()
        self.process = None
        # A killed server leaves its shared memory behind, and the next one refuses to start while a dying child has it.
        segment = (self.data / "postmaster.pid").read_text().splitlines()[6].split()[1]
        subprocess.run(["ipcrm", "-m", segment], capture_output=True)

    def back_up(self) -> None:
        shutil.rmtree(self.folder / "copy", ignore_errors=True)
        self.call(self.programs / "pg_basebackup", *self.login, "-D", "copy", "-c", "fast", "--no-sync", "--no-manifest")

    def restore(self) -> None:
        """Replaces the server by the last copy that back_up has made."""
        self.kill()
        shutil.rmtree(self.data)
        self.call("cp", "-a", "copy", self.data)
        self.start()

    def psql_command(self, database: str) -> list[str]:
        return [str(self.programs / "psql"), *self.login, "-d", database, "-XqAt", "-v", "ON_ERROR_STOP=1"]

    def psql(self, database: str, sql: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(self.psql_command(database), input=sql, capture_output=True, text=True, env=os.environ | {"PGTZ": "UTC"})

    def sql(self, database: str, sql: str) -> str:
        ran = self.psql(database, sql)
        expect(ran.returncode == 0, f"{sql[:300]}: {ran.stderr}")
        return ran.stdout.strip()


@contextmanager
def server(durable: bool = False) -> Iterator[Server]:
    """Runs a server. Without fsync, its commits still survive a kill, because the operating system keeps running."""
    servers.need("pg_ctlcluster:postgresql", "openssl:openssl", "pgrep:procps")
    with tempfile.TemporaryDirectory() as folder:
        running = Server(Path(folder))
        try:
            running.create("max_wal_size = 4GB" if durable else "fsync = off\nshared_buffers = 32MB\ndynamic_shared_memory_type = mmap")
            yield running
        finally:
            running.kill()


def quoted(name: str) -> str:
    return '"' + name.replace('"', '""') + '"'


class Database:
    """A database that the role app owns."""

    def __init__(self, on: Server, name: str, history: bool = True) -> None:
        self.server = on
        self.name = name
        on.sql("postgres", f"CREATE DATABASE {quoted(name)} OWNER app")
        if history:
            self.sql(HISTORY)

    def url(self, user: str = "app", password: str = PASSWORD, host: str = "127.0.0.1", port: int = 0, options: str = "sslmode=disable") -> str:
        return f"postgres://{user}:{password}@{host}:{port or self.server.port}/{self.name}?{options}"

    def admin_url(self) -> str:
        """Returns the URL with which the judge connects, who is a superuser."""
        return f"postgres:///{self.name}?host={self.server.folder}&port={self.server.port}&user=judge"

    def sql(self, sql: str) -> str:
        return self.server.sql(self.name, sql)

    @contextmanager
    def session(self, sql: str) -> Iterator[None]:
        """Starts some SQL in a session that stays open until the end of a `with` block."""
        with subprocess.Popen(self.server.psql_command(self.name), stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, text=True) as psql:
            try:
                print(sql, file=psql.stdin, flush=True)
                yield
                expect(psql.poll() is None, f"the session has ended early: {sql}")
            finally:
                psql.kill()

    def select(self, query: str) -> list[Object]:
        return [json.loads(line) for line in self.sql(f"SELECT to_jsonb(found) FROM ({query}) found").split("\n") if line]

    def has(self, table: str) -> bool:
        """The name of a table is written as in SQL, here and in the other methods."""
        return self.sql(f"SELECT to_regclass($name${table}$name$) IS NOT NULL") == "t"

    def rows(self, table: str) -> list[Object]:
        return self.select(f"SELECT * FROM {table}") if self.has(table) else []

    def types(self, table: str) -> dict[str, str]:
        columns = f"SELECT attname, format_type(atttypid, atttypmod) FROM pg_attribute WHERE attrelid = $name${table}$name$::regclass AND attnum > 0"
        return {column["attname"]: column["format_type"] for column in self.select(columns + " AND NOT attisdropped")}

    def dump(self, *flags: str) -> str:
        """Returns the SQL that pg_dump writes with some flags."""
        ran = subprocess.run([self.server.programs / "pg_dump", *self.server.login, *flags, self.name], capture_output=True, text=True)
        expect(ran.returncode == 0, f"pg_dump {flags}: {ran.stderr}")
        return ran.stdout

    def load(self, dump: str, *flags: str) -> str:
        """Loads a dump as people do: psql commits each statement by itself and continues after errors, which are returned."""
        command = [str(self.server.programs / "psql"), *self.server.login, "-d", self.name, "-Xq", *flags, "-f", "-"]
        ran = subprocess.run(command, input=dump, capture_output=True, text=True)
        expect(ran.returncode == 0, f"psql: {ran.stderr}")
        return ran.stderr

    def recreate(self) -> None:
        """Replaces the database by an empty one, which records no history until a dump brings the triggers back."""
        self.server.sql("postgres", f"DROP DATABASE {quoted(self.name)} WITH (FORCE); CREATE DATABASE {quoted(self.name)} OWNER app")

    def disconnect(self) -> None:
        self.server.sql("postgres", f"SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = '{self.name}' AND usename <> 'judge'")

    def set_open(self, is_open: bool) -> None:
        """Takes this database away from aggrun, or gives it back, while the server's other databases keep working."""
        self.server.sql("postgres", f"ALTER DATABASE {quoted(self.name)} CONNECTION LIMIT {-1 if is_open else 0}")
        if not is_open:
            self.disconnect()
