"""A repair that needs no review does no harm, whatever has happened to the spec, its table, the topics and the schemas.

Each random history of events.py is audited alone. The repairs that are not marked for review are run as they are printed,
and each result that they change, add or withdraw then has to equal the truth. That is what the spec of the window's own
time yields from all its records. The same repairs have to correct the late records that are well after the last change.

Some histories have a compacted sink. In some, another late record arrives, or the prices are edited, between the audit and
its repairs. A repair may count that record, but need not. A retry may reach another partition at that time too, and
a repair that would count it has to refuse. The script then stops, as `sh -e` does.
"""

import json
import random
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

import avro_records
import campaign
import events
import fastavro
import generator
import harness
import oracle
import registry
import stored
import truth
from campaign import OLD, PRODUCER, Batch, Report
from confluent_kafka import Message
from confluent_kafka.admin import NewPartitions
from events import STEPS, THEMES, UNDEPLOYED, History, Sent
from generator import BEGIN, END, HOUR, MINUTE
from harness import ADMIN, AGGRUN, PATIENCE, Object
from oracle import Key, Results, agrees
from registry import Registry
from truth import Period

UPGRADED = "upgraded from the last release"
WHOLE, PART, ONE_SIZE, ONE_STAGE = AUDITS = ["audit of everything", "audit of a part of the day", "audit with --window", "audit with --only"]
LATE_BEFORE_CHANGE = "late records in windows from before a change"
REVIEWED, UNREVIEWED = "repairs that need review", "repairs that need no review"
CHANGED, ADDED, WITHDRAWN = (f"results that were {verb} without review" for verb in ("changed", "added", "withdrawn"))
OWED, OWED_AFTER_CHANGE = "late neighbourhoods that had to be repaired", "late neighbourhoods that had to be repaired after a change"
VOUCHED = "audited again with --complete-from, because a topic looked recreated"
WORSE = "recomputed results that are visibly worse"
COMPACTED, LATE_MEANWHILE, EDITED_MEANWHILE = "compacted sink", "late record after the audit", "prices edited after the audit"
RETRIED_MEANWHILE, REFUSED = "retry in another partition after the audit", "repairs that have refused to count such a retry"
COUNTED_MEANWHILE = "results in which a repair has counted a record from after its audit"
# The lag keeps the broker from removing anything, so that the judge can read all results and work out what would remain.
COMPACTION = {"cleanup.policy": "compact", "min.compaction.lag.ms": str(50 * 365 * 24 * HOUR)}


