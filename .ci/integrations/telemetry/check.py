"""Checks line protocol and OTLP against the programs that write and read them. It has these parts:

telegraf  Telegraf writes metrics to Kafka, and the same ones to a file as JSON. aggrun's results must equal what Python
          computes from that file. Then Telegraf reads the same results as line protocol, with each of its two parsers.
otlp      The collector's marshalers (otel/) write OTLP. The results must equal what Python computes from the data points.
sdk       A program with OpenTelemetry's SDK (shop.py) is restarted. The increase of its counter and of its histogram must
          equal what it recorded, cumulative and delta.
observed  A program whose observable counter reports a lifetime total (observer.py) is restarted twice. The increase must
          equal the growth of that total.
"""

import base64
import itertools
import json
import math
import os
import random
import re
import subprocess
import sys
import time
from collections import defaultdict
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any

import harness
from harness import BROKERS, OPERATIONS, ROOT, WORK, Object, compare

NAME = harness.unique("telemetry")
WINDOW = 10 * 10**9
NOTES = ["plain", "a b, c=d", 'say "hi"', "two\nlines", "C:\\dir\\", "tab\tand é", ""]
AGENT = '[agent]\nround_interval = false\nprecision = "1ns"\ninterval = "200ms"\nflush_interval = "200ms"\nmetric_buffer_limit = 100000\nhostname = "the host"\nquiet = true\n'


def lines_of(path: Path) -> list[Object]:
    """The complete lines of a file that may still grow."""
    return [json.loads(line) for line in path.read_text().split("\n")[:-1]] if path.exists() else []


def key_of(*parts: Any) -> str:
    return json.dumps(parts, sort_keys=True)


def telegraf(config: str, output: Path, done: Callable[[list[Object]], bool]) -> list[Object]:
    """Runs Telegraf until it has written enough, and returns all metrics that it wrote."""
    path = output.with_suffix(".conf")
    path.write_text(f'{AGENT}{config}\n[[outputs.file]]\nfiles = ["{output}"]\ndata_format = "json"\njson_timestamp_units = "1ns"\n')
    log = output.with_suffix(".log")
    program = subprocess.check_output([ROOT / ".ci/harness/telegraf"], text=True).strip()
    with log.open("w") as to, subprocess.Popen([program, "--config", str(path)], stderr=to) as process:
        deadline = time.monotonic() + 90
        while process.poll() is None and time.monotonic() < deadline and not done(lines_of(output)):
            time.sleep(0.2)
        process.terminate()
    assert "E!" not in log.read_text() and done(lines_of(output)), log.read_text()
    return lines_of(output)


def aggrun(name: str, pipeline: Object) -> str:
    """Runs a pipeline whose results go to a topic with its name, and returns what it prints."""
    pipeline = {"window": {"size": "10s", "grace": "5m"}, "operations": list(OPERATIONS), "on_error": "fail", **pipeline}
    pipeline["sink"] = {"topic": f"{NAME}-{name}", "partitions": 1, "config": {"retention.ms": -1}, **pipeline.get("sink", {})}
    return harness.run_to_end(harness.write_spec(name, {f"{NAME}-{name}": pipeline}))


def results(name: str) -> list[Object]:
    return harness.results(f"{NAME}-{name}")


