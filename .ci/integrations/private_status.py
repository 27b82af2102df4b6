"""Checks that a client on another machine gets the metrics and the health checks of a worker, and nothing from its records.

The script makes two network namespaces with a veth pair between them, and removes them at its end. It moves into the first,
with an embedded broker and the worker. The visitors, which are curl, aggrun status and Prometheus, run in the second.
"""

import json
import os
import sys
import tempfile
import time
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path

import processes
from confluent_kafka import Producer

AGGRUN = os.environ["AGGRUN"]
ROOT = Path(__file__).resolve().parents[2]
WORKER, VISITOR = "192.0.2.1", "192.0.2.2"
INSIDE, OUTSIDE = f"aggrun-worker-{os.getpid()}", f"aggrun-visitor-{os.getpid()}"
AS_VISITOR = ["ip", "netns", "exec", OUTSIDE]
PATIENCE = 300  # seconds

PLANTED = {"group": "Elm-Street-13", "result": "4711.25", "spec": "unlisted-discount", "unreadable value": "DE89370400440532"}
SPEC = f"""
pipelines:
  totals:
    source: {{topics: orders, format: json, where: 'address != "{PLANTED["spec"]}"', lookup: {{rates: {{file: rates.csv, key: address}}}}}}
    window: {{size: 1s, grace: 1s}}
    idle: 1s
    group_by: address
    aggregates: {{total: sum(amount), charged: sum(amount * rates.rate)}}
    sink: totals
  strict:
    source: {{topics: orders, format: json, fields: amount}}
    window: 1s
    operations: sum
    on_error: fail
    sink: strict
"""
OPEN = {"/metrics": 200, "/livez": 200, "/readyz": 503, "/startedz": 200}
PRIVATE = ["/", "/?pipeline=totals", "/?pipeline=strict", "/results.csv?pipeline=totals", "/status.json", "/page/live.js", "/debug/pprof/", "/debug/pprof/heap?debug=1"]

failures: list[str] = []


def check(holds: object, what: str, got: object = "") -> None:
    print(f"ok   {what}" if holds else f"FAIL {what}: {str(got)[:300]!r}")
    if not holds:
        failures.append(what)


def wait_for(what: str, holds: Callable[[], object]) -> None:
    deadline = time.monotonic() + PATIENCE
    while not holds():
        if time.monotonic() > deadline:
            sys.exit(f"FAIL waited {PATIENCE} s for {what}")
        time.sleep(0.5)


def enter_network(cleanup: ExitStack) -> None:
    """The veth pair exists only inside the namespaces, so it ends with them, and the machine's own network is not touched."""
    for name in INSIDE, OUTSIDE:
        processes.run(["ip", "netns", "add", name])
        cleanup.callback(processes.run, ["ip", "netns", "delete", name])
    processes.run(["ip", "-n", INSIDE, "link", "add", "wire", "type", "veth", "peer", "name", "wire", "netns", OUTSIDE])
    for name, address in (INSIDE, WORKER), (OUTSIDE, VISITOR):
        processes.run(["ip", "-n", name, "address", "add", f"{address}/30", "dev", "wire"])
        for link in "wire", "lo":
            processes.run(["ip", "-n", name, "link", "set", link, "up"])
    with Path("/run/netns", INSIDE).open() as namespace:
        os.setns(namespace, os.CLONE_NEWNET)


def get(prefix: list[str], url: str, accept: str = "text/plain") -> tuple[int, str]:
    """Returns the status code, which is 0 if nobody answers, and the body."""
    curl = ["curl", "--silent", "--noproxy", "*", "--max-time", "60", "--header", f"Accept: {accept}", "--write-out", "\n%{http_code}", url]
    body, _, code = processes.run([*prefix, *curl], code=None).stdout.rpartition("\n")
    return int(code), body


def shown(prefix: list[str], address: str) -> set[str]:
    """Returns what any route reveals of PLANTED, as text or as HTML."""
    bodies = [get(prefix, f"http://{address}{route}", accept)[1] for route in [*OPEN, *PRIVATE] for accept in ("text/plain", "text/html")]
    return {kind for kind, text in PLANTED.items() if any(text in body for body in bodies)}


def start_broker(folder: Path, cleanup: ExitStack) -> None:
    broker = cleanup.enter_context(processes.Process([AGGRUN, "dev"], folder / "broker.log"))
    wait_for("the broker", lambda: "export AGGRUN_BROKERS" in broker.log.read_text())
    producer = Producer({"bootstrap.servers": "127.0.0.1:9092"})
    began = int(time.time()) - 60
    amounts: list[object] = [float(PLANTED["result"])] * 10 + [PLANTED["unreadable value"]]
    for second, amount in enumerate(amounts):
        record = {"address": PLANTED["group"], "amount": amount}
        producer.produce("orders", json.dumps(record), partition=0, timestamp=(began + second) * 1000)
    check(producer.flush(PATIENCE) == 0, "the records are written")