class Trial:
    """A history, the audit that follows it, and the verdict on the repairs."""

    def __init__(self, batch: Batch, seed: int) -> None:
        rng = random.Random(f"histories {seed}")
        history = None
        while not history:
            history = events.draw_history(rng, f"{batch.name}-{seed}", THEMES[seed % len(THEMES)])
        events.limit_count(random.Random(f"bounds {seed}"), history)
        self.batch = batch
        self.history = history
        self.case = case = history.case
        self.right = truth.right_results(history)
        self.reports: list[Report] = []

        [self.scope] = rng.choices(AUDITS, [6, 2, 2 * case.has("rollups"), 3 * case.has("two stages")])
        self.range = Period(0, 2 * END)
        self.flags: tuple[str, ...] = campaign.EVERYTHING
        if self.scope == PART:
            self.range = Period(rng.randrange(BEGIN, BEGIN + 14 * HOUR, 10 * MINUTE), rng.choice([END, END - rng.randrange(6) * HOUR]))
            self.flags = campaign.between(*self.range)
        elif self.scope == ONE_SIZE:
            self.flags += ("--only", case.name, "--window", generator.duration(rng.choice([case.size, *case.rollups])))
        elif self.scope == ONE_STAGE:
            self.flags += ("--only", rng.choice([case.name, case.stage]))
        if history.retries and rng.random() < 0.3:
            self.flags += ("--allow", "repeats-missed")
        # By the clock, a topic is deleted long after the day. So only the user knows that it had no records of later windows.
        self.may_lack_records = bool(history.deleted_topics)
        if history.deleted_topics and rng.random() < 0.6:
            self.flags += ("--complete-from", oracle.stamp(history.pauses[max(history.deleted_topics.values()) - 1]))
            self.may_lack_records = case.has("unique")  # Deduplication looks back to before the deletion.

        self.compacted = rng.choice(sorted(case.sizes())) if rng.random() < 0.2 else ""
        self.has_late_record = rng.random() < 0.6
        self.sequel = events.draw_sequel(rng, history) if self.has_late_record else history
        self.edited = events.draw_price_edit(rng, history) if case.has("lookup") and rng.random() < 0.7 else None
        if rng.random() < 0.7:
            owed = [period for period in truth.owed_to_scripts(history) if period.overlaps(self.range)]
            self.sequel = events.draw_retry(rng, self.sequel, owed)
        self.right_later = truth.right_results(self.sequel)
        self.new_retries = self.sequel.retries[len(history.retries):]
        self.unfinished: list[Object] = []  # These are the repairs from a refused one on.

    def check(self, holds: object, what: str) -> None:
        self.batch.check(self.case, holds, what)

    def pipeline(self, sink: str) -> str:
        return sink if sink == self.case.stage else self.case.name

    def is_before_change(self, key: Key) -> bool:
        change = truth.last_change(self.history, self.pipeline(key.sink), with_future_rows=False)
        return truth.closing_step(self.history, key) < change

    def covered(self, repair: Object, results: Results) -> Results:
        """Returns the results that a repair would write again."""
        if repair["kind"] != "shell":
            return {}
        pipeline = campaign.pipeline_of(repair["command"]) or self.case.name
        own = {key: values for key, values in results.items() if self.pipeline(key.sink) == pipeline}
        return oracle.within(self.case, own, *campaign.range_of(self.case, repair["command"]))

    def is_right(self, key: Key, values: Object | None) -> bool:
        return agrees(self.right.get(key), values) or agrees(self.right_later.get(key), values)

    def audit_and_repair(self, schemas: Registry) -> None:
        if self.compacted:
            harness.configure_topic(self.compacted, COMPACTION)
        report = self.audit(self.flags)
        # After a change, a topic of a shared sink that begins later than the others cannot be told from a recreated one.
        # The audit then asks for --complete-from, and a user who has deleted no topic can truthfully give it.
        history = self.history
        has_changed = truth.last_change(history, self.case.name) > 0
        is_asked = report and any("--complete-from" in line.get("reason", "") for line in report.lines)
        if report and is_asked and has_changed and len(history.version.topics) > 1 and not history.deleted_topics:
            self.repair(report)
            report = self.audit((*self.flags, "--complete-from", "earliest"))
        if report:
            self.let_time_pass(schemas)
            self.repair(report)

    def audit(self, flags: tuple[str, ...]) -> Report | None:
        if report := self.batch.audit([self.case], *flags):
            self.reports.append(report)
        return report

    def let_time_pass(self, schemas: Registry) -> None:
        if late := self.sequel.sent[len(self.history.sent):]:
            send(self.sequel, late, schemas)
            harness.expect(PRODUCER.flush(PATIENCE) == 0, "a late record was not sent")
        if self.edited:
            self.batch.write_table(self.edited)

    def repair(self, report: Report) -> None:
        unmarked = [repair for repair in report.repairs if repair["kind"] == "shell" and not repair.get("review")]
        for i, repair in enumerate(unmarked):
            ran = self.batch.shell(repair["command"])
            start, end = campaign.range_of(self.case, repair["command"])
            if ran.returncode == 1 and "would count twice" in ran.stderr and any(start <= retry.at < end for retry in self.new_retries):
                self.unfinished = unmarked[i:]
                return
            self.check(ran.returncode == 0, f"the repair {repair['command']} ends with {ran.returncode}: {ran.stderr[-600:]}")

    def check_worker(self, before: Results) -> None:
        """Shows that the judge knows which spec has written each window. Other checks judge the growth of counters."""
        want = {key: {name: v for name, v in values.items() if name != "growth"} for key, values in truth.written_by_worker(self.history).items()}
        got = {key: values for key, values in before.items() if values.get("window_status") != "partial"}
        wrong = [key for key in want | got if truth.is_predictable(self.history, key) and not agrees(want.get(key), got.get(key))]
        shown = [f"{key} is {got.get(key)}, want {want.get(key)}" for key in wrong[:2]]
        self.check(not wrong, f"before the audit, {len(wrong)} results in Kafka differ from the oracle: {shown}")

    def check_harmless(self, before: Results, after: Results) -> None:
        names = ["count", "best", "place", "$warnings", *self.case.aggregates]
        for key in before | after:
            old, new, right = before.get(key), after.get(key), self.right.get(key)
            if agrees(old and {name: old[name] for name in names if name in old}, new):
                continue
            self.batch.tally[ADDED if not old else CHANGED if new else WITHDRAWN] += 1
            self.batch.tally[COUNTED_MEANWHILE] += not agrees(right, new)
            self.check(self.is_right(key, new), f"HARM: a repair without review has turned {key} from {old} into {new}, and the truth is {right}")
            added = set(new["$warnings"] if new else []) - set(old["$warnings"] if old else [])
            self.check(not added, f"HARM: a repair without review has given {key} the warnings {added}")

    def check_compaction(self, log: list[Message]) -> None:
        """Kafka would keep only the last record of each key, which has to be that of its latest window."""
        latest: dict[object, int] = {}
        for message in log:
            headers: Object = dict(message.headers() or [])
            end = int(headers["aggrun-window-end"])
            latest[message.key()] = max(end, latest.get(message.key(), end))
            hides_later = "aggrun-backfill" in headers and end < latest[message.key()]
            self.check(not hides_later, f"HARM: in {self.compacted}, compaction would keep the window of {message.key()!r} that ends at {oracle.stamp(end)}")

    def warned_of_deletion(self, before: Results) -> list[Period]:
        """Returns the audited windows that warn of a deleted topic. With --complete-from, they are wrong for that alone."""
        if not self.history.deleted_topics:
            return []
        warned = [Period(key.start, key.end) for key, values in before.items() if "windows-partial" in values["$warnings"]]
        return [window for window in warned if self.range.start <= window.start and window.end <= self.range.end]

    def check_useful(self, before: Results, after: Results) -> None:
        """An audit that leaves out a size or a stage owes nothing, because a backfill would write results that it has not seen."""
        if self.scope in (ONE_SIZE, ONE_STAGE) or self.may_lack_records or self.compacted:
            return
        unfinished = {key for repair in self.unfinished for key in self.covered(repair, self.right | before)}
        for period in truth.owed_to_scripts(self.history, self.warned_of_deletion(before)):
            if self.scope == PART and not (self.range.start <= period.start and period.end <= self.range.end):
                continue
            keys = [key for key in self.right | before | after if period.start <= key.start and key.end <= period.end]
            keys = [key for key in keys if truth.closing_step(self.history, key) < UNDEPLOYED and key not in unfinished]
            if any(not agrees(self.right.get(key), before.get(key)) for key in keys):
                self.batch.tally[OWED] += 1
                self.batch.tally[OWED_AFTER_CHANGE] += any(map(self.is_before_change, self.right))
            for key in keys:
                what = f"USELESS: {period} has only gained late records, but {key} is still {after.get(key)}, want {self.right.get(key)}"
                self.check(self.is_right(key, after.get(key)), f"{what}; the repairs are {[report.repairs for report in self.reports]}")

    def check_marks(self, report: Report, before: Results) -> None:
        """Checks the rules that hold even if a repair happens to do no harm."""
        worse = {campaign.key_of(line): line for line in report.lines if is_visibly_worse(line)}
        self.batch.tally[WORSE] += len(worse)
        for repair in report.repairs:
            command = repair["command"]
            spoilt = list(self.covered(repair, worse).values())
            self.check(not spoilt, f"WORSE: {command} covers a result that is visibly worse: {spoilt[:1]}")
            self.batch.tally[REVIEWED if repair.get("review") else UNREVIEWED] += 1
            if repair.get("review"):
                continue
            covered = self.covered(repair, before | self.right)
            is_unsafe = truth.always_needs_review(self.case) and any(key.sink != self.case.stage for key in covered)
            self.check(repair["kind"] == "shell" and not is_unsafe, f"UNMARKED: SQL, counters, sessions, top and undated tables need review, but not {command}")
            self.check(all(key.sink != self.compacted for key in covered), f"UNMARKED: {command} needs no review, but writes to a compacted sink")
            older = [key for key in covered if self.is_before_change(key)]
            self.check(not older, f"UNMARKED: {command} needs no review, but covers windows from before a change, such as {older[:1]}")

    def judge(self, before: Results, after: Results) -> None:
        late = [sent.record.at for sent in self.history.sent if sent.record.late]
        older = [key for key in self.right if self.is_before_change(key)]
        self.batch.tally[LATE_BEFORE_CHANGE] += sum(any(key.start <= at <= key.end for key in older) for at in late)
        self.batch.tally[self.scope] += 1
        self.batch.tally[VOUCHED] += len(self.reports) > 1
        self.batch.tally[COMPACTED] += bool(self.compacted)
        self.batch.tally[LATE_MEANWHILE] += self.has_late_record
        self.batch.tally[RETRIED_MEANWHILE] += len(self.new_retries)
        self.batch.tally[REFUSED] += bool(self.unfinished)
        self.batch.tally[EDITED_MEANWHILE] += bool(self.edited)
        self.check_harmless(before, after)
        for report in self.reports:
            self.check_marks(report, before)
        self.check_useful(before, after)


