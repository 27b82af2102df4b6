"""Draws the history of a generated case, in which the spec, its table, the topics and the schemas change between runs.

A history has six steps. In each, at most one event happens, some late records arrive, and the day continues until the next
pause. The worker then runs, except in the last step, so the event of that step is not deployed when the audit begins.

    steps 0 to 2   end at random pauses, seven minutes after a full hour
    step 3         ends with the records that close all windows of the day
    steps 4 and 5  have nothing but their event and their late records
"""

import random
import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from functools import partial

import generator
import oracle
from generator import BEGIN, CLOSING, CUSTOMERS, END, HOUR, MINUTE, Case, Plan, Record
from harness import Object

STEPS = range(6)
UNDEPLOYED = STEPS[-1]
LEFT_OUT = ["spans", "revisions", "cut source", "cut results", "own column types"]  # Histories lack these features of the generator.
FEATURES = [*(feature for feature in generator.FEATURES if feature not in LEFT_OUT), "Avro source", "dated table", "shared sink", "pattern"]
FILTERS: dict[str, Callable[[Object], bool]] = {
    "": lambda _: True,
    'status != "void"': lambda fields: fields["status"] != "void",
    "price >= 15": lambda fields: fields["price"] >= 15,
    'item != "tea"': lambda fields: fields["item"] != "tea",
    'customer != "acme"': lambda fields: fields["customer"] != "acme",
}
AVRO_TYPES = {
    "id": "string", "at": "long", "customer": "string", "region": ["null", "long"], "status": "string",
    "price": "double", "tip": ["null", "long"], "item": "string", "meter": "long",
}


@dataclass(frozen=True)
class Version:
    """A spec with its lookup table, and the topics that it reads. Its case has no records."""

    case: Case
    topics: tuple[str, ...]
    where: str
    value_fields: tuple[str, ...] = ("v",)  # The value of a record is the first of these fields that it has.
    scale: int = 1  # This multiplies the aggregates of the value.
    scaled_in: str = "arguments"  # The other places are "results" and "derive".
    stage_scale: int = 1


@dataclass(frozen=True)
class Sent:
    record: Record
    step: int
    topic: str
    schema: int  # This numbers the producer's Avro schemas. Number 0 is that of a few outdated devices.


