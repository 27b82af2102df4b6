"""Gives a live worker, under a memory limit, arrays that are just short enough, just too long, and far too long."""

import random
import time

import harness
import readings
import sinks
import workers
from harness import WORK, Object, expect
from postgres import Database, quoted
from readings import NAME, SEVEN, START, Key
from sinks import header

MEMORY = 512_000_000  # A million elements take 8 MB, so this is too little for the six pipelines to keep a dozen such arrays each.
LONGEST = 65_536
LARGE: Key = ("north", START)
# Each source has one pipeline with seven operations, whose first result is too large for its sink, and one with only max.
SINK_OF = {"avro": "avro", "protobuf": "json", "json": "influx"}


def check(database: Database, refused: int, seed: int) -> None:
    dice = random.Random(seed)

    def noise(length: int) -> list[float]:
        """With 12 digits, the longest array still fits in a record of JSON."""
        return [round(dice.random(), 12) for _ in range(length)]

    good = [readings.reading(ms, force=noise(LONGEST), spike=noise(100), ticks=[ms, 1]) for ms in (0, 1)]
    good.append(readings.reading(100_000, force=noise(5)))
    last = readings.reading(300_000)  # This record closes the windows of the others.
    pipelines = {}
    for source, form in SINK_OF.items():
        topic = f"{NAME}-long-{source}"
        encode = readings.encoder(topic, source)
        most = 500_000 if source == "json" else 1_000_000  # as many as fit in a record
        too_long, far_too_long = (encode(readings.reading(200_000, ticks=dice.choices(range(10), k=n))) for n in (LONGEST + 1, most))
        readings.send(topic, [*map(encode, good), too_long, *[far_too_long] * refused, encode(last)])
        pipelines[f"{topic}-seven"] = sinks.pipeline(readings.source(topic, source), SEVEN, f"{topic}-seven", form)
        pipelines[f"{topic}-max"] = sinks.pipeline(readings.source(topic, source), ["max"], f"{topic}-max", "avro")

    log = WORK / "limits.log"
    began = time.monotonic()
    with harness.start(sinks.write_spec("limits", pipelines, database), log, *harness.REGISTRY_FLAGS, "--memory-limit", str(MEMORY)) as worker:
        for name, settings in pipelines.items():
            workers.await_read(name, settings["source"]["topics"])
        tables = [quoted(name) for name, settings in pipelines.items() if "export" in settings]
        harness.until("both rows of each table", lambda: all(database.has(t) and database.sql(f"SELECT count(*) FROM {t}") == "2" for t in tables))
        peak = harness.peak_bytes(worker.pid)
        expect(worker.stop() == 0, f"the worker has failed; see {log}")
    expect(0 < peak < MEMORY, f"the peak is {peak} bytes; see {log}")
    errors = [line for line in log.read_text().splitlines() if "level=ERROR" in line and "code=bad-records" not in line]
    expect(not errors, errors)
    print(f"ok  {len(pipelines)} pipelines have read the long arrays in {time.monotonic() - began:.1f} s, with a peak of {peak // 10**6} MB")

    for name in pipelines:
        reasons = [header(m, "aggrun-error") for m in harness.messages(f"{name}-dead-letter")]
        expect(len(reasons) == 1 + refused and all("ticks" in reason and "65,536" in reason for reason in reasons), f"{name}: {reasons}")
    print(f"ok  each pipeline has {1 + refused} dead letters: {reasons[0]}")

    maxima = readings.results_of(good, ["max"])
    seven = readings.results_of(good, SEVEN)
    for source, form in SINK_OF.items():
        topic = f"{NAME}-long-{source}"
        sinks.compare(f"{LONGEST} elements in {source}", sinks.read(f"{topic}-max", "avro"), maxima, "avro")
        sinks.compare(f"{LONGEST} elements in PostgreSQL", sinks.read_table(database, f"{topic}-max"), maxima, "avro")
        check_large_result(f"{topic}-seven", form, seven)
        expect(any("list-too-large" in line and f"{topic}-seven" in line for line in log.read_text().splitlines()), f"{log} lacks a problem")


def check_large_result(sink: str, form: str, complete: dict[Key, Object]) -> None:
    """In Avro, there is room for the long array of the first operation. As text, even one is too large."""
    left_out = [f"{operation}_force_each" for operation in (SEVEN[1:] if form == "avro" else SEVEN)]
    want = complete | {LARGE: {name: value for name, value in complete[LARGE].items() if name not in left_out}}
    sinks.compare(f"a result that is too large for {form}, and the next one", sinks.read(sink, form), want, form)
    warnings = sorted((header(m, "aggrun-window-end"), header(m, "aggrun-warnings")) for m in harness.messages(sink))
    expect([codes for _, codes in warnings] == ["values-missing", ""], f"{sink} has the warnings {warnings}")