def first_step_of_this_build(batch: Batch) -> int:
    return 1 if batch.number % 4 == 1 else 0


def is_visibly_worse(line: Object) -> bool:
    """Reports whether a number has become null at the same count, or the count has fallen while records are newly rejected."""
    source, kafka = line.get("source"), line.get("kafka")
    if not source or not kafka:
        return False
    if source["count"] == kafka["count"]:
        return any(source.get(name) is None and isinstance(kafka.get(name), int | float) for name in line.get("fields") or [])
    return source["count"] < kafka["count"] and "bad-records" in set(source.get("$warnings", [])) - set(kafka.get("$warnings", []))


def change_topics(histories: list[History], step: int) -> None:
    old = {topic: count for history in histories for topic, count in history.partitions[step - 1].items()} if step else {}
    new = {topic: count for history in histories for topic, count in history.partitions[step].items()}
    harness.delete_topics(old.keys() - new.keys())
    for count in {new[topic] for topic in new.keys() - old.keys()}:
        harness.create_topics([topic for topic in new if topic not in old and new[topic] == count], count, harness.FOR_EVER)
    for topic in [topic for topic in new.keys() & old.keys() if new[topic] > old[topic]]:
        add_partitions(topic, new[topic])


def add_partitions(topic: str, count: int) -> None:
    ADMIN.create_partitions([NewPartitions(topic, count)])[topic].result()
    clients = (PRODUCER, ADMIN)  # Each has its own copy of the metadata.
    harness.until(f"the new partition of {topic}", lambda: all(len(c.list_topics(topic, PATIENCE).topics[topic].partitions) == count for c in clients))