@dataclass
class History:
    case: Case  # This has the features and the events, and the ordinary records before they are given their topics.
    pauses: list[int]  # The records of each step arrive before its pause.
    versions: list[Version]  # Each step has one.
    partitions: list[dict[str, int]]  # For each step, this has the topics that exist.
    sent: list[Sent] = field(default_factory=list)
    schemas: list[str] = field(default_factory=lambda: ["v", "v"])  # This is the name of the value in each schema.
    deleted_schemas: dict[int, int] = field(default_factory=dict)  # This maps each to the step of its deletion.
    deleted_topics: dict[str, int] = field(default_factory=dict)
    retries: list[Record] = field(default_factory=list)  # These went to another partition than their originals.
    sore: list[Record] = field(default_factory=list)  # Some late records are aimed at the windows of these.

    @property
    def step(self) -> int:
        """The step that is being drawn."""
        return len(self.versions) - 1

    @property
    def version(self) -> Version:
        return self.versions[-1]

    @property
    def now(self) -> int:
        """The time at which the step that is being drawn begins."""
        return self.pauses[self.step - 1] if self.step else BEGIN

    def edit(self, **changes: object) -> bool:
        self.versions[-1] = replace(self.version, **changes)  # type: ignore[arg-type]
        return True

    def topic(self, number: int) -> str:
        return f"{self.case.name}-in-{number}"

    def live_topics(self) -> list[str]:
        """Returns the topics that exist and are read."""
        return [topic for topic in self.version.topics if topic not in self.deleted_topics]

    def produce(self, record: Record, topic: str, partition: int | None = None) -> None:
        """Sends a record as the producer writes them by now. A key decides the partition."""
        if partition is None:
            partition = list(generator.REGIONS).index(record.fields["customer"]) % self.partitions[-1][topic]
        fields = {self.schemas[-1] if name == "v" else name: value for name, value in record.fields.items()}
        self.sent.append(Sent(replace(record, partition=partition, fields=fields), self.step, topic, len(self.schemas) - 1))

    def unused_time(self, at: int) -> int:
        """No two events share a time, so that the last one of a window is well defined."""
        used = {record.at for record in self.case.records} | {sent.record.at for sent in self.sent}
        return next(time for time in range(at, at + HOUR) if time not in used)

    def avro_schema(self, number: int) -> Object:
        fields = [{"name": name, "type": kind} for name, kind in (AVRO_TYPES | {self.schemas[number]: "double"}).items()]
        return {"type": "record", "name": "Sale", "doc": f"Version {number} of {self.case.name}", "fields": fields}

    def spec(self, step: int) -> Object:
        version = self.versions[step]
        case = version.case
        pipelines = generator.pipelines_spec(case)
        first = pipelines[case.name]
        source = first["source"]
        source.pop("where", None)
        source |= {"where": version.where} if version.where else {}
        if case.has("Avro source"):
            del source["format"]
        if case.has("dated table"):
            source["lookup"]["plan"]["since"] = "since"
        if case.has("pattern"):
            excluded = [topic for topic in self.partitions[step] if topic not in version.topics]
            source |= {"topics": f"{case.name}-in-*"} | ({"exclude": excluded} if excluded else {})
        else:
            source["topics"] = [topic for topic in version.topics if topic in self.partitions[step]]

        value = version.value_fields[0] if len(version.value_fields) == 1 else f"({' ?? '.join(version.value_fields)})"
        scaled = f" * {version.scale}" if version.scale != 1 else ""
        if version.scaled_in == "derive":
            source["derive"] = {"scaled": value + scaled}
        argument = {"arguments": value + scaled, "results": value, "derive": "scaled"}[version.scaled_in]
        for name, formula in first["aggregates"].items():
            edited, uses = re.subn(r"\bv\b", argument, formula)
            first["aggregates"][name] = edited + (scaled if uses and version.scaled_in == "results" else "")
        if version.stage_scale != 1:
            second = pipelines[case.stage]
            second["aggregates"] = {name: f"{formula} * {version.stage_scale}" for name, formula in second["aggregates"].items()}
        return pipelines


# An event returns False if it does not suit the history.
Event = Callable[[random.Random, History], bool]


def rename_field(rng: random.Random, history: History) -> bool:
    """The spec follows the producer, and sometimes still reads the old name too."""
    history.schemas.append(name := f"amount{history.step}")
    return history.edit(value_fields=(name, *history.version.value_fields) if rng.random() < 0.25 else (name,))


def edit_formula(rng: random.Random, history: History) -> bool:
    return history.edit(scale=history.version.scale + 1, scaled_in=rng.choice(["arguments", "results", "derive"]))


def edit_stage(_: random.Random, history: History) -> bool:
    return history.case.has("two stages") and history.edit(stage_scale=history.version.stage_scale + 1)


def edit_filter(rng: random.Random, history: History) -> bool:
    return history.edit(where=rng.choice([where for where in FILTERS if where != history.version.where]))


def edit_selection(rng: random.Random, history: History) -> bool:
    case = history.version.case
    if case.has("top"):
        return history.edit(case=replace(case, winners=3 - case.winners))
    return case.has("having") and history.edit(case=replace(case, least_count=rng.choice([n for n in (1, 2, 3) if n != case.least_count])))


def edit_table(rng: random.Random, history: History, dated: bool) -> bool:
    """A customer gets another factor, and perhaps another tier. A dated row may begin in the past or in the future."""
    case = history.version.case
    if not case.has("lookup") or case.has("dated table") != dated:
        return False
    since = rng.randrange(BEGIN, END, MINUTE) if dated else 0
    plan = Plan(rng.choice(CUSTOMERS[:3]), since, rng.choice(["gold", "basic", "platinum"]), 20 + history.step)
    return history.edit(case=replace(case, edited_plans=[*case.edited_plans, plan]))


