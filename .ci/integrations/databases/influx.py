"""Follows the guides that store results in InfluxDB."""

import json
import time

import avro_records
import harness
import servers
from guides import NAME, await_table, consuming, save, snippet
from harness import Object


def values(db: servers.InfluxDB, database: str, query: str) -> list[list[object]]:
    """Returns the rows of an answer without their times."""
    return [row[1:] for series in db.series(database, query) for row in series["values"]]


def check_query(guide: str, column: str, names: dict[str, str], want: list[list[object]]) -> None:
    """Runs the query of a guide that selects a column."""
    query = snippet(guide, "sql", column, names)
    with servers.influxdb() as db:
        config = snippet(guide, "toml", 'database = "statistics"', names | consuming(guide) | {"http://localhost:8086": db.url})
        with servers.telegraf(guide, config):
            await_table(f"{guide}: the query in InfluxDB", lambda: values(db, "statistics", query), want)


def check_telemetry() -> None:
    guide = "telemetry-statistics.md"
    names = {"telemetry": f"{NAME}-telemetry"}
    source = f"{NAME}-telemetry.mount"
    harness.create_topics([source, f"stats.{source}"], 1, harness.FOR_EVER)
    numbers = [{"name": name, "type": "double"} for name in ("stamp", "seq", "azimuth")]
    torque = {"name": "torque", "type": {"type": "array", "items": "double"}}
    schema: Object = {"type": "record", "name": "Mount", "fields": [*numbers, torque]}
    header = avro_records.register(source, schema)
    writer = harness.producer()
    for line in snippet(guide, "json", '"stamp"', {}).splitlines():
        writer.produce(source, header + avro_records.encode(schema, json.loads(line)))
    writer.flush()
    harness.run_to_end(save("telemetry.yaml", snippet(guide, "yaml", "missing:", names)), "--source-registry", harness.SOURCE_REGISTRY)
    check_query(guide, "mean_azimuth", names, [[100, 102, 104, 20], [105, 105, 105, 40]])


def check_energy() -> None:
    guide = "counters-and-gauges.md"
    names = {"energy": f"{NAME}-energy"}
    source = f"{NAME}-meters"
    harness.create_topics([source, f"{NAME}-energy-1d", f"{NAME}-energy-1mo"], 2, harness.FOR_EVER)
    writer = harness.producer()
    for line in snippet(guide, "json", '"meter"', {}).splitlines():
        writer.produce(source, line, json.loads(line)["meter"])
    writer.flush()
    harness.run_to_end(save("energy.yaml", snippet(guide, "yaml", "peak_kwh:", names | {"meters": source})))
    check_query(guide, "peak_kwh", names, [[46, 30, 16]])


def check_merging() -> None:
    source = f"{NAME}-refunds"
    sink = f"{NAME}-margins"
    updates = f"{sink}-updates"
    harness.create_topics([source, sink, updates], 1)
    places = {
        "  today:": f"  {sink}:",
        "receipts": source,
        "sink: revenue": f"sink: {{topic: {sink}, format: influx, name: margins, time: start}}\n    idle: off",
        "aggregates:": snippet("exporting-results.md", "yaml", "margin", {}).strip().replace("\n", "\n    "),
    }
    spec = save("margins.yaml", snippet("updates.md", "yaml", "updates:", places))
    writer = harness.producer()
    now = int(time.time() * 1000)
    for amount in 100, -100:
        writer.produce(source, json.dumps({"shop": "north", "amount": amount, "profit": amount / 4}), timestamp=now)
        writer.flush()
        harness.run_to_end(spec, close_open=amount < 0)
    query = "SELECT margin, margin_or_zero, window_status FROM margins"
    with servers.influxdb() as db:
        places = consuming("merging") | {'["telegraf", "telegraf-1m"]': json.dumps([sink, updates]), "http://localhost:8086": db.url}
        with servers.telegraf("merging", snippet("telemetry-statistics.md", "toml", "database_tag", places)):
            await_table("InfluxDB keeps a partial value unless it has a default", lambda: values(db, updates, query), [[0.25, 0, "final"]])
            await_table("the sink gives no partial value", lambda: values(db, sink, query), [[None, 0, None]])
