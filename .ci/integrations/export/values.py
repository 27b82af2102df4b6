"""Unusual groups, names, windows and formats. Each case gives the right rows or a clear message."""

import json
import random
import string
import zlib

import avro_records
import harness
import table
from confluent_kafka.admin import NewPartitions
from harness import Object, expect
from job import PRODUCER, Job, day, produce

INJECTION = 'x"; DROP TABLE t; --'


def daily(job: Job, values: Object, n: int = 0) -> Object:
    return table.row(job.sink, day(n), day(n + 1), values)


def send_day(job: Job, events: list[Object], n: int = 0) -> None:
    job.send({"at": day(n) + 60} | event for event in events)


def expect_types(job: Job, want: dict[str, str]) -> None:
    got = job.database.types("usage")
    expect(want.items() <= got.items(), f"the columns are {got}, want {want}")


def groups(job: Job) -> str:
    """All these groups have a row of their own. The long one is random, so that PostgreSQL cannot compress it."""
    long = "".join(random.Random(1).choices(string.ascii_letters, k=16 * 1024 - 16))
    texts = ["", "null", "NULL", "1", "true", long, long[:-1] + "!", INJECTION, "'); DROP TABLE t; --", '\\N\t{a,"b"}\n\\', "Zoë 東京 🚀", "a", "A", "a "]
    others = {None: None, 1: "1", 1.5: "1.5", 2**53: str(2**53), 2**53 + 1: str(2**53 + 1), 2**63 - 1: str(2**63 - 1), -(2**63): str(-(2**63))}
    zero_bytes = {"a\0b": "a\ufffdb", "a\ufffdb": "a\ufffdb"}
    stored = [*zip(texts, texts), *others.items(), (True, "true"), *zero_bytes.items()]
    job.database.sql("SET ROLE app; CREATE TABLE t ()")
    send_day(job, [{"customer": sent, "v": n} for n, (sent, _) in enumerate(stored)])
    send_day(job, [{"v": 1000}])  # A missing field is in the same group as null.
    send_day(job, [{"customer": "later", "v": 0}], n=1)
    output = job.run()

    def rows(rate: int) -> list[Object]:
        totals = [(text, n + 1000 if text is None else n) for n, (_, text) in enumerate(stored)]
        return [daily(job, {"customer": text, "total": total * rate}) | {"window_status": table.CLOSED} for text, total in totals]

    job.expect_rows(rows(1))
    expect("zero byte" in output, f"the log does not say that a zero byte was replaced: {output}")
    expect(job.database.has("t"), "a value has dropped a table")
    stamp = "timestamp with time zone"
    expect_types(job, {"window_start": stamp, "window_end": stamp, "customer": "text", "count": "bigint", "total": "double precision"})
    expect_types(job, {"window_status": "text", "aggrun_warnings": "text[]", "aggrun_sink": "text", "aggrun_id": "uuid"})
    key = job.database.sql("SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE conrelid = 'usage'::regclass AND contype = 'p'")
    expect(key == "PRIMARY KEY (window_end, aggrun_id)", key)

    job.pipeline["aggregates"] = {"total": "sum(v) * 2"}
    job.run()
    job.backfill()
    job.run()
    job.expect_rows(rows(2))
    return f"{len(stored)} odd groups have one row each, also after a backfill"


def fields(job: Job) -> str:
    """Fields appear over time, and their names come from the records."""
    del job.pipeline["aggregates"]
    job.pipeline |= {"operations": ["sum"], "group_by": ["select", INJECTION + "g"]}
    job.database.sql("SET ROLE app; CREATE TABLE t ()")
    group: Object = {"select": "a", INJECTION + "g": "b"}
    send_day(job, [group | {"v": 1}])
    send_day(job, [group | {"v": 2}], n=1)
    job.run()
    send_day(job, [group | {"v": 3.5, "V": 4, INJECTION: 5, "tiny": 5e-324, "huge": 1.7976931348623157e308}], n=2)
    send_day(job, [group | {"V": 0.1}], n=3)
    job.run("--close-open")
    columns: Object = {"select": "a", "x___DROP_TABLE_t____g": "b"}
    third: Object = {"sum_v": 3.5, "sum_V": 4, "sum_x___DROP_TABLE_t____": 5, "sum_tiny": 5e-324, "sum_huge": 1.7976931348623157e308}
    want = [daily(job, columns | values, n) for n, values in enumerate([{"sum_v": 1}, {"sum_v": 2}, third, {"sum_V": 0.1}])]
    got = [r | {"sum_huge": r["sum_huge"] and float(r["sum_huge"])} for r in job.database.rows("usage")]  # jsonb writes all 309 digits.
    table.expect_equal("the table", got, want)
    expect_types(job, {"sum_v": "double precision", "sum_V": "double precision"})
    expect(job.database.has("t"), "a name has dropped a table")
    return "new fields get columns, and names keep their case"