def send(history: History, own: list[Sent], schemas: Registry) -> None:
    """The producers register their schemas in order, beginning with that of the outdated devices."""
    step = own[0].step
    numbers = range(max(sent.schema for sent in own) + 1) if history.case.has("Avro source") else []
    headers = {(topic, n): schemas.register(topic, history.avro_schema(n)) for topic in history.partitions[step] for n in numbers}
    parsed = [fastavro.parse_schema(history.avro_schema(n)) for n in numbers]
    for sent in own:
        record = sent.record
        value = headers[sent.topic, sent.schema] + avro_records.encode(parsed[sent.schema], record.fields) if parsed else json.dumps(record.fields).encode()
        PRODUCER.produce(sent.topic, value, partition=record.partition, timestamp=record.arrival if history.case.has("time field") else record.at)


def play_step(batch: Batch, histories: list[History], step: int, schemas: Registry) -> None:
    change_topics(histories, step)
    for history in histories:
        for number in [number for number, when in history.deleted_schemas.items() if when == step]:
            schemas.delete(history.avro_schema(number))
        batch.deploy(history.versions[step].case, history.spec(step))
        send(history, [sent for sent in history.sent if sent.step == step], schemas)
    kept = [sent for history in histories for sent in history.sent if sent.step <= step and sent.topic in history.partitions[step]]
    campaign.confirm_delivery(Counter((sent.topic, sent.record.partition) for sent in kept))
    if step != UNDEPLOYED:
        batch.run(batch.cases.values(), program=OLD if step < first_step_of_this_build(batch) else AGGRUN)


def in_kafka(trials: list[Trial]) -> list[Results]:
    logs = stored.logs({trial.case.latest_topic(sink) for trial in trials for sink in trial.case.sizes()})
    return [stored.in_kafka(trial.case, logs) for trial in trials]


def play(batch: Batch, seeds: range) -> None:
    trials = [Trial(batch, seed) for seed in seeds]
    batch.tally[UPGRADED] += len(trials) if first_step_of_this_build(batch) else 0
    with registry.running() as schemas:
        batch.environment["AGGRUN_SOURCE_REGISTRY"] = schemas.url
        for step in STEPS:
            play_step(batch, [trial.history for trial in trials], step, schemas)
        before = in_kafka(trials)
        with ThreadPoolExecutor(4) as pool:
            list(pool.map(lambda trial: trial.audit_and_repair(schemas), trials))
    compacted = stored.logs({trial.compacted for trial in trials if trial.compacted})
    for trial, old, new in zip(trials, before, in_kafka(trials)):
        trial.check_worker(old)
        trial.check_compaction(compacted.get(trial.compacted, []))
        trial.judge(old, new)


if __name__ == "__main__":
    outcomes = [LATE_BEFORE_CHANGE, WORSE, REVIEWED, UNREVIEWED, CHANGED, ADDED, WITHDRAWN, OWED, OWED_AFTER_CHANGE, COUNTED_MEANWHILE, REFUSED]
    campaign.main("histories", play, [*events.FEATURES, *THEMES, UPGRADED, *AUDITS, COMPACTED, LATE_MEANWHILE, EDITED_MEANWHILE, RETRIED_MEANWHILE, *outcomes])
