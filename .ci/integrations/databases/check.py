"""Runs the snippets of the guides against real servers. Only addresses, names of topics and durations are replaced.
ClickHouse is the exception: it is embedded, and follow_recipe says what that changes.

downsampling  Telegraf writes this host's metrics, aggrun downsamples them, and Telegraf writes both into InfluxDB. The same
              queries must give the same answers. Then tail, a backfill and --resume-from-sink have to know the results.
upserts       A window has a partial, a final and a revised result. PostgreSQL, through the export, and ClickHouse must have one
              row with each in turn, and a stale partial result must replace neither the final nor the revised one. The same
              holds if ClickHouse gets all versions at once. If it reads the sink, it must have the final results.
sizes         Days and months share a table in PostgreSQL and ClickHouse. December must replace neither 1 nor 16 December.
warnings      ClickHouse has the warnings of each result until a backfill clears them, and a tombstone does not stop it.
telemetry     The sample of the telemetry guide goes from Avro to the guide's query in InfluxDB.
energy        The sample of the energy guide goes to the guide's query in InfluxDB.
merging       InfluxDB keeps a partial value that the final result lacks, and the remedies in the guide prevent that.
alert         Telegraf serves the results of examples/silent-sensor, and promtool finds that the rule fires for one sensor.
routes        The access log of the guide to service levels goes through Telegraf, and its rule fires for the failing route.
"""

import json
import math
import os
import re
import time
from collections.abc import Callable
from contextlib import ExitStack
from datetime import UTC, datetime
from pathlib import Path

import harness
import influx
import processes
import servers
import servicelevels
from confluent_kafka import TopicPartition
from guides import NAME, await_table, consuming, expect_alert, save, snippet
from harness import BROKERS, ROOT, Object, expect, until


def write_host_metrics(topic: str) -> None:
    harness.create_topics([topic], 1)
    with servers.telegraf("host", f"""
        [agent]
        interval = "200ms"
        flush_interval = "200ms"
        precision = "1ms"
        [[inputs.cpu]]
        totalcpu = false
        [[inputs.mem]]
        [[outputs.kafka]]
        brokers = ["{BROKERS}"]
        topic = "{topic}"
        version = "2.5.0"
        """):
        reader = harness.consumer()
        reader.assign([TopicPartition(topic, 0, 0)])
        for _ in range(30):
            until("metrics of Telegraf", lambda: (m := reader.poll(1)) is not None and (m.value() or b"").startswith(b"mem,"), every=0)
        reader.close()


def numbers(series: list[Object]) -> dict[str, float]:
    """Returns the numbers of an answer by measurement, tags, time and column, without those that describe a window."""
    return {
        f"{s['name']} {s.get('tags')} {row[0]} {column}": value
        for s in series for row in s["values"] for column, value in zip(s["columns"][1:], row[1:], strict=True)
        if value is not None and column not in ("mean_count", "mean_window_size")
    }


def check_same_answers(db: servers.InfluxDB, raw: str, sink: str, query: str) -> None:
    want, got = numbers(db.series(raw, query)), numbers(db.series(sink, query))
    expect(len(want) > 2 and got.keys() == want.keys(), f"{query}: {sorted(got.keys() ^ want.keys())[:5]} of {len(want)}")
    for key, value in want.items():
        expect(math.isclose(got[key], value, rel_tol=1e-12, abs_tol=1e-12), f"{key} is {got[key]}, want {value}")
    print(f"ok  {len(want)} equal numbers in both databases: {query.strip()}")


def check_readers(spec: Path, sink: str) -> None:
    written = len(harness.messages(sink))
    tail = processes.run([harness.AGGRUN, "tail", sink, "--since", "1h", "--format", "json", "--brokers", BROKERS])
    shown = [json.loads(line) for line in tail.stdout.splitlines()]
    expect(len(shown) == written and any(r["measurement"] == "cpu" and "usage_idle" in r and list(r["tags"]) == ["host"] for r in shown), shown[:3])
    harness.aggrun("backfill", spec, "--from", "earliest", "--to", "latest", "--only-missing")
    harness.run_to_end(spec, "--group", f"{NAME}-anew", "--resume-from-sink")
    expect(len(harness.messages(sink)) == written, "a backfill or --resume-from-sink has written results again")
    print(f"ok  tail shows the {written} results, and neither a backfill nor --resume-from-sink writes one again")