def computed(rows: Iterable[tuple[tuple, int, Object]]) -> dict[str, Object]:
    """The results of rows, each of which is a series, a time and its fields. Their keys are series and window."""
    windows = defaultdict(list)
    for series, at, fields in rows:
        windows[key_of(*series, at // WINDOW * WINDOW + WINDOW // 2)].append(fields)
    found: dict[str, Object] = {}
    for key, all_fields in windows.items():
        found[key] = {"count": len(all_fields), "window_size": 10}
        for name in {name for fields in all_fields for name in fields}:
            if values := [fields[name] for fields in all_fields if type(fields.get(name)) in (int, float)]:
                found[key] |= {f"{op}_{name}": of(values) for op, of in OPERATIONS.items()}
        if notes := [fields["note"] for fields in all_fields if "note" in fields]:
            found[key]["note"] = notes[-1]
    return found


def by_series(found: list[Object], *groups: str) -> dict[str, Object]:
    """Results in JSON, without the fields that have no values."""
    return {
        key_of(*(r[g] for g in groups), round(r["time"]) * 10**9):
        {name: v for name, v in harness.with_values(r).items() if name not in (*groups, "time")}
        for r in found
    }


def write_presses(path: Path) -> int:
    """Writes lines with every type of field, and with escapes."""
    draw, lines, start = random.Random(1), [], time.time_ns() - 100 * 10**9
    for i in range(3000):
        tags = draw.choice([r",site=north\ hall,line=1", r",line=2,site=a\,b\=c", ",site=Zürich", r",path=C:\data", ""])
        note = draw.choice(NOTES).replace("\\", "\\\\").replace('"', '\\"')
        fields = f'bar={draw.gauss(0, 1e3)!r},cycles={draw.randint(-9, 9)}i,bytes={draw.getrandbits(40)}u,on={draw.choice("tF")},note="{note}"'
        rare = f",tiny={draw.random() * 1e-9!r}" if i % 7 == 0 else ""
        measurement = draw.choice(["press", r"big\ press\,2"])
        lines.append(f"{measurement}{tags} {fields}{rare} {start + i * 33_333_333}\n")
    path.write_text("".join(lines))
    return len(lines)


def check_telegraf() -> None:
    presses = write_presses(WORK / "presses.txt")
    written = telegraf(f"""
[[inputs.file]]
files = ["{WORK / "presses.txt"}"]
data_format = "influx"
interval = "24h"
[[inputs.cpu]]
[[inputs.mem]]
[[outputs.kafka]]
brokers = ["{BROKERS}"]
topic = "{NAME}-lines"
version = "2.5.0"
influx_uint_support = true
""", WORK / "written.jsonl", lambda metrics: len(metrics) > presses + 40)
    pipeline = {"source": {"topics": f"{NAME}-lines", "format": "influx"}, "aggregates": {"note": "last(note)"}}
    aggrun("json", pipeline)
    got = by_series(results("json"), "measurement", "tags")
    want = computed(((m["name"], m["tags"]), m["timestamp"], m["fields"]) for m in written)
    compare(f"{len(written)} metrics of Telegraf's Kafka output", got, want)

    aggrun("influx", pipeline | {"sink": {"format": "influx"}})
    for parser in ("internal", "upstream"):
        read = telegraf(f"""
[[inputs.kafka_consumer]]
brokers = ["{BROKERS}"]
topics = ["{NAME}-influx"]
consumer_group = "{NAME}-{parser}"
kafka_version = "2.5.0"
{'influx_parser_type = "upstream"' if parser == "upstream" else ""}
""", WORK / f"{parser}.jsonl", lambda metrics: len(metrics) >= len(got))
        assert len(read) == len(got) and {m["name"] for m in read} == {f"{NAME}-influx"}
        lines = {key_of(m["tags"].pop("measurement"), m["tags"], m["timestamp"]): m["fields"] for m in read}
        compare(f"Telegraf's {parser} parser reads the results", lines, got, 0)


def check_otlp() -> None:
    written = subprocess.check_output([os.environ.get("GO", "go"), "run", "."], cwd=ROOT / ".ci/integrations/telemetry/otel")
    records, producer = [json.loads(line) for line in written.splitlines()], harness.producer()
    for i, r in enumerate(records):
        producer.produce(f"{NAME}-points", base64.b64decode(r["value"]), partition=i % 2)
    assert producer.flush(60) == 0
    points, others = [p for r in records for p in r["points"]], sum(r["others"] for r in records)
    source = {"topics": f"{NAME}-points", "format": "otlp"}

    said = aggrun("series", {"source": source})
    assert re.search(rf"\(rows\) +{len(points)} .* {others}\n", said), said  # aggregated and filtered
    want = computed(((p["name"], p["attributes"], p["resource"]), p["time"], {"value": p["value"]}) for p in points)
    compare(f"{len(points)} data points of the collector's marshalers", by_series(results("series"), "name", "attributes", "resource"), want)

    chosen = {"where": 'name == "requests" && attributes["state"] == "idle"', "derive": {"host": 'resource["host.name"]'}}
    aggrun("hosts", {"source": source | chosen, "group_by": "host"})
    idle = [p for p in points if p["name"] == "requests" and p["attributes"].get("state") == "idle"]
    want = computed(((p["resource"]["host.name"],), p["time"], {"value": p["value"]}) for p in idle)
    compare("some of them, pooled by host", by_series(results("hosts"), "host"), want)


SHOP = ".ci/integrations/telemetry/shop.py"
OBSERVER = ".ci/integrations/telemetry/observer.py"


def live(program: str, *arguments: object) -> Object:
    """Runs a program of this folder once, and writes its exports to Kafka."""
    life: Object = json.loads(subprocess.check_output([sys.executable, ROOT / program, *map(str, arguments)]))
    producer = harness.producer()
    for export in life["exports"]:
        producer.produce(f"{NAME}-exports", base64.b64decode(export), partition=0)
    assert producer.flush(60) == 0
    return life


def recorded(lives: list[Object]) -> dict[tuple, float]:
    """What the orders add up to, by name, route and bound."""
    total: dict[tuple, float] = defaultdict(float)
    for life in lives:
        for order in life["orders"]:
            for name, amount in ("items", order["items"]), ("latency_count", 1), ("latency_sum", order["seconds"]):
                total[name, order["route"], None] += amount
            for le in [*map(str, life["bounds"]), "+Inf"]:
                total["latency_bucket", order["route"], le] += order["seconds"] <= float(le)
    return total


def check_sdk() -> None:
    live(SHOP, "earlier", 1)  # the shop starts while the pipeline runs, provided that no where leaves this out
    # After the first restart, the counters are at once higher than before. After the second they are lower.
    want = recorded([live(SHOP, "shop", 9, 0, 7, 20, 4, 6), live(SHOP, "shop", 200, 3, 0, 8), live(SHOP, "shop", 5, 11)])
    source = {"topics": f"{NAME}-exports", "format": {"type": "otlp", "histograms": True}}
    groups = ["name", "temporality", "attributes.*", "resource.*"]
    aggrun("growth", {"source": source, "group_by": groups, "window": {"size": "1s", "grace": "5m"}, "operations": "increase"})
    for temporality in "cumulative", "delta":
        got: dict[tuple, float] = defaultdict(float)
        for r in results("growth"):
            if r["temporality"] == temporality and r["resource"]["service.name"] == "shop":
                got[r["name"], r["attributes"]["route"], r["attributes"].get("le")] += r["increase_value"] or 0
        wrong = {key: (got[key], total) for key, total in want.items() if not math.isclose(got[key], total, rel_tol=1e-9)}
        harness.expect(got.keys() == want.keys() and not wrong, f"{temporality}: increase, and what was recorded: {wrong or got}")
        print(f"ok  {temporality}: the increase of {len(want)} series is what the SDK recorded in three lives")


def check_observed() -> None:
    live(SHOP, "earlier", 1)  # the observer first starts while the pipeline runs, which is the harder case
    draw = random.Random(1)
    totals = list(itertools.accumulate((draw.randint(50, 150) for _ in range(25)), initial=50_000_000))
    for observed in totals[:8], totals[9:17], totals[18:]:  # each restart misses one interval
        live(OBSERVER, *observed)
    grown = totals[-1] - totals[0]

    def counted(name: str, expression: str, start_times: bool) -> tuple[float, bool]:
        """Returns the increase over all windows, and whether aggrun has advised ignoring start times."""
        source = {"topics": f"{NAME}-exports", "format": "otlp" if start_times else {"type": "otlp", "start_times": False}}
        said = aggrun(name, {"source": source, "window": {"size": "1s", "grace": "5m"}, "aggregates": {"n": expression}})
        total = sum(r["n"] or 0 for r in results(name) if r["name"] == "requests")
        print(f"    {name}: an increase of {total:.0f}, where the total grew by {grown}")
        return total, "start_times" in said

    # The very first point looks like that of a new job, so it counts in full by default. The restarts must add nothing.
    got = [counted("default", "increase(value)", True), counted("bounded", "increase(value, 10000)", True), counted("ignored", "increase(value)", False)]
    harness.expect(got == [(totals[0] + grown, True), (grown, False), (grown, False)], f"increases, and whether they were warned of: {got}")
    print("ok  two restarts of an observable counter add nothing, and its first start is warned of")


if __name__ == "__main__":
    parts = {"telegraf": check_telegraf, "otlp": check_otlp, "sdk": check_sdk, "observed": check_observed}
    with harness.cleaning_up(NAME):
        harness.create_topics([f"{NAME}-lines", f"{NAME}-points", f"{NAME}-exports"], 2, harness.FOR_EVER)
        for part in harness.options(parts).parts:
            parts[part]()
