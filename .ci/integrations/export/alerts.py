"""Early alerts: with having and updates.every, a result is written as soon as it qualifies, and never before."""

import json
import time

import harness
import table
import workers
from harness import Object, expect
from job import PRODUCER, Job, day, produce, remaining

LIMIT = 4
PARTITIONS = 3


def prepare(job: Job, every: int) -> str:
    """Makes the job report the day's fourth suspicious payment of a customer, and returns its source topic."""
    source = f"{job.name}.payments"
    harness.create_topics([source], PARTITIONS, harness.FOR_EVER)
    job.source["topics"] = [source]
    job.pipeline |= {"aggregates": {"suspicious": "count_if(v > 900)"}, "having": f"suspicious >= {LIMIT}", "updates": {"every": f"{every}s"}}
    return source


def pay(source: str, customer: str, amounts: list[int], at: float) -> None:
    """Writes the payments of a customer to one partition after the other."""
    for i, amount in enumerate(amounts):
        produce(source, json.dumps({"at": at, "customer": customer, "v": amount}).encode(), at, i % PARTITIONS)
    PRODUCER.flush()


def alert(job: Job, customer: str, suspicious: int, status: frozenset[str]) -> Object:
    return table.row(job.sink, day(0), day(1), {"customer": customer, "suspicious": suspicious}, status)


def versions(job: Job) -> list[Object]:
    return [json.loads(message.value() or b"") for message in remaining(f"{job.sink}-updates")]


def expect_no_false_alert(job: Job) -> None:
    """Checks all that was ever in the sink, the updates topic and the table."""
    written = [json.loads(message.value() or b"") for message in remaining(job.sink)] + versions(job)
    written += [change["contents"] for change in job.database.select("SELECT contents FROM audit.history")]
    false = [result for result in written if result["suspicious"] < LIMIT]
    expect(written and not false, f"of {len(written)} results, these do not qualify: {false}")


def early(job: Job) -> str:
    """Each record that triggers an alert is the last one in the source until the alert has arrived."""
    source = prepare(job, every=1)
    noon = day(0) + 43200
    pay(source, "ada", [950, 20, 950, 950, 950], noon)
    pay(source, "bob", [950, 950, 950, 20, 20], noon)
    pay(source, "cy", [950, 950, 950], noon)
    job.start()
    want = [alert(job, "ada", 4, table.PARTIAL)]
    job.await_rows(want)
    pay(source, "bob", [950], noon + 1)
    want.append(alert(job, "bob", 4, table.PARTIAL))
    job.await_rows(want)

    job.kill()
    worker = job.start()
    pay(source, "ada", [950], noon + 2)
    want[0] = alert(job, "ada", 5, table.PARTIAL)
    job.await_rows(want)
    expect(not remaining(job.sink), "the sink has a result of an open window")
    expect(worker.problems() == [], f"the worker reports {worker.problems()}")

    pay(source, "cy", [950] * PARTITIONS, day(1) + 3600)
    job.await_rows([row | {"window_status": table.FINAL} for row in want])
    latest = {version["customer"]: version["window_status"] for version in versions(job)}
    expect(latest == {"ada": "final", "bob": "final"}, f"the updates topic ends with {latest}")
    expect_no_false_alert(job)
    return "alerts reach the table before their window closes, also after a kill, and nothing else is written"


def raised(job: Job) -> str:
    source = prepare(job, every=1)
    pay(source, "ada", [950] * LIMIT, day(0) + 60)
    job.run()
    job.expect_rows([alert(job, "ada", LIMIT, table.PARTIAL)])
    warning = "gets no final result"
    expect(warning not in job.call("plan"), "plan warns although nothing has changed")
    job.pipeline["having"] = f"suspicious > {LIMIT}"
    expect(warning in job.call("plan"), "plan does not warn of the higher threshold")

    pay(source, "bob", [950] * (LIMIT + 1), day(1) + 60)
    job.run("--close-open")
    later = table.row(job.sink, day(1), day(2), {"customer": "bob", "suspicious": LIMIT + 1})
    job.expect_rows([alert(job, "ada", LIMIT, table.PARTIAL), later])
    job.backfill("--withdraw")
    job.run()
    job.expect_rows([later | {"window_status": table.CLOSED}])
    return "plan warns that a higher threshold leaves a partial result behind, and a backfill withdraws it"


def delays(job: Job, every: int, count: int) -> tuple[list[float], list[float]]:
    """Returns the seconds from each of count triggering records to its alert in the updates topic, and in the table.

    Each is the last record of the source. The worst case is a record that follows a round of updates at once, as every
    second one does. The others come a little later, or after a silence.
    """
    source = prepare(job, every)
    noon = day(0) + 43200  # With the real time, a window could end between the payments of a customer.
    pay(source, "first", [950] * LIMIT, noon)
    job.start()
    job.until("the first alert", lambda: job.database.rows("usage"))
    reader = workers.watch([f"{job.sink}-updates"])
    sent: dict[str, float] = {}
    readable: dict[str, float] = {}
    for i in range(count):
        customer = f"c{i}"
        pay(source, customer, [950] * (LIMIT - 1), noon + i)
        time.sleep([0, 0.5, 0, every + 4][i % 4])
        sent[customer] = time.time()
        pay(source, customer, [950], noon + i)
        message = reader.poll(harness.PATIENCE)
        readable[customer] = time.time()
        expect(message and json.loads(message.value() or b"")["customer"] == customer, f"the next update is not the alert of {customer}")
    reader.close()
    job.until("the last alert", lambda: len(job.database.rows("usage")) > count)
    rows = job.database.select("SELECT customer, extract(epoch FROM pg_xact_commit_timestamp(xmin)) AS at FROM usage")
    committed = {row["customer"]: row["at"] for row in rows}
    expect_no_false_alert(job)
    return [readable[c] - at for c, at in sent.items()], [committed[c] - at for c, at in sent.items()]
