"""In a chain of pipelines, a repair that needs no review does no harm, and a pass covers the records that decide a result.

Each random chain of chain_events.py is audited alone. Two scripts in turn run the repairs that are not marked for review,
as they are printed. After each, a worker revises and exports what they have written. Every verdict rests on chain_truth.py:

HARM         A value in a sink, an updates topic or a table has changed, and is not the truth.
LOSS         A customer's results add up to less than before and less than the truth, as when an input has moved to
             another window and only one of the two was repaired.
FALSE PASS   An audit has passed, although one of its results is wrong because of a record that it has to read.
USELESS      A late record in a plain and unchanged chain is still uncounted after the repairs.
FALSE ALARM  The audit of a healthy chain has not passed.

The last release, in $OLD, runs the first steps of some chains.
"""

import itertools
import json
import random
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

import campaign
import chain_events
import chain_stored
import chain_truth
import harness
import oracle
from campaign import OLD, PRODUCER, Batch, Report
from chain import CLOSING_STEP, CUSTOMERS, DAY, LATE, LATE_STEP, PAUSES, STEPS, UNDEPLOYED, Audit, Chain, Record, Stage
from chain_stored import SINK, TABLE, UPDATES, Contents, Place
from chain_truth import customer_of
from generator import BEGIN, duration
from harness import AGGRUN, Object
from oracle import Key, Results, agrees
from workers import delete_records

CORRECTED_TOTAL = 0.5  # No records add up to this.
AUDITS = ["audits with a typed range", "audits with --window", "audits with --only", "audits with --no-database", "audits with --complete-from"]
REVIEWED, UNREVIEWED = "repairs that need review", "repairs that need no review"
CHANGED = {kind: f"results in a {kind} that were changed without review" for kind in (SINK, TABLE)} | {UPDATES: "updates without review"}
PASSED, REFUSED = "audits that passed", "audits that had to find a faulty record"
BEYOND = "audits that had to find a faulty record beyond their range"
OWED, OWED_BEFORE_ALERT = "stages that had to be repaired", "stages that had to be repaired although an alert reads them"
HEALTHY, HEALTHY_COUNTERS, HEALTHY_EXPIRED = (f"audits of healthy chains{which}" for which in ("", " with counters", " whose source has expired"))
OUTCOMES = [REVIEWED, UNREVIEWED, *CHANGED.values(), PASSED, REFUSED, BEYOND, OWED, OWED_BEFORE_ALERT, HEALTHY, HEALTHY_COUNTERS, HEALTHY_EXPIRED]


def flags_of(audit: Audit) -> list[str]:
    bounds = campaign.between(audit.begin, audit.end) if audit.end else campaign.EVERYTHING
    window = ["--window", duration(audit.window)] if audit.window else []
    return [*bounds, *window, *(word for name in audit.only for word in ("--only", name)), *audit.more]


def brief(values: Object | None) -> Object | None:
    """Returns the fields of a result that a repair can make right or wrong."""
    return values and {name: v for name, v in values.items() if name in ("count", "total", "booked") or "wave" in name}


def totals(results: Results) -> Counter[tuple[str, int]]:
    """Adds up the results of each customer and window size."""
    found: Counter[tuple[str, int]] = Counter()
    for key, values in results.items():
        found[customer_of(key), key.end - key.start] += values["total"] or 0
    return found


class Outcome(NamedTuple):
    audit: Audit
    report: Report
    contents: Contents  # This is what the audit has found in Kafka and in the tables.


