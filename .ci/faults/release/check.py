"""Plays a release day on three brokers, with one pattern over topics that all differ, a rollup, an export and two workers.

No verdict depends on the machine's speed, because the check decides how event time advances. In the morning, `idle` is off,
so windows stay open through an outage of any length. In the afternoon, the clock closes windows as the telemetry guide
expects, and the producers send only whole windows.

The check kills a broker and deletes a subject for good, so no other check may use its Kafka at the same time.
With --releases 1, it leaves out the second release, which recreates all topics while the workers are stopped.
"""

import json
import os
import shlex
import time
from collections.abc import Iterator
from contextlib import contextmanager

import harness
import instruments
import judge
import postgres
import processes
import registries
from day import ROLLUP, SIZES, Day, sinks_of
from harness import ADMIN, PATIENCE, Object, expect
from instruments import Instrument

REGISTRY = registries.client(harness.SOURCE_REGISTRY)
FOR_EVER = 2**62
CLOCK_TOLERANCE = 5  # aggrun assumes that the producers' clocks may be this many seconds ahead.
BEGAN = time.monotonic()


def ok(what: str) -> None:
    print(f"ok  {what} ({time.monotonic() - BEGAN:.0f} s)")


@contextmanager
def any_schema_change() -> Iterator[None]:
    REGISTRY.set_compatibility(level="NONE")  # In Apicurio, NONE on a single subject falls back to the global level.
    try:
        yield
    finally:
        REGISTRY.set_compatibility(level="BACKWARD")


@contextmanager
def without_broker(node: str) -> Iterator[None]:
    processes.run([harness.ROOT / ".ci/harness/stack", "kill", node])
    try:
        yield
    finally:
        processes.run([harness.ROOT / ".ci/harness/stack", "start", node])


def await_replicas(day: Day) -> None:
    def are_in_sync() -> bool:
        return all(len(p.isrs) == len(p.replicas) for topic in ADMIN.list_topics(timeout=PATIENCE).topics.values() for p in topic.partitions.values())

    day.until("all replicas to be in sync", are_in_sync)


def recreate(day: Day, topics: list[Instrument]) -> None:
    """Deletes topics but keeps their subjects, and creates them again with new schemas."""
    harness.delete_topics({topic.topic for topic in topics})
    for topic in topics:
        topic.fields[f"since_{len(topic.fields)}"] = "double"
    day.create(topics)


def outages(day: Day) -> None:
    """Each outage begins in the middle of a window, and lasts for less event time than the grace period."""
    day.play(ROLLUP + 500)
    day.start()
    day.await_sharing()

    day.cast["gains"].fields |= {"humidity": "double", "spectrum": instruments.ARRAY}
    del day.cast["loses"].fields["level"]
    day.cast["narrows"].fields["level"] = "long"
    day.cast["retypes"].fields["level"] = instruments.ARRAY
    for registry in day.registries:  # The producers do not use the proxies, so only aggrun misses the new schemas.
        registry.is_down = True
    for role in "gains", "loses", "narrows", "retypes":
        day.cast[role].register()
    day.play(1000)
    day.until("a worker to miss the registry", day.registries[0].refused.is_set)
    day.play(500)
    for registry in day.registries:
        registry.is_down = False
    day.await_problem("field-type-changed", day.cast["retypes"])
    ok("schemas gain, lose and retype fields while the registries are down")

    day.play(500)
    with without_broker("kafka-2"):
        day.play(1000)
    day.workers["east"].kill()
    day.play(1000)
    day.start_worker("east")
    day.play(1000)
    day.await_read()
    await_replicas(day)
    ok("a broker and a worker are killed")


