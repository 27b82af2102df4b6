"""Measures audit and explain on a real Kafka and PostgreSQL. It needs Linux.

The source has usage events in JSON, which are added up for each customer and hour. The CPU time of an audit is compared
with that of a backfill that replaces all of the same results. Memory is compared with that for a tenth of the records,
which yield as many results. Only aggrun's own process is measured. The check trial-costs compares live workers.
"""

import json
import os
import random
from collections import defaultdict
from datetime import UTC, datetime

import costs
import harness
import servers
import workers
from costs import Cost
from harness import WORK, expect

OPTIONS = harness.options(customers=10_000, hours=100, runs=3)
RESULTS = OPTIONS.customers * OPTIONS.hours
PARTITIONS = 4
START = 1_759_276_800  # This is 1 October 2025, in seconds.
HOUR = 3600


def moment(hour: int) -> str:
    return datetime.fromtimestamp(START + hour * HOUR, UTC).isoformat()


RANGE = ["--from", moment(0), "--to", moment(OPTIONS.hours)]


def send(topic: str, per_result: int) -> None:
    """Takes the events from a pool, because encoding each would take longer than all that is measured."""
    harness.create_topics([topic], PARTITIONS, harness.FOR_EVER)
    dice = random.Random(1)

    def event(customer: int) -> bytes:
        return json.dumps({"customer": f"customer-{customer}", "route": "/v1/chat", "tokens": dice.randrange(5000), "ms": dice.randrange(9000) / 10}).encode()

    pool = [[event(customer) for customer in range(OPTIONS.customers)] for _ in range(23)]
    producer = harness.producer({"linger.ms": 50, "queue.buffering.max.messages": 0, "delivery.report.only.error": True})
    for turn in range(OPTIONS.hours * per_result + 1):  # The last turn closes the last hour.
        at = (START + 60 + turn * HOUR // per_result) * 1000
        for customer, value in enumerate(pool[turn % len(pool)]):
            producer.produce(topic, value, partition=customer % PARTITIONS, timestamp=at)
        expect(producer.flush(harness.PATIENCE) == 0, "records were not sent")


class Pipeline:
    """A pipeline with a sink of its own. Each run needs a new one, because a second backfill would write nothing."""

    def __init__(self, topic: str, name: str) -> None:
        aggregates = {"tokens": "sum(tokens)", "mean_ms": "mean(ms)", "worst_ms": "max(ms)"}
        pipeline = workers.stage(topic, name, "1h", group_by="customer", idle="off", aggregates=aggregates, export="usage")
        self.spec = WORK / f"{name}.json"
        self.spec.write_text(json.dumps({"databases": {"billing": {"postgres": {"env": "DATABASE_URL"}}}, "pipelines": {name: harness.short_wait(pipeline)}}))

    def measure(self, verb: str, *flags: str) -> tuple[Cost, str]:
        return costs.measure(harness.command(verb, self.spec, *flags))

    def audit(self, *flags: str) -> Cost:
        cost, report = self.measure("audit", *RANGE, "--format", "json", *flags)
        expect(json.loads(report)["summary"]["sizes"][0]["sinks"][0]["equal"] == RESULTS, f"not all results were compared: {report}")
        return cost

    def explain(self, per_result: int) -> Cost:
        """Explains all groups of the first window, so that all later records are searched for late ones."""
        cost, rows = self.measure("explain", "--at", moment(0), "--format", "csv")
        expect(rows.count(",counted,") == OPTIONS.customers * per_result, f"not all rows were printed: {rows[:1000]}")
        return cost

    def backfill(self) -> Cost:
        """Edits a formula first, because a backfill leaves the right results alone."""
        self.spec.write_text(self.spec.read_text().replace("sum(tokens)", "sum(tokens) + 1"))
        cost, report = self.measure("backfill", *RANGE, "--overwrite")
        expect(f"(replacing {RESULTS})" in report, f"not all results were written: {report}")
        return cost


def medians(server: servers.PostgreSQL, per_result: int) -> dict[str, Cost]:
    topic = harness.unique("audit-speed")
    runs: dict[str, list[Cost]] = defaultdict(list)
    with harness.cleaning_up(topic):
        send(topic, per_result)
        for n in range(OPTIONS.runs):
            pipeline = Pipeline(topic, f"{topic}-{n}")
            server.rows("postgres", "DROP TABLE IF EXISTS usage, aggrun_offsets")
            harness.run_to_end(pipeline.spec, close_open=False)
            runs["audit without a table"].append(pipeline.audit("--no-database"))
            runs["audit with a table"].append(pipeline.audit())
            runs["explain"].append(pipeline.explain(per_result))
            runs["backfill"].append(pipeline.backfill())
    for name, measured in runs.items():
        print(f"    {RESULTS * per_result:,} records, {name}: " + ", ".join(map(str, measured)))
    return {name: costs.median(measured) for name, measured in runs.items()}


def main() -> None:
    with servers.postgresql() as server:
        os.environ["DATABASE_URL"] = f"postgres://aggrun@{server.address}/postgres?sslmode=disable"
        few = medians(server, per_result=1)
        many = medians(server, per_result=10)
    backfill = many.pop("backfill")
    targets = []
    for name, cost in many.items():
        if name != "explain":
            targets.append((f"{name}, CPU time relative to a backfill", cost.seconds / backfill.seconds, 1.3))
        targets.append((f"{name}, peak memory in MB", cost.megabytes, 500))
        # The peak also depends on when garbage is collected, so the two are not exactly equal.
        targets.append((f"{name}, memory relative to a tenth of the records", cost.megabytes / few[name].megabytes, 1.15))
    for what, found, limit in targets:
        print(f"{'ok ' if found <= limit else 'FAIL'} {what}: {found:.2f} (at most {limit})")
    expect(all(found <= limit for _, found, limit in targets), "a target was missed")


if __name__ == "__main__":
    main()