def check_downsampling() -> None:
    guide, raw, sink = "telemetry-statistics.md", f"{NAME}-telegraf", f"{NAME}-telegraf-1m"
    write_host_metrics(raw)
    spec = save("hosts.yaml", snippet(guide, "yaml", "hosts:", {"hosts:": f"{NAME}-hosts:", "telegraf": raw, "window: 1m": "window: 2s"}))
    harness.run_to_end(spec)
    with servers.influxdb() as db:
        config = snippet(guide, "toml", "database_tag", consuming("influxdb") | {'"telegraf': f'"{raw}', "http://localhost:8086": db.url})

        def points(database: str) -> int:
            return sum(s["values"][0][1] for s in db.series(database, "SELECT count(usage_idle) FROM cpu") + db.series(database, "SELECT count(used) FROM mem"))

        lines = {topic: len(harness.messages(topic)) for topic in (raw, sink)}
        with servers.telegraf("to-influxdb", config):
            until("all points in InfluxDB", lambda: all(points(topic) == n for topic, n in lines.items()), every=0.5)
        query = snippet(guide, "sql", "usage_idle", {"time(1m)": "time(2s)"})
        check_same_answers(db, raw, sink, query)
        check_same_answers(db, raw, sink, query.replace("usage_idle", "*").replace("FROM cpu", "FROM cpu, mem"))
        tags = [db.series(topic, "SHOW TAG KEYS FROM cpu")[0]["values"] for topic in (raw, sink)]
        expect(tags == [[["cpu"], ["host"]], [["host"]]], tags)
        print(f"ok  {lines[raw]} points became {lines[sink]}, without the tag cpu")
    check_readers(spec, sink)


EXPORTING = "exporting-results.md"
WINDOW = 20  # s
Row = tuple[int, int, str, int, float | None, str]  # start, window_size, shop, count, revenue, window_status
Table = Callable[[], list[Row]]


def rows_of(texts: list[list[str]]) -> list[Row]:
    return sorted(
        (int(start), int(end) - int(start), shop, int(count), None if revenue in ("", "\\N") else float(revenue), status)
        for start, end, shop, count, revenue, status in texts
    )


def revenue_spec(sink: str, places: dict[str, str]) -> Path:
    """Saves the spec of today's total with the sink that the recipe for ClickHouse asks for, and with an export to PostgreSQL."""
    [setting] = re.findall(r"`(sink: \{topic: revenue.*?)`", (ROOT / "docs/guides" / EXPORTING).read_text())
    names = {
        "pipelines:": "databases:\n  shop: {postgres: {env: DATABASE_URL}}\npipelines:",
        "  today:": f"  {sink}:",
        "sink: revenue": setting.replace("revenue", sink) + "\n    export: revenue",
    }
    return save(f"{sink}.yaml", snippet("updates.md", "yaml", "today:", names | places))


def exported(postgresql: servers.PostgreSQL) -> Table:
    """Points the workers that start from now on at a server, and returns what reads their table."""
    os.environ["DATABASE_URL"] = f"postgres://aggrun@{postgresql.address}/postgres"
    query = "SELECT extract(epoch FROM window_start)::bigint, extract(epoch FROM window_end)::bigint, shop, count, revenue, window_status FROM revenue"

    def table() -> list[Row]:
        exists = postgresql.rows("postgres", "SELECT to_regclass('revenue') IS NOT NULL") == [["t"]]
        return rows_of(postgresql.rows("postgres", query)) if exists else []

    return table


