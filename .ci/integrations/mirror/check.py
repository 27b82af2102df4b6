"""Kills one of two workers of a real MirrorMaker 2, while two pipelines read the topic that it copies.

One pipeline is examples/mirrored, and all its windows have to be whole. The other has `idle: 10s`. It
has to lose records and say so, and the command in its log has to repair its windows.

Usage: check.py DIR PORT. .ci/integrations/mirror/run starts the clusters, and then this.
"""

import json
import os
import re
import shlex
import subprocess
import sys
import threading
import time
import urllib.request
from collections import defaultdict
from collections.abc import Callable
from pathlib import Path
from typing import Any

import processes

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[2]
EXAMPLE = ROOT / "examples/mirrored"
DIR, PORT = Path(sys.argv[1]), int(sys.argv[2])
SITE, CENTER = f"127.0.0.1:{PORT}", f"127.0.0.1:{PORT + 2}"
WINDOW = 60  # seconds, as in the example
ENV = {**os.environ, "PATH": f"{Path(os.environ['AGGRUN']).parent}{os.pathsep}{os.environ['PATH']}"}

# What differs from the example: one broker, and a pause of about 90 s in place of 5 minutes. A transaction
# that the dead worker left open keeps its partition from being idle, so it has to time out well before that.
OVERRIDES = f"""
site.bootstrap.servers = {SITE}
center.bootstrap.servers = {CENTER}
center.scheduled.rebalance.max.delay.ms = 80000
center.producer.transaction.timeout.ms = 15000
plugin.discovery = service_load
site.plugin.discovery = service_load
center.plugin.discovery = service_load
""" + "".join(
    f"{topics}replication.factor = 1\n"
    for topics in ["", "checkpoints.topic.", "heartbeats.topic.", "offset-syncs.topic.", "offset.storage.", "status.storage.", "config.storage."]
) + "offset.storage.partitions = 1\nstatus.storage.partitions = 1\n"

Windows = dict[int, tuple[int, float, float]]  # count, min and max, by the start of the window

sent: dict[int, list[int]] = defaultdict(list)  # the values of each window
began = time.monotonic()


def say(text: str) -> None:
    print(f"{time.monotonic() - began:4.0f} s  {text}", flush=True)


def check(ok: object, text: str) -> None:
    if not ok:
        sys.exit(f"FAILED: {text}; the logs are in {DIR}")
    say(f"ok: {text}")


def until(what: str, done: Callable[[], Any], patience: float = 400) -> Any:
    """Returns the first true result of done."""
    end = time.monotonic() + patience
    while not (result := done()):
        if time.monotonic() > end:
            sys.exit(f"FAILED: waited {patience:.0f} s for {what}; the logs are in {DIR}")
        time.sleep(2)
    return result


def start(name: str, command: list[str]) -> processes.Process:
    (path := DIR / f"{name}.log").write_text("")
    return processes.Process(command, path, stdin=subprocess.PIPE, text=True, env=ENV, cwd=DIR)


def log(name: str) -> str:
    return (DIR / f"{name}.log").read_text()


def java(lib: Path, *args: str) -> list[str]:
    return ["java", "-Xmx384m", "-XX:+UseSerialGC", "-cp", f"{lib}/*", f"-Dlog4j2.configurationFile={HERE}/log4j2.properties", *args]


def tool(name: str, *args: str) -> list[str]:
    return java(ROOT / ".kafka/jars/kafka/lib", f"org.apache.kafka.tools.{name}", "--bootstrap-server", SITE, "--topic", "weather", *args)


def aggrun(*args: str) -> processes.Ran:
    return processes.run(["aggrun", *args], code=None, env=ENV, cwd=DIR)