class Trial:
    """A chain, its audits, and the verdict on them."""

    def __init__(self, batch: Batch, seed: int) -> None:
        rng = random.Random(f"chains {seed}")
        chain = None
        while not chain:
            chain = chain_events.draw_chain(rng, f"{batch.name}-{seed}", seed)
        self.batch = batch
        self.chain = chain
        self.right = chain_truth.right_results(chain)
        self.probe = chain_events.draw_probe(rng, chain)
        self.scripts = chain_events.draw_scripts(rng, chain)
        self.corrected_row = chain_events.draw_corrected_row(rng, chain) if chain.corrected else None
        self.outcomes: list[Outcome] = []
        self.story: list[str] = []  # This has the audits and the repairs that were run.
        self.has_repaired = False  # The latest script has run a repair.
        self.failures: dict[str, str] = {}  # This has the first failure of each kind.

    def check(self, holds: object, kind: str, what: str) -> None:
        if not holds:
            self.failures.setdefault(kind, what)

    def places(self, contents: Contents) -> list[tuple[Stage, Place]]:
        """Begins with the table of the last stage, which is where people would notice a wrong value."""
        places = [(stage, Place(stage.name, kind)) for stage in reversed(self.chain.stages.values()) for kind in (TABLE, UPDATES, SINK)]
        return [(stage, place) for stage, place in places if place in contents]

    def latest(self, stage: Stage, contents: Contents) -> Results:
        return contents[Place(stage.name, UPDATES if stage.updates else SINK)]

    def audit(self, audit: Audit, contents: Contents) -> list[Object]:
        """Returns the repairs."""
        self.story.append(f"audit {' '.join(flags_of(audit))}")
        if not (report := self.batch.audit([self.chain], *flags_of(audit))):
            return []
        self.outcomes.append(Outcome(audit, report, contents))
        return report.repairs

    def run_script(self, number: int, contents: Contents) -> None:
        commands = [repair["command"] for repair in self.audit(self.scripts[number], contents) if not repair.get("review")]
        self.has_repaired = bool(commands)
        for command in commands:
            self.story.append("backfill" + command.partition(f"--group {self.batch.name}")[2])
            ran = self.batch.shell(command)
            self.check(ran.returncode == 0, "BROKEN REPAIR", f"{command} ends with {ran.returncode}: {ran.stderr[-600:]}")

    def check_worker(self, written: Contents) -> None:
        """Shows that the truth is what a worker computes.

        A stage that has stopped reading a sink lacks some of its inputs, and an old sink keeps its last partial results.
        """
        want = chain_truth.compute(self.chain, [])
        for stage, place in self.places(written):
            if any(map(self.chain.has_left_sink, self.chain.lineage(stage))):
                continue
            right = want[stage.name]
            got = {key: values for key, values in written[place].items() if values.get("window_status") != "partial"}
            for key in sorted(right | got):
                self.check(agrees(right.get(key), got.get(key)), "WORKER", f"the {place.kind} has {brief(got.get(key))} for {key}, want {right.get(key)}")

    def check_harmless(self, before: Contents, after: Contents) -> None:
        for stage, place in self.places(after):
            old, new, right = before[place], after[place], self.right[stage.name]
            if place.kind == TABLE and stage.name == self.chain.corrected and self.corrected_row:
                right = right | {self.corrected_row: {"total": CORRECTED_TOTAL}}
            for key in sorted(old | new):
                was, now = brief(old.get(key)), brief(new.get(key))
                if was != now:
                    self.batch.tally[CHANGED[place.kind]] += 1
                    self.check(agrees(right.get(key), now), "HARM", f"in the {place.kind}, {key} was {was} and is {now}, but the truth is {right.get(key)}")
            if stage.function == "sum" and not stage.sessions:
                least, remaining = totals(old) & totals(right), totals(new)
                for group, total in least.items():
                    self.check(remaining[group] >= total, "LOSS", f"in the {place.kind} of {stage.name}, {group[0]} had {totals(old)[group]} and has {remaining[group]}, but the truth is {totals(right)[group]}")

    def overlooked(self, audit: Audit, contents: Contents) -> list[tuple[Key, list[Record]]]:
        """Returns the results that lack a record which an audit has to read, whichever of the other faulty records they have."""
        truths = {mended: chain_truth.compute(self.chain, mended) for mended in chain_truth.subsets(self.chain.faulty)}
        found = []
        for stage in self.chain.stages.values():
            owed = {record for record in self.chain.faulty if chain_truth.has_to_read(self.chain, audit, stage, record)}
            latest = self.latest(stage, contents)
            for key in sorted({key for truth in truths.values() for key in truth[stage.name] if chain_truth.vouches_for(audit, stage, key)}):
                versions = {mended: truth[stage.name].get(key) for mended, truth in truths.items()}
                decisive = [record for record in sorted(owed) if any(versions[mended] != versions[mended | {record}] for mended in versions)]
                is_explained = any(agrees(values, latest.get(key)) for mended, values in versions.items() if owed <= mended)
                has_expired = not audit.end and key.start < self.chain.cut
                if decisive and not is_explained and not has_expired:
                    found.append((key, decisive))
        return found

    def check_pass(self, audit: Audit, report: Report, contents: Contents) -> None:
        overlooked = self.overlooked(audit, contents)
        self.batch.tally[PASSED] += report.code == 0
        self.batch.tally[REFUSED] += bool(overlooked)
        is_outside = [not audit.begin <= record.at < audit.end for _, records in overlooked for record in records]
        self.batch.tally[BEYOND] += bool(audit.end and overlooked) and all(is_outside)
        for key, records in overlooked:
            named = [f"{record.fault} at {oracle.stamp(record.at)}" for record in records]
            self.check(report.code != 0, "FALSE PASS", f"audit {' '.join(flags_of(audit))} passes, although {key} is wrong because of {named}")

    def selects_whole_windows(self, audit: Audit) -> bool:
        """Reports whether the range has a window of each size that the user has selected."""
        stages = [stage for stage in self.chain.stages.values() if not audit.only or stage.name in audit.only]
        sizes = [size for stage in stages for size in stage.sizes if audit.window in (0, size)]
        return not audit.end or all(audit.begin + -audit.begin % size + size <= audit.end for size in sizes)

    def check_healthy(self, audit: Audit, report: Report) -> None:
        """Once the source has expired, only an audit of the days that a later stage has computed has to pass.

        A stage that cannot follow the commits of its parent warns of its first day, which fails an audit.
        """
        chain = self.chain
        is_healthy = not chain.faulty and all(chain_truth.is_unchanged(chain, stage) for stage in chain.stages.values())
        trusts_first_stage = audit.window == DAY and DAY not in chain.first.sizes and not audit.more
        is_warned = not all(map(chain.follows, chain.stages.values())) and audit.begin <= BEGIN + DAY
        if not is_healthy or is_warned or not self.selects_whole_windows(audit) or (chain.cut and not trusts_first_stage):
            return
        self.batch.tally[HEALTHY] += 1
        self.batch.tally[HEALTHY_COUNTERS] += chain_events.has_counter(chain)
        self.batch.tally[HEALTHY_EXPIRED] += bool(chain.cut)
        self.check(report.code == 0, "FALSE ALARM", f"audit {' '.join(flags_of(audit))} does not pass: {report.lines[:1]} {report.summary}")

    def is_owed(self, stage: Stage, before: Contents) -> bool:
        """A result that would be the first of its sink needs a review, because that sink may have been renamed."""
        for other in self.chain.stages.values():
            if other in self.chain.lineage(stage) or other.updates == "revise":
                written = before[Place(other.name, SINK)]
                for key in self.right[other.name].keys() - written.keys():
                    if not any(earlier.sink == key.sink and earlier.end <= key.end for earlier in written):
                        return False
        return chain_truth.is_owed_to_scripts(self.chain, stage)

    def check_useful(self, before: Contents, after: Contents) -> None:
        """Only an audit of all stages, sizes and tables owes a repair, and only if its range has whole windows of them all."""
        audit, stages = self.scripts[-1], list(self.chain.stages.values())
        longest = max(size for stage in stages for size in stage.sizes)
        if audit.only or audit.window or audit.more or audit.begin % longest or audit.end % longest:
            return
        last = self.outcomes[-1].report
        owed = [stage for stage in stages if self.is_owed(stage, before)]
        for stage, place in self.places(after):
            if stage not in owed or (place.kind == SINK and stage.updates == "revise"):
                continue
            right = self.right[stage.name]
            keys = [key for key in sorted(right | after[place]) if chain_truth.vouches_for(audit, stage, key)]
            if place.kind != TABLE and any(not agrees(right.get(key), before[place].get(key)) for key in keys):
                self.batch.tally[OWED] += 1
                self.batch.tally[OWED_BEFORE_ALERT] += any(reader.above or reader.only_silence for reader in self.chain.readers(stage))
            for key in keys:
                got = brief(after[place].get(key))
                self.check(agrees(right.get(key), got), "USELESS", f"the {place.kind} still has {got} for {key}, want {right.get(key)}: {last.repairs}")
        if owed == stages:
            self.check(last.code == 0, "FALSE ALARM", f"after the repairs, the audit does not pass: {last.lines[:1]} {last.summary}")

    def judge(self, history: list[Contents]) -> None:
        """The history has the contents before the scripts, and after each of them."""
        for before, after in itertools.pairwise(history):
            self.check_harmless(before, after)
        for audit, report, contents in self.outcomes:
            uses = [audit.end, audit.window, audit.only, "--no-database" in audit.more, "--complete-from" in audit.more]
            self.batch.tally.update(name for name, is_used in zip(AUDITS, uses) if is_used)
            self.batch.tally.update(REVIEWED if repair.get("review") else UNREVIEWED for repair in report.repairs)
            self.check_pass(audit, report, contents)
            self.check_healthy(audit, report)
        if self.chain.name not in self.batch.failed:  # Otherwise an audit has not finished.
            self.check_useful(history[0], history[-1])
        failures = [f"{kind}: {what[:900]}" for kind, what in self.failures.items()]
        self.batch.check(self.chain, not failures, "\n    ".join(["", *failures, *self.story]))