def revert(_: random.Random, history: History) -> bool:
    """Takes back the edit of the previous step."""
    history.versions[-1] = history.versions[-3]
    return True


def delete_schema(rng: random.Random, history: History) -> bool:
    """The registry loses the producer's first schema, or one that only two records have used.

    A worker stops if it cannot read a record of an open window again, so only records of closed windows are affected.
    """
    case = history.case
    if not case.has("Avro source") or history.deleted_schemas or (case.has("sessions") and history.now < CLOSING):
        return False
    first = [i for i, sent in enumerate(history.sent) if sent.schema == 1]
    closed = [i for i in first if history.sent[i].record.arrival < history.now - max(case.sizes().values()) - 10 * MINUTE]
    if closed == first and len(history.schemas) > 2 and rng.random() < 0.7:
        history.deleted_schemas[1] = history.step
        return True
    if len(closed) < 2:
        return False
    for i in rng.sample(closed, 2):
        history.sent[i] = replace(history.sent[i], schema=0)
        history.sore.append(history.sent[i].record)
    history.deleted_schemas[0] = history.step
    return True


def delete_topic(rng: random.Random, history: History) -> bool:
    """A spec that names the topic is edited at the same time. Either way, the records still belong in their windows."""
    if len(history.live_topics()) < 2:
        return False
    topic = rng.choice(history.live_topics())
    history.deleted_topics[topic] = history.step
    del history.partitions[-1][topic]
    return True


def remove_topic(rng: random.Random, history: History) -> bool:
    """The topic stays in Kafka, and keeps receiving records."""
    if len(history.live_topics()) < 2:
        return False
    removed = rng.choice(history.live_topics())
    return history.edit(topics=tuple(topic for topic in history.version.topics if topic != removed))


def add_topic(rng: random.Random, history: History) -> bool:
    """The new topic may begin with records from before it was added."""
    if history.case.has("shard: partition"):
        return False
    topic = history.topic(10 + history.step)
    history.partitions[-1][topic] = rng.randint(1, 2)
    for at in sorted(rng.randrange(BEGIN, min(history.now - 10 * MINUTE, END)) for _ in range(rng.choice([0, 6, 6]))):
        record = generator.draw_record(rng, history.case, rng.choice(CUSTOMERS), history.unused_time(at))
        history.produce(replace(record, late=True), topic)
    return history.edit(topics=(*history.version.topics, topic))


def add_partition(rng: random.Random, history: History, with_retry: bool) -> bool:
    """A producer sends a record again, and its key now leads to the new partition."""
    topic = rng.choice(history.live_topics())
    own = [sent for sent in history.sent if sent.topic == topic and sent.schema not in history.deleted_schemas and sent.record.fields["customer"] in CUSTOMERS]
    if with_retry and (not own or not history.case.has("unique") or history.case.has("shard: partition")):
        return False
    history.partitions[-1][topic] += 1
    if with_retry:
        original = rng.choice([rng.choice(own), rng.choice(own), own[-1]])  # The windows of the last record may still be open.
        retry = replace(original.record, arrival=history.now, partition=history.partitions[-1][topic] - 1, late=True)
        history.sent.append(replace(original, record=retry, step=history.step))
        history.retries.append(retry)
        history.sore.append(retry)
    return True


EDITS: dict[str, Event] = {
    "edited formula": edit_formula,
    "edited filter": edit_filter,
    "edited undated table": partial(edit_table, dated=False),
    "edited dated table": partial(edit_table, dated=True),
    "edited having or top": edit_selection,
    "edited second stage": edit_stage,
    "removed topic": remove_topic,
}
EVENTS: dict[str, Event] = EDITS | {
    "renamed field": rename_field,
    "deleted schema": delete_schema,
    "deleted topic": delete_topic,
    "added topic": add_topic,
    "added partition": partial(add_partition, with_retry=False),
    "retry in a new partition": partial(add_partition, with_retry=True),
}
REVERTED, NOT_DEPLOYED, UNEVENTFUL = "reverted edit", "edit that was not deployed", "no event"
THEMES = [*EVENTS, REVERTED, NOT_DEPLOYED, UNEVENTFUL]  # The seeds take these in turn.