def while_stopped(day: Day) -> None:
    """With windows open and the workers stopped, one subject is deleted for good, and one topic is recreated."""
    orphaned = day.cast["orphaned"]
    hasty = day.cast["hasty"]

    # Only its results show that a topic was recreated. Each size commits in transactions of its own, so the rollup can be
    # written before the short windows that it covers. A stop in between would leave those open, and they would be lost too.
    day.await_results([orphaned, hasty], through=day.dawn + ROLLUP - 1)
    day.stop()
    for permanent in False, True:
        REGISTRY.delete_subject(f"{orphaned.topic}-value", permanent)
    old_header = orphaned.header
    orphaned.fields["serial"] = "long"
    orphaned.register()
    expect(orphaned.header != old_header, "the registry has used the id again")
    recreate(day, [hasty])
    day.play(ROLLUP - day.now % ROLLUP)
    day.read_sinks()
    for topic in orphaned, hasty:  # Their open windows are lost.
        open_since = max((result.start + ROLLUP for result in day.results[f"stats-4s.{topic.topic}"]), default=day.dawn)
        day.harmed[topic] = range(open_since, day.now)
    day.uncertain[hasty] = range(day.now, FOR_EVER)

    plan = day.aggrun("plan", "--strict", code=None)
    expect(plan.returncode != 0 and "no longer knows schema id" in " ".join(plan.output.split()), f"plan misses the lost schema:\n{plan.output[-3000:]}")
    expect("[offsets-gone]" in plan.output, f"plan misses the recreated topic:\n{plan.output[-3000:]}")
    day.pipeline["idle"] = "1s"
    day.start()  # Only one of the topics was recreated, so this needs no --resume-from-sink.
    advice = day.await_problem("topics-unusable", orphaned)
    day.await_results([topic for topic in day.topics if topic is not orphaned])
    ok("only the topic whose subject was deleted waits")

    expect("--accept-offsets" in advice, advice)
    day.stop()
    day.start("--accept-offsets")
    day.play(ROLLUP)
    day.await_results()
    expect(not day.problems("topics-unusable"), day.problems("topics-unusable"))
    ok("it continues with --accept-offsets")


def by_the_guide(day: Day) -> None:
    """Follows "A release that recreates topics" in docs/guides/telemetry-statistics.md, which must lose no result."""
    topic = day.cast["recreated"]
    day.await_results([topic])
    day.play(ROLLUP, [other for other in day.topics if other is not topic])
    recreate(day, [topic])
    day.uncertain[topic] = range(day.now, FOR_EVER)
    day.play(ROLLUP)
    day.await_problem("topic-deleted", topic)
    day.await_results()
    ok("a topic is recreated as the guide says")


def all_while_stopped(day: Day) -> None:
    """Kafka deletes the last offsets of the group with the last topic. Only then do the workers need --resume-from-sink."""
    day.stop()
    recreate(day, day.topics)
    day.records.clear()
    day.results.clear()
    day.skip_to(time.time())
    day.play(ROLLUP)
    refusal = day.aggrun("run", code=1).output
    expect("--resume-from-sink" in refusal, refusal)
    day.start("--resume-from-sink")
    day.await_results()
    day.skip_to(time.time() + CLOCK_TOLERANCE)
    day.uncertain = dict.fromkeys(day.topics, range(day.dawn, day.now))
    day.play(ROLLUP)
    day.await_results()
    ok("after all topics were recreated, stopped workers continue with --resume-from-sink, and the warnings end")


def faults_of(day: Day, topic: Instrument, repaired: bool = False) -> list[str]:
    found = []
    for size, length in SIZES.items():
        sink = f"stats-{size}.{topic.topic}"
        results = judge.latest(day.results[sink]) if repaired else day.results[sink]
        want = judge.compute(day.records[topic], length)
        found += [f"{sink}: {fault}" for fault in judge.faults(results, want, day.harmed.get(topic, range(0)), day.uncertain.get(topic, range(0)))]
    return found


def judge_sinks(day: Day) -> None:
    day.read_sinks()
    found = [fault for topic in day.topics for fault in faults_of(day, topic)]
    expect(not found, f"{len(found)} faults on the day that began at {day.dawn}:\n" + "\n".join(found[:30]))
    ok(f"{sum(map(len, day.results.values()))} results of {len(day.topics)} topics were written once, and agree with Python")


def await_table(day: Day, database: postgres.Database) -> None:
    """Waits until the table has a row for each result, with its count and one of its values."""

    def is_exported() -> bool:
        day.read_sinks()
        want = {(sink, start, v["count"], v.get("max_level")) for sink, results in day.results.items() for start, v, _ in judge.latest(results) if v}
        rows = database.select("SELECT aggrun_sink, extract(epoch FROM window_start) * 1000 AS start, count, max_level FROM statistics")
        return len(rows) == len(want) and {(row["aggrun_sink"], row["start"], row["count"], row["max_level"]) for row in rows} == want

    day.until("the table to equal the sinks", is_exported)