def step_of(record: Record) -> int:
    return LATE_STEP if record.fault == LATE else next(step for step, pause in enumerate(PAUSES) if record.at < pause)


def worker_command(chain: Chain, step: int) -> tuple[str, ...]:
    """Returns the program and its flags. A stage that switches to another topic has no offsets there, so it has to resume."""
    switches = step > 0 and any(chain.has_left_sink(s, step) and not chain.has_left_sink(s, step - 1) for s in chain.stages.values())
    flags = ["--resume-from-sink"] * switches + ["--close-open"] * (step == CLOSING_STEP)
    return (OLD if step < chain.upgrade else AGGRUN, *flags)


def play_step(batch: Batch, chains: list[Chain], step: int) -> None:
    for chain in chains:
        batch.write_spec(chain, chain.spec(step))
        for record in chain.records:
            if step_of(record) == step:
                PRODUCER.produce(chain.name, json.dumps(record.fields()).encode(), partition=0, timestamp=record.at)
    campaign.confirm_delivery(Counter((chain.name, 0) for chain in chains for record in chain.records if step_of(record) <= step))
    if step != UNDEPLOYED:
        for command in sorted({worker_command(chain, step) for chain in chains}):
            batch.run([chain for chain in chains if worker_command(chain, step) == command], *command[1:], program=command[0])