def follow_recipe(clickhouse: servers.ClickHouse, database: str, *topics: str) -> Callable[[], list[list[str]]]:
    """Creates the recipe's tables in a new database, and returns what loads the new results and runs the recipe's query.

    Only a ClickHouse server polls Kafka in the background. Here, the query of the materialized view runs on demand instead,
    which ClickHouse allows once the view is gone.
    """
    clickhouse.rows("default", f"CREATE DATABASE {database}")
    group = f"'{NAME}-clickhouse-{database}', kafka_commit_on_select = 1"
    places = {"localhost:9092": BROKERS, "revenue-updates": ",".join(topics), "'clickhouse'": group}
    recipe = snippet(EXPORTING, "sql", "ENGINE = Kafka", places)
    clickhouse.rows(database, recipe)

    [(view, target, select)] = re.findall(r"CREATE MATERIALIZED VIEW (\w+) TO (\w+) AS\s(.*);", recipe, re.DOTALL)
    columns = ", ".join(column[0] for column in clickhouse.rows(database, f"DESCRIBE {view}"))  # A view fills its table by name.
    clickhouse.rows(database, f"DROP VIEW {view}; SET stream_like_engine_allow_direct_select = 1")
    query = snippet(EXPORTING, "sql", "FINAL", {"starts, ends": "toUInt32(starts), toUInt32(ends)"})
    return lambda: clickhouse.rows(database, f"INSERT INTO {target} ({columns}) {select}; {query}")


def loaded(clickhouse: servers.ClickHouse, database: str, *topics: str) -> Table:
    """Has ClickHouse read topics into a new database, and returns what reads its table without the warnings."""
    read = follow_recipe(clickhouse, database, *topics)
    return lambda: rows_of([row[:-1] for row in read()])


def await_rows(what: str, tables: dict[str, Table], want: list[Row]) -> None:
    for server, table in tables.items():
        await_table(f"{server}: {what}", table, want)


def check_upserts() -> None:
    receipts, sink = f"{NAME}-receipts", f"{NAME}-revenue"
    updates = f"{sink}-updates"
    harness.create_topics([receipts], 1)
    harness.create_topics([sink, updates], 2)
    spec = revenue_spec(sink, {"receipts": receipts, "every: 1m": "every: 1s", "window: 1d": f"window: {{size: {WINDOW}s, grace: 1s}}\n    idle: off"})
    writer = harness.producer()

    def sell(at: float, *all_receipts: Object) -> None:
        for receipt in all_receipts:
            writer.produce(receipts, json.dumps(receipt), timestamp=int(at * 1000))
        writer.flush()

    def repeat_first_partial() -> None:
        """Writes the first version of north again. A worker's would be aborted, but this one has to reach both databases."""
        first = next(m for m in harness.messages(updates) if m.key() == b'["north"]')
        expect(json.loads(first.value() or b"")["window_status"] == "partial", first.value())
        writer.produce(updates, first.value(), first.key(), first.partition() or 0, headers=first.headers(), timestamp=first.timestamp()[1])
        writer.flush()

    with ExitStack() as stack:
        postgresql = stack.enter_context(servers.postgresql())
        clickhouse = stack.enter_context(servers.clickhouse())
        live = {"PostgreSQL": exported(postgresql), "ClickHouse": loaded(clickhouse, "live", updates)}
        stack.enter_context(servers.running("worker", harness.command("run", spec)))
        start = int(time.time()) // WINDOW * WINDOW  # with idle: off, only a later record closes it
        others: list[tuple[str, int, float | None]] = [("", 1, 1.0), ("O'Hara, Zürich", 1, None)]  # no shop, and no amount

        def rows(count: int, revenue: float, status: str, of_others: str) -> list[Row]:
            return sorted([(start, WINDOW, "north", count, revenue, status), *((start, WINDOW, *other, of_others) for other in others)])

        sell(start, {"shop": "north", "amount": 10}, {"amount": 1}, {"shop": "O'Hara, Zürich"})
        await_rows("a partial result", live, rows(1, 10, "partial", "partial"))
        sell(start + 1, {"shop": "north", "amount": 20})
        await_rows("the next one replaces it", live, rows(2, 30, "partial", "partial"))
        until("the end of the window", lambda: time.time() > start + WINDOW + 2)
        sell(start + WINDOW + 2, {"shop": "north", "amount": 7})
        following: list[Row] = [(start + WINDOW, WINDOW, "north", 1, 7, "partial")]
        await_rows("the final result replaces that", live, rows(2, 30, "final", "final") + following)
        # The next window's new version follows the stale result in its partition, so it shows that both were read.
        repeat_first_partial()
        sell(start + WINDOW + 3, {"shop": "north", "amount": 1})
        following = [(start + WINDOW, WINDOW, "north", 2, 8, "partial")]
        await_rows("a stale partial result does not replace the final one", live, rows(2, 30, "final", "final") + following)
        sell(start + 2, {"shop": "north", "amount": 5.5})
        await_rows("the revised result replaces the final one", live, rows(3, 35.5, "revised", "final") + following)
        repeat_first_partial()
        sell(start + WINDOW + 4, {"shop": "north", "amount": 1})
        revised = [*rows(3, 35.5, "revised", "final"), (start + WINDOW, WINDOW, "north", 3, 9, "partial")]
        await_rows("a stale partial result does not replace the revised one", live, revised)
        await_table("ClickHouse: all versions at once end as the revised one", loaded(clickhouse, "later", updates), revised)
        await_table("ClickHouse: the sink gives the final results", loaded(clickhouse, "sink", sink), rows(2, 30, "", ""))


