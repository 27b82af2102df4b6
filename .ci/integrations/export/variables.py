"""Compares the export with psql, for libpq's variables under each sslmode, on one server with TLS and one without.

A forwarder in front of each server sees whether a session is encrypted. aggrun has to connect whenever psql does and in
the same way, and must not connect otherwise. The function `expected` has the exceptions, none of which protects less.
"""

import itertools
import os
import select
import socket
import socketserver
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import postgres
import processes
from connections import configure, own_server, shut_down
from harness import expect
from job import Job
from postgres import Database, Server

MODES = ["", "disable", "allow", "prefer", "require", "verify-ca", "verify-full"]
REFUSED, PLAIN, ENCRYPTED = "refused", "plain", "encrypted"

# The files are in the folder of the first server. Its certificate is server.crt, which revoked.crl and the folder crls revoke.
VARIABLES = [
    "",
    "PGREQUIRESSL=1",
    "PGREQUIRESSL=10",
    "PGREQUIRESSL=0",
    "PGREQUIRESSL=false",
    "PGREQUIRESSL=true",
    "PGREQUIRESSL=1 PGSSLMODE=disable",
    "PGREQUIRESSL=1 PGSSLMODE=prefer",
    "PGREQUIRESSL=1 PGSSLROOTCERT=server.crt",
    "PGREQUIRESSL=1 PGSSLROOTCERT=other.crt",
    "PGSSLROOTCERT=missing.crt",
    "PGSSLCRL=revoked.crl",
    "PGSSLCRL=revoked.crl PGSSLROOTCERT=server.crt",
    "PGSSLCRL=missing.crl PGSSLROOTCERT=server.crt",
    "PGSSLCRLDIR=crls",
    "PGSSLCRLDIR=crls PGSSLROOTCERT=server.crt",
    "PGSSLCRLDIR=missing PGSSLROOTCERT=server.crt",
    "PGSSLMINPROTOCOLVERSION=TLSv1.3",
    "PGSSLMINPROTOCOLVERSION=wrong",
    "PGSSLMAXPROTOCOLVERSION=TLSv1.2",
    "PGSSLMAXPROTOCOLVERSION=TLSv1.1",
    "PGSSLMAXPROTOCOLVERSION=wrong",
    "PGGSSENCMODE=disable",
    "PGGSSENCMODE=require",
    "PGREQUIREPEER=nobody",
    "PGCHANNELBINDING=require",
]


class Watcher(socketserver.ThreadingTCPServer):
    """Forwards to a server, and notes how the last session began."""

    daemon_threads = True

    def __init__(self, target: Server) -> None:
        super().__init__(("127.0.0.1", 0), Session)
        self.target = target
        self.last = REFUSED


class Session(socketserver.BaseRequestHandler):
    server: Watcher

    def handle(self) -> None:
        with suppress(OSError), socket.create_connection(("127.0.0.1", self.server.target.port)) as upstream:
            other = {self.request: upstream, upstream: self.request}
            is_first_answer = True
            while True:
                for side in select.select(list(other), [], [])[0]:
                    data = side.recv(65536)
                    if not data:
                        return
                    if side is upstream and is_first_answer:
                        self.server.last = ENCRYPTED if data == b"S" else PLAIN  # S accepts a request for TLS.
                        is_first_answer = False
                    other[side].sendall(data)


@contextmanager
def watching(server: Server) -> Iterator[Watcher]:
    with Watcher(server) as watcher:
        threading.Thread(target=watcher.serve_forever).start()
        try:
            yield watcher
        finally:
            watcher.shutdown()


def revoke(server: Server) -> None:
    folder = server.folder
    (folder / "ca.cnf").write_text("[ca]\ndefault_ca = own\n[own]\ndatabase = index.txt\ndefault_md = sha256\ndefault_crl_days = 30\n")
    server.call("touch", "index.txt")
    server.call("mkdir", "crls")
    authority = ["openssl", "ca", "-config", "ca.cnf", "-cert", "server.crt", "-keyfile", "server.key"]
    server.call(*authority, "-revoke", "server.crt")
    server.call(*authority, "-gencrl", "-out", "revoked.crl")
    server.call("cp", "revoked.crl", "crls")
    server.call("openssl", "rehash", "crls")


def outcomes(job: Job, watcher: Watcher, folder: Path, mode: str, variables: str) -> tuple[str, str]:
    """Returns how psql and aggrun connect. The folder is also their home, so that neither finds a ~/.postgresql."""
    job.url = job.database.url(host="localhost", port=watcher.server_address[1], options=f"hostaddr=127.0.0.1&sslmode={mode}".removesuffix("&sslmode="))
    env = {name: value for name, value in job.environment().items() if name not in os.environ or not name.startswith("PG")}
    env |= dict(variable.split("=") for variable in variables.split()) | {"HOME": str(folder)}
    psql = processes.run([watcher.target.programs / "psql", job.url, "-Xc", "SELECT 1"], None, env=env, cwd=folder)
    of_psql = watcher.last if psql.returncode == 0 else REFUSED
    plan = processes.run(job.command("plan"), None, env=env, cwd=folder)
    return of_psql, watcher.last if "CREATE TABLE" in plan.output else REFUSED


def expected(of_psql: str, has_tls: bool, mode: str, variables: str) -> str:
    """Returns how aggrun has to connect."""
    checks_revocations = "PGSSLCRL" in variables and "PGSSLROOTCERT" in variables and "missing.crl" not in variables
    if checks_revocations and mode != "disable":
        return REFUSED  # aggrun cannot check them. psql may still connect, because it can do without TLS.
    if "missing.crt" in variables and mode == "require":
        return REFUSED  # psql silently does without the check of the certificate.
    if "other.crt" in variables and mode == "prefer" and has_tls:
        return ENCRYPTED  # psql does without TLS, because it does not trust the certificate.
    if "PGCHANNELBINDING" in variables and mode == "allow" and has_tls:
        return ENCRYPTED  # psql gives up after its attempt without TLS, and aggrun goes on to the one with it.
    if "PGSSLMAXPROTOCOLVERSION" in variables and mode == "disable":
        return PLAIN  # psql refuses a wrong version even if it does not use it.
    return of_psql


def compare(job: Job) -> str:
    found = []
    seen = set()
    with own_server(job) as with_tls, postgres.server() as without_tls:
        Database(without_tls, job.name)
        shut_down(without_tls)
        configure(without_tls, "ssl = off")
        without_tls.start()
        with_tls.make_certificate("other")
        revoke(with_tls)
        with watching(with_tls) as first, watching(without_tls) as second:
            for watcher, variables, mode in itertools.product([first, second], VARIABLES, MODES):
                of_psql, of_aggrun = outcomes(job, watcher, with_tls.folder, mode, variables)
                seen.add(of_psql)
                if of_aggrun != expected(of_psql, watcher is first, mode, variables):
                    server = "with TLS" if watcher is first else "without TLS"
                    found.append(f"{variables} sslmode={mode}, on a server {server}: psql is {of_psql}, and aggrun is {of_aggrun}")
    expect(not found, "\n    ".join([f"{len(found)} differences", *found]))
    expect(len(seen) == 3, f"psql was only ever {seen}")
    return f"aggrun agrees with psql in {2 * len(VARIABLES) * len(MODES)} combinations"


CASES: dict[str, Callable[[Job], str]] = {"connections/variables": compare}
