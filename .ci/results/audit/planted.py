"""The audit gives no false pass: it names exactly the results that a planted fault affects, and its repairs work.

Each random case has one fault of plants.py, and is audited alone, which has to end with 2. The printed repairs are run
as they are, and a worker exports their results. Kafka and the table then have to hold what Python computes, and the next
audit has to pass. No command repairs a rejected record, so such a case has to pass with --allow instead. A few
leftover spans and sessions cannot be withdrawn either, and have to be all that the next audit names.

SQL and the backfills of counters and spans have to be marked for review. The repair of any other late record must not be
marked if this build has written all results.
"""

import random
from collections import Counter, defaultdict
from concurrent.futures import ThreadPoolExecutor

import campaign
import generator
import oracle
import plants
import stored
from campaign import Batch, Report, key_of
from generator import BEGIN, CLOSING, END, HOUR, NOON, Case
from oracle import Results
from plants import FAULTS, Fault

REPAIRS = ["--overwrite", "--withdraw", "UPDATE", "DELETE"]
UNVOUCHED = "also audited without vouching for the cut source"
FOR_SCRIPTS = "late records whose repairs must not need review"
UNSAFE = {feature: f"backfills of {feature}, which need review" for feature in ("counters", "spans", "sessions", "top", "lookup")}
AFTER_CUT = oracle.stamp(BEGIN + 5 * HOUR)


def kind_of(seed: int) -> str:
    return list(FAULTS)[seed % len(FAULTS)]


def draw(seed: int, name: str) -> Fault:
    rng = random.Random(f"planted {seed}")
    while True:
        case = generator.draw_case(rng, name)
        fault = FAULTS[kind_of(seed)](rng, case) if oracle.can_be_audited(case, NOON, END) else None
        if fault and oracle.can_be_audited(fault.after, NOON, END):
            return fault


def flags_of(case: Case) -> tuple[str, ...]:
    """Without the user's word that a cut source is complete, a result that differs would only be unchecked."""
    if not plants.is_cut(case):
        return campaign.EVERYTHING
    # Deduplication looks back for days, so its user has to vouch for all the records that were cut.
    return (*campaign.between(NOON, END), "--complete-from", "earliest" if case.has("unique") else AFTER_CUT)


def right_results(case: Case) -> Results:
    return plants.audited(case, oracle.truth(case))


def check_names(batch: Batch, fault: Fault, report: Report) -> None:
    """Checks that a report names the affected results and the rejected records once each, and nothing else."""
    case = fault.after
    named = Counter((key_of(line), line["verdict"]) for line in report.lines)
    owed = Counter(fault.verdicts.items())
    batch.check(case, named == owed, f"the audit leaves out {list(owed - named)[:3]}, and wrongly names {list(named - owed)[:3]}")
    rejected = [(r["topic"], r["partition"], r["offset"], r["code"]) for r in report.summary.get("rejected") or []]
    right_rejected = [(case.name, partition, offset, "bad-records") for partition, offset in fault.rejected]
    batch.check(case, rejected == right_rejected, f"the rejected records are {rejected}, want {right_rejected}")
    batch.check(case, report.code == 2, "the audit passes")

    # The original of a copied row is still equal.
    is_copy = fault.sql.startswith("INSERT")
    unaffected = [key for key in plants.audited(case, oracle.written_by_worker(fault.before)) if is_copy or key not in fault.verdicts]
    counts: dict[str, Counter[str]] = {sink: Counter() for sink in case.sizes()}
    for key, verdict in [*fault.verdicts.items(), *((key, "equal") for key in unaffected)]:
        counts[key.sink][verdict] += 1
    batch.check(case, report.counts() == counts, f"the summary counts {report.counts()}, want {counts}")