@contextmanager
def changing_only(day: Day, database: postgres.Database, topics: list[Instrument]) -> Iterator[None]:
    """Expects a repair to correct the sinks and the rows of some topics, and to write no others. PostgreSQL changes xmin with each write of a row."""

    def versions() -> dict[str, object]:
        await_table(day, database)
        rows = database.select("SELECT aggrun_sink, array_agg(xmin::text ORDER BY aggrun_id) AS writes FROM statistics GROUP BY 1")
        return {row["aggrun_sink"]: row["writes"] for row in rows}

    def rewritten() -> set[str]:
        rows_after = versions()
        return {sink for sink in rows_before | rows_after if rows_before.get(sink) != rows_after.get(sink)}

    ends_before = day.sink_ends()
    rows_before = versions()
    yield
    day.read_sinks()
    found = [fault for topic in topics for fault in faults_of(day, topic, repaired=True)]
    expect(not found, "\n".join(found[:30]))
    # A repair that only clears a warning changes nothing that await_table compares, so its rows may still be on their way.
    day.until(f"new rows of {sinks_of(topics)}", lambda: rewritten() >= sinks_of(topics))
    written = {sink for sink, end in day.sink_ends().items() if end != ends_before[sink]}
    exported = rewritten()
    expect(written == exported == sinks_of(topics), f"a repair of {sinks_of(topics)} has written {written}, and the rows of {exported}")


def follow_audit(day: Day, database: postgres.Database) -> None:
    """Audits the time since the last topic was recreated. Its repairs have to add a late record, and to clear the warnings."""
    since = day.uncertain[day.cast["recreated"]].start
    day.uncertain = {topic: range(uncertain.start, since) for topic, uncertain in day.uncertain.items()}
    day.send(day.cast["late"], since)
    day.flush()
    wrong = [topic for topic in day.cast.values() if faults_of(day, topic)]
    expect({day.cast["late"], day.cast["recreated"]} <= set(wrong), "the judge overlooks the late record or the warnings")

    typed = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(since // 1000))
    period = ["--from", typed, "--to", "latest", "--complete-from", typed]
    with changing_only(day, database, wrong):
        summary: Object = json.loads(day.aggrun("audit", *period, "--format", "json", code=2).stdout.splitlines()[-1])["summary"]
        for repair in summary["repairs"]:
            _, *arguments = shlex.split(repair["command"])
            expect("--topic" in arguments and not repair.get("review"), repair)
            processes.run([harness.AGGRUN, *arguments], log=harness.WORK / "commands.log")
    day.aggrun("audit", *period, *(f"--topic={topic.topic}" for topic in wrong))
    ok("the commands that the audit prints repair a late record and the recreated topics, and touch no other topic")


def backfills(day: Day, database: postgres.Database) -> None:
    """Backfills one topic with a filter that would change every topic, and that empties the first windows."""
    topic = day.cast["withdrawn"]
    first_kept = ROLLUP // 250 + 3
    spec = day.write_spec("filtered", source=day.pipeline["source"] | {"where": f"seq >= {first_kept}"})
    selected = ["--topic", f"{day.name}.withdrawn-*", "--from", "earliest", "--to", "latest", "--overwrite"]
    day.records[topic] = [record for record in day.records[topic] if record["seq"] >= first_kept]
    with changing_only(day, database, [topic]):
        day.aggrun("backfill", *selected, spec=spec)
        day.read_sinks()
        expect(all(result.values for sink in sinks_of([topic]) for result in day.results[sink]), "a backfill without --withdraw has written a tombstone")
        day.aggrun("backfill", *selected, "--withdraw", spec=spec)
    ok("backfills with --topic, also with --withdraw, touch no other sink and none of its rows")


def main() -> None:
    options = harness.options(topics=100, releases=2)
    day = Day(harness.unique("day"), options.topics)
    with harness.cleaning_up(day.name), any_schema_change(), postgres.server() as server:
        database = postgres.Database(server, "archive", history=False)
        os.environ["DATABASE_URL"] = database.url()
        day.create(day.topics)
        outages(day)
        while_stopped(day)
        by_the_guide(day)
        judge_sinks(day)
        steady = next(topic for topic in day.topics if ".steady-" in topic.topic)
        judge.check_itself(day.results[f"stats-4s.{steady.topic}"], judge.compute(day.records[steady], ROLLUP))
        follow_audit(day, database)
        backfills(day, database)
        if options.releases > 1:
            all_while_stopped(day)
            judge_sinks(day)
        day.stop()


if __name__ == "__main__":
    main()