def long_fields(job: Job) -> str:
    """PostgreSQL would silently cut both names to the same 63 bytes, so the log has to say which column each one gets."""
    del job.pipeline["aggregates"]
    job.pipeline["operations"] = ["sum"]
    sent = {"n" * 59 + "a": 1, "n" * 59 + "b": 2}
    send_day(job, [{"customer": "a"} | sent])
    send_day(job, [{"customer": "a"} | sent], n=1)
    lines = job.run().splitlines()
    columns: Object = {"customer": "a"}
    for name, v in sent.items():
        named = [column for column in job.database.types("usage") for line in lines if f"sum_{name} " in line and "63" in line and column in line]
        columns[max(named, key=len, default=f"a column for {name}")] = v
    expect(len(columns) == 3, f"the log does not name two columns: {lines}")
    job.run("--close-open")
    job.expect_rows([daily(job, columns, n) for n in range(2)])
    return "fields that are equal in their first 63 bytes get a column each, and a message"


def reserved_field(job: Job, name: str) -> str:
    """A producer sends a field whose result is named like one of the export's own columns, or like a system column."""
    del job.pipeline["aggregates"]
    job.pipeline["operations"] = ["sum"]
    job.pipeline["sink"]["fields"] = "{field}"
    send_day(job, [{"customer": "a", "v": 1, name: 1234}])
    ran = job.attempt(job.command("run", "--until-end", "--close-open"))
    if ran.returncode != 0:
        expect(name in ran.stderr and "ename" in ran.stderr, f"the message does not say which field to rename: {ran.stderr[-1000:]}")
        job.expect_rows([])
        return f"a field named {name} is refused"
    job.expect_rows([daily(job, {"customer": "a", "v": 1})])
    [stored] = job.database.rows("usage")
    expect(1234 in stored.values(), f"{name} is missing from {stored}")
    return f"a field named {name} gets another column"


def bad_names(job: Job) -> str:
    stem = "n" * 63
    cases: list[tuple[Object, list[str]]] = [
        ({"aggregates": {stem + "a": "sum(v)", stem + "b": "max(v)"}}, [stem, "63"]),
        ({"export": stem + "a"}, ["63"]),
        ({"aggregates": {"aggrun_id": "sum(v)"}}, ["aggrun_id"]),
        ({"group_by": "aggrun_sink"}, ["aggrun_sink"]),
        ({"aggregates": {"window_status": "sum(v)"}}, ["window_status"]),
        ({"aggregates": {"xmin": "min(v)"}}, ["xmin"]),  # Every table has a system column of this name.
        ({"sink": {"topic": job.sink, "format": "influx"}}, ["export"]),
    ]
    for settings, words in cases:
        before = job.pipeline
        job.pipeline = before | settings
        ran = job.attempt(job.command("vet"))
        output = ran.stdout + ran.stderr
        expect(ran.returncode != 0 and all(word in output for word in words), f"vet should refuse {settings}, and mention {words}: {output}")
        job.pipeline = before
    return "vet refuses long names, names that clash and line protocol"