def draw_schedule(rng: random.Random, theme: str) -> dict[int, str]:
    """Returns the events that a theme needs, by their steps."""
    step = rng.choices(STEPS, [0, 5, 5, 3, 1, 1])[0]
    if theme == REVERTED:
        step = min(step, UNDEPLOYED - 1)
        return {step: rng.choice(list(EDITS)), step + 1: REVERTED}
    if theme == NOT_DEPLOYED:
        return {UNDEPLOYED: rng.choice(list(EDITS))}
    return {} if theme == UNEVENTFUL else {step: theme}


def send_late_records(rng: random.Random, history: History) -> None:
    """They fall anywhere in the past, beside the latest pause, after the last one, and into the windows that are sore."""
    past = min(history.now - 10 * MINUTE, END)
    times = [rng.randrange(BEGIN, past), rng.choice(history.pauses[:3]) + rng.randrange(-HOUR, HOUR)]
    aims = [(at, rng.choice([*CUSTOMERS[:3], "ghost"])) for at in times if rng.random() < 0.4]
    if history.step == UNDEPLOYED - 1:
        aims += [(rng.randrange(begin, END), rng.choice([*CUSTOMERS[:3], "ghost"])) for begin in (BEGIN, history.pauses[2], END - 4 * HOUR)]
        # Two records raise the count of a window that has lost one.
        aims += [(record.at, record.fields["customer"]) for record in history.sore for _ in range(rng.randint(0, 2))]
    for at, customer in aims:
        if at < past:
            send_late_record(rng, history, customer, at)


def send_late_record(rng: random.Random, history: History, customer: str, at: int) -> None:
    record = generator.draw_record(rng, history.case, customer, history.unused_time(at))
    topic = rng.choice(history.live_topics())
    # The new shard of an added partition has written no windows, so it would not regard the record as late.
    partition = list(generator.REGIONS).index(customer) % history.case.partitions if history.case.has("shard: partition") else None
    history.produce(replace(record, arrival=history.now, late=True), topic, partition)


def draw_sequel(rng: random.Random, history: History) -> History:
    """Returns a history that has one more late record. It is near an earlier one, where a repair is likely to count it."""
    sequel = replace(history, sent=list(history.sent))
    past = min(history.now - 10 * MINUTE, END)
    near = rng.choice([sent.record.at for sent in history.sent if sent.record.late] or [rng.randrange(BEGIN, past)])
    at = min(max(near + rng.randrange(-10, 10) * MINUTE, BEGIN), past - MINUTE)
    send_late_record(rng, sequel, rng.choice([*CUSTOMERS[:3], "ghost"]), at)
    return sequel


def draw_retry(rng: random.Random, history: History, aims: Sequence[tuple[int, int]]) -> History:
    """Returns a history in which a record is sent again to another partition, if it can be. It prefers those of some periods."""
    counts = history.partitions[-1]
    originals = [sent for sent in history.sent if sent.topic in history.live_topics() and counts[sent.topic] > 1 and sent.schema not in history.deleted_schemas]
    if not history.case.has("unique") or not originals:
        return history
    original = rng.choice([sent for sent in originals if any(start <= sent.record.at < end for start, end in aims)] or originals)
    retry = replace(original.record, arrival=history.now, partition=(original.record.partition + 1) % counts[original.topic], late=True)
    return replace(history, sent=[*history.sent, replace(original, record=retry, step=history.step)], retries=[*history.retries, retry])


def draw_price_edit(rng: random.Random, history: History) -> Case:
    """Gives each customer a new factor. In a dated table, it begins after all records, so no window of the day may get it."""
    case = history.version.case
    since = CLOSING + 24 * HOUR if case.has("dated table") else 0
    plans = [Plan(customer, since, case.plan(customer, since).tier, rng.randrange(30, 40)) for customer in CUSTOMERS[:3]]
    return replace(case, edited_plans=[*case.edited_plans, *plans])