def start_worker(folder: Path, port: int, variables: dict[str, str]) -> processes.Process:
    """Returns a worker that shows all of PLANTED on loopback, which proves that there is something to hide."""
    flags = ["--brokers=127.0.0.1:9092", f"--group=g{port}", f"--listen=0.0.0.0:{port}", "--on-stop=continue", "--pprof", "--partition-metrics"]
    (folder / f"{port}.yaml").write_text(SPEC.replace("sink: ", f"sink: g{port}-"))
    worker = processes.Process([AGGRUN, "run", "-f", folder / f"{port}.yaml", *flags], folder / f"{port}.log", env=os.environ | variables)

    def shows_all() -> bool:
        worker.expect_running()
        return PLANTED["unreadable value"] in get([], f"http://localhost:{port}/readyz")[1] and shown([], f"localhost:{port}") == PLANTED.keys()

    wait_for("results and errors on loopback", shows_all)
    return worker


def check_routes(address: str) -> None:
    leaked = shown(AS_VISITOR, address)
    check(not leaked, "no route shows a result, a group, a spec or a value", sorted(leaked))
    for route, want in OPEN.items():
        code, body = get(AS_VISITOR, f"http://{address}{route}")
        check(code == want and not any(text in body for text in PLANTED.values()), f"{route} answers {want}, without a value", (code, body))
    for route in PRIVATE:
        code, body = get(AS_VISITOR, f"http://{address}{route}")
        check(code == 403 and "--public-status" in body, f"{route} is refused with the name of the flag", (code, body))
    status = processes.run([*AS_VISITOR, AGGRUN, "status", address], code=None, env={"PATH": os.environ["PATH"]})
    check(status.returncode == 1 and "--public-status" in status.stderr, "aggrun status explains the refusal", status.output)


def check_alerts(folder: Path, address: str, cleanup: ExitStack) -> None:
    config = {
        "global": {"scrape_interval": "5s", "evaluation_interval": "5s"},
        "rule_files": [str(ROOT / "deploy/prometheus/rules.yaml")],
        "scrape_configs": [{"job_name": "aggrun", "static_configs": [{"targets": [address]}]}],
    }
    (folder / "prometheus.yaml").write_text(json.dumps(config))
    flags = [f"--config.file={folder}/prometheus.yaml", f"--storage.tsdb.path={folder}/data", "--web.listen-address=127.0.0.1:9090"]
    cleanup.enter_context(processes.Process([*AS_VISITOR, "prometheus", *flags], folder / "prometheus.log"))

    def firing() -> dict[str, str]:
        code, body = get(AS_VISITOR, "http://127.0.0.1:9090/api/v1/alerts")
        alerts = json.loads(body)["data"]["alerts"] if code == 200 else []
        return {alert["labels"]["alertname"]: json.dumps(alert) for alert in alerts if alert["state"] == "firing"}

    wait_for("the alerts", lambda: {"AggrunPipelineStopped", "AggrunProblem"} <= firing().keys())
    alerts = firing()
    check(not any(text in str(alerts) for text in PLANTED.values()), "the alerts fire, and show nothing from the records", alerts)
    check(f"log of worker {address} for pipeline-stopped" in alerts["AggrunPipelineStopped"], "the alert points to the log", alerts)
    check("pipeline-stopped" in (folder / "9090.log").read_text(), "the log has what the alert says to search for")


def main() -> None:
    with ExitStack() as cleanup:
        folder = Path(cleanup.enter_context(tempfile.TemporaryDirectory()))
        (folder / "rates.csv").write_text("address,rate\nelsewhere,1\n")
        enter_network(cleanup)
        start_broker(folder, cleanup)
        cleanup.enter_context(start_worker(folder, 9090, {}))
        check_routes(f"{WORKER}:9090")
        if not failures:
            check_alerts(folder, f"{WORKER}:9090", cleanup)
        cleanup.enter_context(start_worker(folder, 9091, {"AGGRUN_PUBLIC_STATUS": "true"}))
        public = shown(AS_VISITOR, f"{WORKER}:9091")
        check(public == PLANTED.keys(), "AGGRUN_PUBLIC_STATUS shows everything", sorted(public))
    if failures:
        sys.exit(f"FAIL {len(failures)} expectations")


main()