def check_sizes() -> None:
    """December has the same start as 1 December, and the same middle as 16 December."""
    receipts, sink = f"{NAME}-december", f"{NAME}-sizes"
    updates = [f"{sink}-updates", f"{sink}-1mo-updates"]
    harness.create_topics([receipts, sink, f"{sink}-1mo", *updates], 1, harness.FOR_EVER)
    day = 86400
    first = int(datetime(2025, 12, 1, tzinfo=UTC).timestamp())
    sixteenth = first + 15 * day
    writer = harness.producer()
    for at, amount in (first, 1), (sixteenth, 16):
        writer.produce(receipts, json.dumps({"shop": "north", "amount": amount}), timestamp=at * 1000)
    writer.flush()
    spec = revenue_spec(sink, {"receipts": receipts, "    export:": "    rollups: [1mo]\n    export:"})
    want: list[Row] = [(first, day, "north", 1, 1, "final"), (first, 31 * day, "north", 2, 17, "final"), (sixteenth, day, "north", 1, 16, "final")]
    with servers.postgresql() as postgresql, servers.clickhouse() as clickhouse:
        tables = {"PostgreSQL": exported(postgresql), "ClickHouse": loaded(clickhouse, "sizes", *updates)}
        harness.run_to_end(spec)
        await_rows("1 and 16 December stay beside December", tables, want)