def send_ordinary_records(rng: random.Random, history: History) -> None:
    """Continues the day until the next pause. One more record in each partition then decides which windows close."""
    pause = history.pauses[history.step]
    originals = {sent.record.fields["id"]: sent for sent in history.sent}
    for record in history.case.records:
        if not history.now <= record.arrival < pause:
            continue
        if not (original := originals.get(record.fields["id"])):
            history.produce(record, rng.choice(list(history.partitions[-1])))
            originals[record.fields["id"]] = history.sent[-1]
        elif original.topic in history.partitions[-1] and original.schema not in history.deleted_schemas:
            history.sent.append(replace(original, record=replace(original.record, arrival=record.arrival), step=history.step))
    for topic, count in history.partitions[-1].items():
        for partition in range(count):
            at = history.unused_time(pause - 1000)
            record = generator.draw_record(rng, history.case, f"last{partition % 3}", at, price=50.0, item="42")
            history.produce(replace(record, arrival=at), topic, partition)


def draw_beginning(rng: random.Random, name: str) -> History | None:
    case = generator.draw_case(rng, name)
    if case.has("spans", "revisions"):
        return None
    case.features -= set(LEFT_OUT)
    # docs/reference/exceptions.md has the reason why the counters of sessions take no dated table.
    is_dated = case.has("lookup") and not (case.has("counters") and case.has("sessions"))
    is_shared = not case.has("shard: partition")
    for feature, probability in {"Avro source": 0.3, "dated table": 0.5 * is_dated, "shared sink": 0.4 * is_shared, "pattern": 0.5 * is_shared}.items():
        if rng.random() < probability:
            case.features.add(feature)
    case.records = [record for record in case.records if record.at < END]
    pauses = [BEGIN + hour * HOUR + 7 * MINUTE for hour in sorted(rng.sample(range(2, 18), 3))] + [CLOSING + n * MINUTE for n in range(3)]
    history = History(case, pauses, [], [])
    topics = tuple(history.topic(number) for number in range(rng.randint(2, 3) if case.has("shared sink") else 1))
    history.versions.append(Version(replace(case, records=[]), topics, 'status != "void"' if case.has("where") else ""))
    history.partitions.append(dict.fromkeys(topics, case.partitions))
    return history


def draw_history(rng: random.Random, name: str, theme: str) -> History | None:
    """Returns None if the case that it has drawn does not suit the theme."""
    if not (history := draw_beginning(rng, name)):
        return None
    schedule = draw_schedule(rng, theme)
    happened = {theme}
    send_ordinary_records(rng, history)
    for step in STEPS[1:]:
        history.versions.append(history.version)
        history.partitions.append(dict(history.partitions[-1]))
        if step == 1 and rng.random() < 0.7:
            history.schemas.append("v")  # The producer moves on to a schema with the same fields.
        if step in schedule:
            if not (EVENTS | {REVERTED: revert})[schedule[step]](rng, history):
                return None
            happened.add(schedule[step])
        elif theme != UNEVENTFUL and rng.random() < (0.3 if step <= 3 else 0.05):
            other = rng.choice(list(EVENTS))
            happened |= {other} if EVENTS[other](rng, history) else set()
        send_late_records(rng, history)
        send_ordinary_records(rng, history)
    history.case.features.update(happened)  # The cases of all versions share this set.
    return history


def limit_count(rng: random.Random, history: History) -> None:
    """May give having an upper bound, which a spec with updates cannot have. Late records then push some results past it."""
    case = history.case
    if not case.has("having") or case.has("partials") or rng.random() < 0.2:
        return
    results = oracle.rows_by_result(case, case.size, oracle.counted_rows(case, with_late=True))
    counts = sorted(map(len, results.values()))
    most_count = max(counts[len(counts) * 9 // 10], 3)  # An edit may raise the lower bound to 3.
    for bounded in [case, *(version.case for version in history.versions)]:
        bounded.most_count = most_count
    at_bound = [results[key][0] for key in sorted(results, key=lambda key: key.end) if len(results[key]) == most_count]
    for row in at_bound[-2:]:
        send_late_record(rng, history, row["customer"], row["at"])
