"""Follows arrays from each format of a source to each kind of sink, and on to PostgreSQL and Telegraf."""

import json
import os
import random

import guides
import harness
import processes
import readings
import servers
import sinks
from harness import WORK, Object, expect
from postgres import Database, quoted
from readings import NAME, SEVEN, START, Key

DOUBLES = "double precision[]"


def check_sinks(database: Database, count: int, seed: int) -> dict[Key, Object]:
    """Returns the results of the records in Avro."""
    dice = random.Random(seed)
    records = [readings.draw_reading(dice, 400 * i) for i in range(count)]
    operations = [*SEVEN, "count"]
    pipelines = {}
    for source in readings.FORMATS:
        topic = f"{NAME}-{source}"
        readings.send(topic, map(readings.encoder(topic, source), records))
        for form in sinks.FORMATS:
            pipelines[f"{topic}-{form}"] = sinks.pipeline(readings.source(topic, source), operations, f"{topic}-{form}", form)
    harness.run_to_end(sinks.write_spec("formats", pipelines, database), *harness.REGISTRY_FLAGS)

    exact = readings.results_of(records, operations)
    for source in readings.FORMATS:
        want = readings.results_of(records, operations, has_infinity=False) if source == "json" else exact
        for form in sinks.FORMATS:
            sink = f"{NAME}-{source}-{form}"
            sinks.compare(f"{source} to {form}", sinks.read(sink, form), want, form)
            if "export" not in pipelines[sink]:
                continue
            sinks.compare(f"{source} to {form} to PostgreSQL", sinks.read_table(database, sink), want, form)
            types = database.types(quoted(sink))
            expect(all((kind == DOUBLES) == name.endswith("_each") for name, kind in types.items()), f"{sink} has the columns {types}")
    return exact


def check_telegraf(want: dict[Key, Object]) -> None:
    """A file takes the place of InfluxDB. Telegraf turns its metrics into the same lines for both."""
    of_avro = {'"examples"': f'"{NAME}-avro-avro"', "http://localhost:28081": harness.SINK_REGISTRY, '["topic"]': '["site"]'}
    of_lines = {'"telegraf", "telegraf-1m"': f'"{NAME}-avro-influx"'}
    through_telegraf("avro", guides.snippet("exporting-results.md", "toml", "avro_tags", guides.consuming("avro") | of_avro), want)
    through_telegraf("influx", guides.snippet("telemetry-statistics.md", "toml", "database_tag", guides.consuming("influx") | of_lines), want)


def through_telegraf(form: str, config: str, want: dict[Key, Object]) -> None:
    output = WORK / f"telegraf-{form}.lines"
    output.write_text("")
    inputs = config.partition("[[outputs.")[0]
    with servers.telegraf(f"telegraf-{form}", f'{inputs}[[outputs.file]]\nfiles = ["{output}"]\n'):
        harness.until(f"Telegraf to read the results in {form}", lambda: output.read_bytes().count(b"\n") >= len(want), every=0.5)
    sinks.compare(f"{form} through Telegraf", sinks.keyed(map(sinks.from_line, output.read_text().splitlines())), want, "influx")


def check_later_columns(database: Database) -> None:
    """Two topics without a schema share a table. Their first results are written when the worker has met all fields, and so have nulls."""
    later: dict[str, Object] = {"dome": {"temperature": 7.5, "price_each": 2}, "mirror": {"temperature": [1.5, None], "spare": [None]}}
    pipelines = {}
    for site, values in later.items():
        records = [{"at": START * 1000, "site": site}, {"at": (START + 100) * 1000, "site": site} | values]
        readings.send(f"{NAME}-site-{site}", map(json.dumps, records))
    for form in ("avro", "json"):
        source = readings.source(f"{NAME}-site-*", "json") | {"fields": ["*", "*[:]"], "exclude_fields": []}
        pipeline = sinks.pipeline(source, ["max"], f"{NAME}-shared-{form}-{{topic}}", form)
        pipelines[f"{NAME}-shared-{form}"] = harness.short_wait(pipeline) | {"export": f"shared_{form}"}
    spec = sinks.write_spec("columns", pipelines, database)
    columns = {"max_temperature": "double precision", "max_price_each": "double precision", "max_temperature_each": DOUBLES, "max_spare_each": DOUBLES}
    foreseen = processes.run([harness.AGGRUN, "schema", "tables", "-f", spec], env=os.environ | harness.SERVER_VARIABLES).stdout
    expect(all(f'"{name}" {kind},' in foreseen for name, kind in columns.items()), f"the sample records give these tables:\n{foreseen}")

    harness.run_to_end(spec, *harness.REGISTRY_FLAGS, close_open=False)
    want: dict[Key, Object] = {(site, START): {"count": 1} for site in later}
    for form in ("avro", "json"):
        [first] = sinks.decoded(f"{NAME}-shared-{form}-{NAME}-site-mirror", form)
        expect("max_temperature_each" in first, f"the first result in {form} has no null array: {first}")
        sinks.compare(f"null arrays from {form}", sinks.read_table(database, f"shared_{form}"), want, form)

    harness.run_to_end(spec, *harness.REGISTRY_FLAGS)
    want |= {(site, START + 100): {"count": 1} for site in later}
    want["dome", START + 100] |= {"max_temperature": 7.5, "max_price_each": 2}
    want["mirror", START + 100] |= {"max_temperature_each": [1.5, None], "max_spare_each": [None]}
    for form in ("avro", "json"):
        sinks.compare(f"later columns from {form}", sinks.read_table(database, f"shared_{form}"), want, form)
        types = database.types(f"shared_{form}")
        expect(columns.items() <= types.items(), f"the columns from {form} are {types}")