def check_warnings() -> None:
    receipts, sink = f"{NAME}-faulty", f"{NAME}-warned"
    updates = f"{sink}-updates"
    harness.create_topics([receipts, sink, updates], 1, harness.FOR_EVER)
    noon = int(datetime(2025, 12, 1, 12, tzinfo=UTC).timestamp())
    writer = harness.producer()
    for shop, amount in ("north", 10), ("north", "N/A"), ("south", -2), ("test", 1):
        writer.produce(receipts, json.dumps({"shop": shop, "amount": amount}), timestamp=noon * 1000)
    writer.flush()

    def spec(settings: str) -> Path:
        return revenue_spec(sink, {"receipts": f"{receipts}, {settings}", "    export: revenue\n": ""})

    def backfill(settings: str) -> None:
        harness.aggrun("backfill", spec(settings), "--from", "2025-12-01", "--to", "2025-12-02", "--overwrite", "--withdraw")

    with servers.clickhouse() as clickhouse:
        [[version]] = clickhouse.rows("default", "SELECT version()")
        release = ".".join(version.split(".")[:2])
        expect(f"ClickHouse {release}" in (ROOT / "docs/guides" / EXPORTING).read_text(), f"the guide does not name ClickHouse {release}")
        read = follow_recipe(clickhouse, "warned", updates)

        def table() -> list[tuple[str, str]]:
            return sorted((shop, warnings) for _, _, shop, _, _, _, warnings in read())

        harness.run_to_end(spec("expect: amount > 0"))
        want = [("north", "bad-records"), ("south", "bad-records,unexpected-values"), ("test", "bad-records")]
        await_table("ClickHouse: each row has the warnings of its result", table, want)

        repaired = f"dismiss: [{receipts}/0/1], where: shop != 'test'"
        backfill(f"{repaired}, expect: amount > 0")
        expect(any(m.value() is None for m in harness.messages(updates)), "no result was withdrawn")
        want = [("north", ""), ("south", "unexpected-values"), ("test", "bad-records")]
        await_table("ClickHouse: a backfill clears a warning, and a withdrawn row stays", table, want)

        backfill(repaired)
        want = [("north", ""), ("south", ""), ("test", "bad-records")]
        await_table("ClickHouse: the results after a tombstone arrive", table, want)


def write_silent_sensor(guide: str) -> str:
    """Runs the example with the sink of the guide, and returns that topic."""
    example, source, sink = ROOT / "examples/silent-sensor", f"{NAME}-temperatures", f"{NAME}-sensors-1m"
    harness.create_topics([source, sink], 1, harness.FOR_EVER)
    writer = harness.producer()
    for record in map(json.loads, (example / "input.jsonl").read_text().splitlines()):
        writer.produce(source, json.dumps(record["value"]), timestamp=record["timestamp"])
    writer.flush()
    [setting] = re.findall(r"`(sink: \{topic: sensors-1m.*?)`", (ROOT / "docs/guides" / guide).read_text())
    text = (example / "pipeline.yaml").read_text().replace("sink: sensors-1m", setting.replace("sensors-1m", sink))
    harness.run_to_end(save("sensors.yaml", text.replace("  sensors:", f"  {NAME}-sensors:").replace("temperatures", source)))
    return sink


def check_alert() -> None:
    guide, port = "counters-and-gauges.md", servers.free_port()
    servers.need("promtool:prometheus")
    sink = write_silent_sensor(guide)
    config = snippet("telemetry-statistics.md", "toml", "database_tag", consuming("alert") | {'"telegraf", "telegraf-1m"': f'"{sink}"', 'topic_tag = "topic"': ""})
    config = config[:config.index("[[outputs")] + snippet(EXPORTING, "toml", "prometheus_client", {":9273": f"127.0.0.1:{port}"})
    with servers.telegraf("to-prometheus", config) as process:
        servers.await_port("to-prometheus", process, port)
        until("the last results", lambda: 'sensors_silent{sensor="cellar"} 1' in servers.ask(f"http://127.0.0.1:{port}/metrics"))
        served = re.findall(r"^(sensors_\S+) (\S+)$", servers.ask(f"http://127.0.0.1:{port}/metrics"), re.MULTILINE)
    expect_alert(guide, "SensorSilent", served, "3m", {"exp_labels": {"sensor": "cellar"}})
    print(f"ok  of {len(served)} series that Telegraf serves, the rule fires for the silent sensor alone")


PARTS = {
    "downsampling": check_downsampling,
    "upserts": check_upserts,
    "sizes": check_sizes,
    "warnings": check_warnings,
    "telemetry": influx.check_telemetry,
    "energy": influx.check_energy,
    "merging": influx.check_merging,
    "alert": check_alert,
    "routes": servicelevels.check,
}

if __name__ == "__main__":
    with harness.cleaning_up(NAME):
        for part in harness.options(PARTS).parts:
            PARTS[part]()
