"""Reads what Kafka and PostgreSQL hold of some chains, without the help of aggrun."""

import json
from typing import NamedTuple

import harness
import stored
from chain import Chain, Stage
from chain_truth import key_of
from confluent_kafka import Message
from harness import expect
from oracle import Results
from postgres import Database

SINK, UPDATES, TABLE = "sink", "updates topic", "table"


class Place(NamedTuple):
    stage: str
    kind: str


Contents = dict[Place, Results]  # Each place has the results of all sinks that its stage has ever had.


def latest_versions(sink: str, log: list[Message]) -> Results:
    found: Results = {}
    for message in log:
        [customer] = json.loads(message.key() or b"")
        if (value := message.value()) is None:
            found.pop(key_of(sink, stored.withdrawn_window(message), customer), None)
            continue
        values = json.loads(value)
        start, end = (round((values["time"] + side * values["window_size"] / 2) * 1000) for side in (-1, 1))
        found[key_of(sink, (start, end), customer)] = values
    return found


def sinks_of(stage: Stage) -> list[str]:
    return [stage.sink(size, renamed) for size in stage.sizes for renamed in {False, stage.renamed}]


def in_tables(stages: list[Stage], database: Database) -> Contents:
    found: Contents = {Place(stage.name, TABLE): {} for stage in stages}
    selects = [f"SELECT '{stage.name}' AS stage, to_jsonb(t) AS contents FROM {stage.table} t" for stage in stages]
    for selected in database.select(" UNION ALL ".join(selects)) if stages else []:
        row, rows = selected["contents"], found[Place(selected["stage"], TABLE)]
        key = key_of(row["aggrun_sink"], stored.window_of_row(row), row["customer"])
        expect(key not in rows, f"a table has two rows for {key}")
        rows[key] = row
    return found


def contents(chains: list[Chain], database: Database) -> Contents:
    stages = [stage for chain in chains for stage in chain.stages.values()]
    suffixes = {SINK: "", UPDATES: "-updates"}
    logs = stored.logs({sink + suffix for stage in stages for sink in sinks_of(stage) for suffix in suffixes.values()} & harness.topics())
    found = in_tables([stage for stage in stages if stage.export], database)
    for stage in stages:
        for kind in [SINK, UPDATES] if stage.updates else [SINK]:
            of_sinks = [latest_versions(sink, logs.get(sink + suffixes[kind], [])) for sink in sinks_of(stage)]
            found[Place(stage.name, kind)] = {key: values for results in of_sinks for key, values in results.items()}
    return found
