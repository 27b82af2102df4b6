"""Plays the guide's sample with the guide's own durations, and compares the example with the guide."""

import json
import re
from datetime import UTC, datetime

import servers
from confluent_kafka.admin import ConfigResource
from guides import await_table
from harness import ADMIN, FOR_EVER, ROOT, Object, expect, until
from month import await_totals
from processes import Process
from reader import ADJUSTMENTS, AUDIT, AUDIT_WITH_HOLDS, BACKFILL, BILLS, DAY, DECEMBER, PAGE, SCHEMA, WRITE_INVOICES, Reader, block, event, inline

SAMPLE: list[Object] = [json.loads(line) for line in block("json", '"id"').splitlines()]


def check_example() -> None:
    example = ROOT / "examples/metering"
    for file, shown in ("pipeline.yaml", block("yaml", "pipelines:")), ("void.csv", block("csv", "placeholder")), ("sql/billing.sql", SCHEMA):
        text = re.sub(r"^(#|--) .*\n", "", (example / file).read_text())
        expect(text == shown, f"{example / file} differs from the guide")
    events = [json.loads(line)["value"] for line in (example / "input.jsonl").read_text().splitlines()]
    expect(events == SAMPLE, "the example has other events than the guide")


def close_december(reader: Reader, worker: Process) -> None:
    shown = [list(row) for row in re.findall(r"^\| (\w+) \| (\d+) \| ([\d.]+) \| ?(\S*) \|$", PAGE, re.MULTILINE)]
    expect(shown, "the guide shows no bills")
    await_table("trial: the bills are those in the guide", lambda: reader.sql(BILLS), shown)
    days = "SELECT window_status FROM usage WHERE aggrun_sink = 'usage-1d'"
    await_table("trial: both days of both customers have closed too", lambda: reader.sql(days), [["final"]] * 4)
    reader.enter(AUDIT, 2)
    reader.enter(AUDIT_WITH_HOLDS)
    invoices = WRITE_INVOICES + "SELECT customer FROM invoices"
    expect(reader.sql(invoices) == [["acme"]], "Acme's invoice is not the only one")

    reader.append("void.csv", inline("e5,") + "\n")
    reader.reload(worker)
    reader.enter(BACKFILL)
    await_totals(reader, "the totals without the cancelled event", SAMPLE[:-1])
    reader.enter(AUDIT)
    expect(reader.sql(invoices) == [["acme"], ["globex"]], "Globex has no invoice")


def check_limits(reader: Reader, worker: Process) -> None:
    """The partition has reached today, so an event of December is later than unique.within."""

    def await_holds(what: str, want: list[list[str]]) -> None:
        reader.enter(BACKFILL)
        await_table(f"trial: {what}", lambda: [[row[0], row[-1]] for row in reader.sql(BILLS)], want)
        expect(not reader.sql(ADJUSTMENTS), "there are adjustments")

    unchecked = [["acme", "duplicates-unchecked"], ["globex", "duplicates-unchecked"]]
    reader.send([event("ancient", DECEMBER, "acme", 500)])
    await_holds("an event that is later than unique.within holds every bill", unchecked)
    reader.append("void.csv", "ancient,,too late\n")
    reader.reload(worker)
    await_holds("cancelling that event releases them", [["acme", ""], ["globex", ""]])

    reader.send([event("anonymous", DECEMBER, None, 500)])
    for altered in ADMIN.alter_configs([ConfigResource("topic", reader.source, set_config=FOR_EVER)]).values():
        altered.result()
    until("the longer retention", lambda: "snapshots-required" not in reader.enter(reader.plan).stdout)
    reader.edit("within: 35d", f"within: {(datetime.now(UTC) - DECEMBER).days + 2}d")
    reader.reload(worker)
    anonymous = [["", "unexpected-values"], ["acme", "events without a customer"], ["globex", "events without a customer"]]
    await_holds("a longer unique.within checks such an event, but one without a customer holds every bill", anonymous)


def check(db: servers.PostgreSQL) -> None:
    reader = Reader(db, "trial", block("yaml", "pipelines:"), partitions=1)
    reader.append("void.csv", block("csv", "placeholder"))
    reader.send(SAMPLE)
    planned = reader.enter(reader.plan)
    expect("snapshots-required" in planned.stdout, f"the guide announces snapshots-required: {planned}")

    now = datetime.now(UTC)
    recent = [event(f"{at.date()}-{n}", at, f"customer-{n % 10}", n) for at in (now - DAY, now) for n in range(200)]
    with reader.worker() as worker:
        reader.sql(SCHEMA)
        close_december(reader, worker)
        reader.send(recent)
        await_totals(reader, "today's running totals", SAMPLE[:-1] + recent)
        worker.kill()

    late = event("late", now - DAY, "customer-0", 77)
    recent += [late, late, event("new", now, "customer-1", 5)]
    reader.send(recent)
    with reader.worker() as worker:
        await_totals(reader, "the totals after a crash, retries and a late event", SAMPLE[:-1] + recent)
        holds = reader.sql(f"SELECT DISTINCT hold FROM charges WHERE month >= '{now - DAY:%Y-%m-01}'")
        expect(holds == [["too early"]], f"the recent bills are held for {holds}")
        check_limits(reader, worker)