def check_values(batch: Batch, fault: Fault, report: Report) -> None:
    """Checks the values that a report shows for the source and for Kafka."""
    case = fault.after
    published = oracle.written_by_worker(fault.before)
    # The source of a second stage is the sink of the first, which has not been repaired yet.
    source = oracle.first_stage(case, with_late=True) | {key: values for key, values in published.items() if key.sink == case.stage}
    for line in report.lines:
        for side, results in {"source": source, "kafka": published}.items():
            want = None if fault.sql.startswith("INSERT") else results.get(key_of(line))
            agrees = not oracle.differing_fields(want, line[side]) if want and line[side] else want == line[side]
            batch.check(case, agrees, f"want {want} for {side} in {line}")
        batch.check(case, not fault.column or line.get("fields") == [fault.column], f"want the field {fault.column} in {line}")
        batch.check(case, not fault.rejected or line.get("warnings") == ["bad-records"], f"want bad-records in {line}")


def needs_vouching(batch: Batch, fault: Fault) -> bool:
    """Reports whether the fault takes a backfill, and every shard has lost records."""
    return not fault.row and not fault.rejected and batch.cut_partitions[fault.after.name] == fault.after.partitions


def is_for_scripts(batch: Batch, fault: Fault) -> bool:
    """Reports whether the fault is a late record that a script has to be able to repair."""
    return fault.is_late_record and batch.writers == "written by this build" and not fault.after.has(*UNSAFE)


def backfills_with(case: Case, command: str, *features: str) -> bool:
    """Reports whether a command is a backfill of a first stage that has one of some features."""
    return case.has(*features) and "--overwrite" in command and campaign.pipeline_of(command) != case.stage


def check_review(batch: Batch, fault: Fault, report: Report) -> None:
    case = fault.after
    for repair in report.repairs:
        if repair["kind"] == "sql" or backfills_with(case, repair["command"], *UNSAFE):
            batch.check(case, repair.get("review") is True, f"SQL and the repairs of {list(UNSAFE)} need review, but this is not marked: {repair}")
        elif is_for_scripts(batch, fault):
            batch.check(case, not repair.get("review"), f"only a late record was added, but its repair is marked for review: {repair}")


def check_unvouched(batch: Batch, fault: Fault) -> None:
    """If nobody vouches for a cut source, a backfill adds warnings. So the audit must not print one that rewrites a result."""
    case = fault.after
    report = batch.audit([case], *campaign.between(NOON, END), *(("--complete-from", AFTER_CUT) if case.has("unique") else ()))
    if not report:
        return
    named = {key_of(line): line["verdict"] for line in report.lines if line["sink"] != case.stage}
    source = plants.audited(case, oracle.first_stage(case, with_late=True))
    owed = {key: "unchecked" for key in fault.verdicts if key.sink != case.stage}
    # After the last result that the source yields, a backfill writes only tombstones, so it may withdraw leftovers there.
    last_start = {key.sink: key.start for key in sorted(source, key=lambda key: key.start)}
    owed |= {key: "extra" for key in owed if named.get(key) == "extra" and key.start > last_start[key.sink]}
    batch.check(case, named == owed and report.code == 2, f"without the user's word, the audit ends with {report.code} and names {named}, want {owed}")
    for repair in report.summary.get("repairs") or []:
        is_first_stage = repair["kind"] == "shell" and case.stage not in repair["command"]
        rewrites = is_first_stage and oracle.within(case, source, *campaign.range_of(case, repair["command"]))
        batch.check(case, "extra" in owed.values() and not rewrites, f"without the user's word, the audit prints {repair['command']}")


def audit_and_repair(batch: Batch, fault: Fault) -> list[str]:
    """Returns the commands of the repairs."""
    case = fault.after
    if fault.row:
        row = dict(stored.in_tables(case, batch.database))[fault.row]
        batch.database.sql(fault.sql.format(table=case.table(fault.row.sink), id=row["aggrun_id"]))
    if needs_vouching(batch, fault):
        check_unvouched(batch, fault)
    report = batch.audit([case], *flags_of(case))
    if not report:
        return []
    check_names(batch, fault, report)
    check_values(batch, fault, report)
    check_review(batch, fault, report)
    for repair in report.repairs:
        command = repair["command"]
        ran = batch.shell(command) if repair["kind"] == "shell" else batch.database.server.psql(batch.database.name, "SET ROLE app;\n" + command)
        batch.check(case, ran.returncode == 0, f"the repair {command} ends with {ran.returncode}: {ran.stderr[-600:]}")
    return [repair["command"] for repair in report.repairs]