def meddle(batch: Batch, trial: Trial) -> None:
    """Does what happens outside aggrun: retention cuts the source, and a person corrects a row."""
    chain = trial.chain
    if chain.cut:
        delete_records(chain.name, {0: sum(record.at < chain.cut for record in chain.records)})
    if row := trial.corrected_row:
        window = f"window_start = '{oracle.stamp(row.start)}' AND window_end = '{oracle.stamp(row.end)}'"
        update = f"UPDATE {chain.stages[chain.corrected].table} SET total = {CORRECTED_TOTAL} WHERE {window} AND customer = '{customer_of(row)}'"
        harness.expect(batch.database.sql(update + " RETURNING 1") == "1", f"{update} does not change one row")


def play(batch: Batch, seeds: range) -> None:
    trials = [Trial(batch, seed) for seed in seeds]
    chains = [trial.chain for trial in trials]
    batch.tally.update(feature for chain in chains for feature in chain.features)
    (batch.folder / "prices.csv").write_text("customer,price\n" + "".join(f"{customer},1\n" for customer in [*CUSTOMERS, "ghost", "last"]))
    harness.create_topics([chain.name for chain in chains], 1, harness.FOR_EVER)
    for step in STEPS:
        play_step(batch, chains, step)
        if step == CLOSING_STEP:
            written = chain_stored.contents(chains, batch.database)
    for trial in trials:
        trial.check_worker(written)
        meddle(batch, trial)
    history = [chain_stored.contents(chains, batch.database)]
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda trial: trial.audit(trial.probe, history[-1]), trials))
        for number in range(len(trials[0].scripts)):
            list(pool.map(Trial.run_script, trials, itertools.repeat(number), itertools.repeat(history[-1])))
            repaired = [trial for trial in trials if trial.has_repaired]
            batch.run(trial.chain for trial in repaired)
            history.append(chain_stored.contents(chains, batch.database))
        list(pool.map(lambda trial: trial.audit(trial.scripts[-1], history[-1]), repaired))
    for trial in trials:
        trial.judge(history)


if __name__ == "__main__":
    campaign.main("chains", play, [*chain_events.FEATURES, *AUDITS, *OUTCOMES])