def wide(job: Job, count: int) -> str:
    """A row of 1,200 doubles does not fit a page, and a table cannot have 1,800 columns."""
    del job.pipeline["aggregates"]
    job.pipeline["operations"] = ["sum", "min", "max"]
    send_day(job, [{"customer": "a"} | {f"f{n}": n + 0.5 for n in range(count // 3)}])
    send_day(job, [{"customer": "a"}], n=1)
    job.start()
    job.await_problem("export-blocked", "usage", "too many fields")
    return f"a row of {count} values is refused"


def tags(job: Job) -> str:
    job.pipeline |= {"group_by": ["tags.*"], "aggregates": {"total": "sum(v)", "state": "last(state)"}}
    sent: list[Object] = [{"host": "a", "dc": "x"}, {"host": "a"}, {"host": 1}, {"host": "1"}, {INJECTION: "'\\"}, {"id": 2**53 + 1}, {"id": 2**53}, {"z\0": "a\0b"}, {"z": "\\u0000"}]
    states = [7, "on", "a\0b"]  # The first value is a number, which must not decide the type of the column.
    send_day(job, [{"tags": t, "v": n, "state": states[n % 3]} for n, t in enumerate(sent)])
    send_day(job, [{"tags": {"dc": "x", "host": "a"}, "v": 100, "state": 7}])
    job.run("--close-open")
    stored = [{"z\ufffd": "a\ufffdb"} if "z\0" in t else t for t in sent]
    job.expect_rows([daily(job, {"tags": t, "total": n or 100, "state": ["7", "on", "a\ufffdb"][n % 3]}) for n, t in enumerate(stored)])
    expect_types(job, {"tags": "jsonb", "state": "text"})
    return "tags.* is jsonb, and last() is text"


def sessions(job: Job) -> str:
    """Late events move the start of a's session, extend b's, and join the two sessions of c."""
    job.pipeline |= {"window": {"session": "30s", "max": "1h"}, "sink": {"topic": job.sink, "config": harness.FOR_EVER}}
    base = day(1) + 600

    def send(events: list[tuple[str, float]]) -> None:
        job.send({"at": base + second, "customer": customer, "v": 1} for customer, second in events)

    def rows(found: list[tuple[str, float, float, int]]) -> list[Object]:
        return [table.row(job.sink, base + first, base + last, {"customer": c, "count": n, "total": n}, table.CLOSED) for c, first, last, n in found]

    send([("early", -table.DAY), ("a", 20.25), ("b", 21), ("c", 22), ("d", 23), ("a", 40.5), ("c", 70), ("open", table.DAY)])
    job.run()
    unchanged = [("early", -table.DAY, -table.DAY, 1), ("d", 23, 23, 1)]
    job.expect_rows(rows([*unchanged, ("a", 20.25, 40.5, 2), ("b", 21, 21, 1), ("c", 22, 22, 1), ("c", 70, 70, 1)]))
    send([("a", 5), ("b", 45), ("c", 46)])
    job.run()
    job.backfill("--withdraw")
    job.run()
    want = rows([*unchanged, ("a", 5, 40.5, 3), ("b", 21, 45, 2), ("c", 22, 70, 3)])
    job.expect_rows(want)
    job.database.sql("DROP TABLE usage")
    job.run()
    job.expect_rows(want)
    return "sessions that late events have moved, extended and joined have one row each"


def spans(job: Job) -> str:
    """Two of the spans have the same bounds, and two have the same name and end."""
    reports = job.name + "-reports"
    harness.create_topics([reports], 1, harness.FOR_EVER)
    window = {"from": reports, "start": "began", "end": "ended", "keep": "batch", "wait": "1h", "overlap": True, "empty": True}
    job.pipeline |= {"window": window, "sink": {"topic": job.sink, "config": harness.FOR_EVER}}
    del job.pipeline["group_by"]
    declared = [("A", 0, 100), ("B", 0, 100), ("A", 50, 100), ("C", 90.5, 200.25), ("empty", 500, 600)]
    readings = range(0, 300, 10)
    job.send({"at": day(0) + second, "v": second} for second in [-60, *readings, table.DAY])
    job.send(({"at": day(0) + end, "batch": name, "began": day(0) + start, "ended": day(0) + end} for name, start, end in declared), reports)
    job.run("--close-open")
    want = []
    for name, start, end in declared:
        vs = [second for second in readings if start <= second < end]
        want.append(table.row(job.sink, day(0) + start, day(0) + end, {"batch": name, "count": len(vs)} | ({"total": sum(vs)} if vs else {})))
    job.expect_rows(want)
    return "overlapping spans have one row each"


def shards(job: Job) -> str:
    """A key moves to a new partition of the source, so two shards write the same group in the same overlapping windows."""
    sink = {"topic": job.sink, "config": harness.FOR_EVER, "time": "start"}
    job.pipeline |= {"window": {"size": "2d", "advance": "1d"}, "group_by": "$key", "shard": "partition", "partitioner": "crc32", "sink": sink}
    job.pipeline["aggregates"] = {"total": "sum(v)", "none": "max(w)"}
    key = next(key for key in string.ascii_letters if zlib.crc32(key.encode()) % 2 == 1)

    def send(partition: int) -> None:
        at = day(1) + 60
        PRODUCER.produce(job.name, json.dumps({"at": at, "v": partition + 1}), key=key, partition=partition, timestamp=at * 1000)
        PRODUCER.flush()

    send(0)
    job.run()
    harness.ADMIN.create_partitions([NewPartitions(job.name, 2)])[job.name].result()
    job.until("the producer to see the new partition", lambda: len(PRODUCER.list_topics(job.name).topics[job.name].partitions) == 2)
    send(1)
    job.run("--close-open", "--accept-offsets")
    job.expect_rows([table.row(job.sink, day(n), day(n + 2), {"key": key, "total": total, "none": None}) for n in (0, 1) for total in (1, 2)])
    return "each shard and each overlapping window has its row"


def avro(job: Job) -> str:
    """The source's schema gives the groups their types, and a later schema adds a field."""
    del job.source["format"], job.pipeline["aggregates"]
    job.pipeline |= {"group_by": ["id", "name", "paid", "labels.*"], "operations": ["sum", "count"]}
    types = {"at": "long", "id": "long", "name": ["null", "string"], "paid": "boolean", "labels": {"type": "map", "values": "string"}, "v": "double"}

    def send(events: list[Object], more: list[Object]) -> None:
        schema: Object = {"type": "record", "name": job.name.replace("-", "_"), "fields": [{"name": name, "type": t} for name, t in types.items()] + more}
        header = avro_records.register(job.name, schema)
        for event in events:
            produce(job.name, header + avro_records.encode(schema, event), event["at"])
        PRODUCER.flush()

    keys: list[Object] = [{"id": 2**53 + n, "name": name, "paid": n == 1, "labels": {"k": "a"}} for n, name in enumerate([None, "x", "x"])]
    send([key | {"at": day(n) + 60, "v": 1.5} for n in (0, 1) for key in keys], [])
    job.run()
    send([keys[0] | {"at": day(2) + 60, "v": 2, "w": 3}], [{"name": "w", "type": "double", "default": 0}])
    job.run("--close-open")
    want = [daily(job, key | {"sum_v": 1.5, "count_v": 1}, n) for n in (0, 1) for key in keys]
    job.expect_rows([*want, daily(job, keys[0] | {"sum_v": 2, "count_v": 1, "sum_w": 3}, 2)])
    expect((harness.messages(job.sink)[0].value() or b"")[0] == 0, "the sink is not in Avro")
    expect_types(job, {"id": "bigint", "name": "text", "paid": "boolean", "labels": "jsonb", "sum_v": "double precision", "count_v": "bigint"})
    return "an Avro source and sink give typed columns"


def typed(job: Job) -> str:
    job.pipeline["aggregates"] = {"total": "sum(v)", "large": "max(v) > 5"}
    job.pipeline["sink"] |= {"types": {"customer": "long", "total": "long", "large": "boolean"}, "timestamps": True, "time": "end"}
    send_day(job, [{"customer": 2**53 + 1, "v": 7}, {"customer": 2**53, "v": 2}])
    job.run("--close-open")
    job.expect_rows([daily(job, {"customer": 2**53 + 1, "total": 7, "large": True}), daily(job, {"customer": 2**53, "total": 2, "large": False})])
    expect_types(job, {"customer": "bigint", "total": "bigint", "large": "boolean"})
    return "sink.types decides the columns, and `time: end` does not move the window"