def check_table(batch: Batch, case: Case, want: Results) -> None:
    """Compares the repaired rows with the oracle. The columns that the user has retyped may round their values."""
    rows = stored.in_tables(case, batch.database)
    got = plants.audited(case, dict(rows))
    batch.check(case, len(rows) == len(dict(rows)), "after the repairs, the table has a result twice")
    batch.check(case, got.keys() == want.keys(), f"after the repairs, these rows are missing or extra: {list(got.keys() ^ want.keys())[:3]}")
    for key in got.keys() & want.keys():
        row = got[key]
        rounding = {"total": 0.0501, "mean_price": 0.00501}
        rounded = [c for c in rounding if c in case.column_types and row.get(c) is not None and abs(row[c] - want[key][c]) < rounding[c]]
        is_right = set(oracle.differing_fields(want[key], row)) <= set(rounded) and row["window_status"] != "partial"
        batch.check(case, is_right, f"after the repairs, the table has {row}, want {want[key]}")


def check_kept(batch: Batch, fault: Fault) -> None:
    batch.tally["cases with a result that no backfill withdraws"] += 1
    if report := batch.audit([fault.after], *flags_of(fault.after)):
        named = {key_of(line) for line in report.lines}
        batch.check(fault.after, named == fault.kept and report.code == 2, f"after the repairs, the audit names {named}, want {fault.kept}")
        batch.check(fault.after, not report.summary.get("repairs"), f"no repair can help, but the audit prints {report.summary.get('repairs')}")


def play(batch: Batch, seeds: range) -> None:
    faults = [draw(seed, f"{batch.name}-{seed}") for seed in seeds]
    batch.tally.update(map(kind_of, seeds))
    batch.tally.update(f"named as {verdict}" for fault in faults for verdict in fault.verdicts.values())
    for fault in faults:
        batch.deploy(fault.before)
    batch.play_day()
    batch.send(CLOSING + HOUR, CLOSING + 2 * HOUR)
    batch.run(case for case in batch.cases.values() if case.records[-1].late)
    batch.check_kafka("before the audit", oracle.written_by_worker, lambda _, results: oracle.closed(results))
    for fault in faults:
        batch.deploy(fault.after)
    batch.cut_logs()
    batch.tally[UNVOUCHED] += sum(needs_vouching(batch, fault) for fault in faults)

    with ThreadPoolExecutor(4) as pool:
        for fault, commands in zip(faults, pool.map(lambda fault: audit_and_repair(batch, fault), faults)):
            batch.tally[FOR_SCRIPTS] += bool(commands) and is_for_scripts(batch, fault)
            batch.tally.update(UNSAFE[feature] for feature in UNSAFE for command in commands if backfills_with(fault.after, command, feature))
            batch.tally.update(f"repairs with {word}" for word in REPAIRS for command in commands if word in command)
    batch.run(case for case in batch.cases.values() if case.has("export"))
    check_repaired(batch, faults)


def check_repaired(batch: Batch, faults: list[Fault]) -> None:
    repaired = {}
    for fault in faults:
        published = oracle.written_by_worker(fault.before)
        repaired[fault.after.name] = right_results(fault.after) | {key: published[key] for key in fault.kept}
    batch.check_kafka("after the repairs", lambda case: repaired[case.name], plants.audited)

    by_flags = defaultdict(list)
    for fault in faults:
        case = fault.after
        if case.has("export"):
            check_table(batch, case, repaired[case.name])
        if fault.kept:
            check_kept(batch, fault)
        else:
            by_flags[flags_of(case) + (("--allow", "bad-records") if fault.rejected else ())].append(case)
    for flags, cases in by_flags.items():
        batch.check_passes(cases, flags, right_results, right_results)


if __name__ == "__main__":
    campaign.main("planted", play, [*campaign.VARIETY, *FAULTS, UNVOUCHED, FOR_SCRIPTS, *UNSAFE.values(), *(f"repairs with {word}" for word in REPAIRS)])