def produce(producer: processes.Process) -> None:
    """Writes 20 records per second. Their event time is a field, so that their windows are known here."""
    assert producer.stdin
    n = 0
    while producer.poll() is None:
        n, ms = n + 1, time.time_ns() // 1_000_000
        sent[ms // 1000 // WINDOW * WINDOW].append(n)
        try:
            print(f"station-{n % 32}\t{json.dumps({'measured': ms, 'temp': n})}", file=producer.stdin, flush=True)
        except BrokenPipeError:
            return
        time.sleep(0.05)


def mirror_maker(n: int) -> processes.Process:
    """Starts a worker, and waits until it copies a partition of the topic."""
    settings = DIR / f"mm2-{n}.properties"
    settings.write_text((EXAMPLE / "mm2.properties").read_text() + OVERRIDES + f"listeners = http://127.0.0.1:{PORT + 3 + n}\n")
    worker = start(f"mm2-{n}", java(DIR / "lib", "org.apache.kafka.connect.mirror.MirrorMaker", str(settings)))
    until(f"worker {n} of MirrorMaker", lambda: re.search(r"replicating .*weather-\d", log(f"mm2-{n}")))
    say(f"worker {n} of MirrorMaker copies")
    return worker


def write_spec(name: str, topic: str, window: str = "1m") -> None:
    """Writes the example without idle and late, under another name. More settings can follow the window."""
    text = re.sub(r"(?m)^ *(idle|late):.*\n", "", (EXAMPLE / "pipeline.yaml").read_text())
    text = text.replace("  weather:", f"  {name}:\n    sink: {name}-results").replace("site.weather", topic)
    (DIR / f"{name}.yaml").write_text(text.replace("window: 1m", f"window: {window}"))


def written(sink: str) -> Windows:
    """Returns the last result of each window, as a consumer that upserts has them."""
    results = map(json.loads, aggrun("tail", sink, "--last", "1000", "--format", "json", "--brokers", CENTER).stdout.splitlines())
    return {int(r["time"]) - WINDOW // 2: (r["count"], r["min_temp"], r["max_temp"]) for r in results}


def wrong(sink: str, through: int) -> list[str]:
    """Describes the windows up to the one that starts at through which differ from what was sent."""
    got = until(f"the last window in {sink}", lambda: through in (w := written(sink)) and w)
    return [
        f"{got.get(at, (0,))[0]} of {len(values)} records"
        for at, values in sorted(sent.items())
        if at <= through and got.get(at) != (len(values), values[0], values[-1])
    ]


def advice() -> dict[str, Any]:
    lines = [json.loads(line) for line in log("hasty").split("\n")[:-1] if line.startswith("{")]
    return next((line for line in reversed(lines) if line.get("code") == "late-after-idle" and "advice" in line), {})


def served(path: str) -> str:
    found = re.search(r"http://127\.0\.0\.1:\d+", log("hasty"))
    assert found
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(found[0] + path, timeout=120) as answer:
        return str(answer.read().decode())


def check_plan() -> None:
    for spec, brokers, warns in [("defaults.yaml", CENTER, True), (str(EXAMPLE / "pipeline.yaml"), CENTER, False), ("origin.yaml", SITE, False)]:
        out = aggrun("plan", "-f", spec, "--brokers", brokers).stdout
        where = "the copy" if brokers == CENTER else "the original"
        check("weather" in out and ("source-mirrored" in out) == warns, f"plan {'warns' if warns else 'does not warn'} of {Path(spec).name} on {where}")


def trial() -> None:
    processes.run(tool("TopicCommand", "--create", "--partitions", "4"))
    producer = start("producer", tool("ConsoleProducer", "--reader-property", "parse.key=true", "--timeout", "50"))
    threading.Thread(target=produce, args=(producer,), daemon=True).start()
    mirror_maker(1)
    follower = mirror_maker(2)  # the tasks of a dead leader would move at once

    write_spec("defaults", "site.weather")
    write_spec("origin", "weather")
    write_spec("hasty", "site.weather", "{size: 1m, grace: 1s}\n    idle: 10s")  # The defaults would outlast the check's shortened pause.
    check_plan()
    flags = ["--brokers", CENTER, "--listen", "127.0.0.1:0", "--log-format", "json"]
    start("example", ["aggrun", "run", "-f", str(EXAMPLE / "pipeline.yaml"), *flags])
    start("hasty", ["aggrun", "run", "-f", "hasty.yaml", *flags])
    until("both pipelines", lambda: all("partitions assigned" in log(name) for name in ["example", "hasty"]))
    time.sleep(10)

    follower.kill()
    say("worker 2 of MirrorMaker is killed")
    line = until("the advice", advice)
    through = int(time.time()) // WINDOW * WINDOW
    say(f"the log says: {line['msg']}\n        advice: {line['advice']}\n        repair: {line['repair']}")
    check(re.search(r"(write|remove) `idle", line["advice"]) and "grace" not in line["advice"], "the advice is idle, and not grace")
    until("the page", lambda: "aggrun backfill" in served("/"), 30)
    check(re.search(r"(?m)^aggrun_records_late_idle_total\S* [1-9]", served("/metrics")), "the page and the metric say so too")

    short = wrong("site.weather-aggregated", through)
    check(not short, f"with the example's settings, all {sum(at <= through for at in sent)} windows are whole {short or ''}")
    short = wrong("hasty-results", through)
    check(short, f"with a short idle, windows have {', '.join(short)}")
    repair = aggrun(*shlex.split(advice()["repair"])[1:])
    check(repair.returncode == 0, f"the command of the log runs: {repair.output.strip().splitlines()[-1]}")
    short = wrong("hasty-results", through)
    check(not short, f"after it, all windows are whole {short or ''}")


trial()
