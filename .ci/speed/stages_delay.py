"""How soon a live second stage writes a window after the first stage has written its last result for that window.

Two workers read four partitions, one of which is empty. The delays are those that a read_committed consumer sees. They
depend on the machine, so they are only printed. The check is that a second stage needs neither a later result nor a
timeout to close a window: a copy of it with `idle: 1h` has to write the last window too.
"""

import collections
import json
import time
from contextlib import closing

import harness
from confluent_kafka import Consumer
from harness import expect
from workers import Recipe, Workers, watch

OPTIONS = harness.options(window=60, windows=5)  # window: its length in seconds
PARTITIONS = 4


class Arrivals:
    """Notes for each sink and window how many clicks its results have, and when the last result arrived."""

    def __init__(self, reader: Consumer) -> None:
        self.reader = reader
        self.clicks: dict[str, collections.Counter[float]] = collections.defaultdict(collections.Counter)
        self.at: dict[str, dict[float, float]] = collections.defaultdict(dict)

    def read(self) -> None:
        while message := self.reader.poll(0.05):
            expect(not message.error(), message.error())
            sink = str(message.topic())
            result = json.loads(message.value() or b"")
            self.clicks[sink][result["time"]] += result.get("clicks", result["count"])
            self.at[sink][result["time"]] = time.monotonic()


def send_live(topic: str, arrivals: Arrivals) -> float:
    """Sends records until shortly before the end of a window, and returns the middle of the last record's window."""
    producer = harness.producer()
    stop = (time.time() // OPTIONS.window + OPTIONS.windows) * OPTIONS.window - 0.5
    while True:
        now = time.time()
        for partition in range(PARTITIONS - 1):
            producer.produce(topic, json.dumps({"page": "home", "ms": 1}), partition=partition, timestamp=int(now * 1000))
        expect(producer.flush(harness.PATIENCE) == 0, "records were not sent")
        if now >= stop:
            return (now // OPTIONS.window + 0.5) * OPTIONS.window
        arrivals.read()


def measure(recipe: Recipe, patient: str, arrivals: Arrivals) -> None:
    last = send_live(recipe.topic, arrivals)

    def has_everything(sink: str) -> bool:
        arrivals.read()
        return last in arrivals.clicks[sink] and arrivals.clicks[sink] == arrivals.clicks[recipe.parts]

    harness.until("the second stage to have all clicks of the first", lambda: has_everything(recipe.whole), every=0)
    delays = [f"{arrivals.at[recipe.whole][window] - at:.1f}" for window, at in sorted(arrivals.at[recipe.parts].items())]
    print(f"    windows of {OPTIONS.window} s, seconds from the first stage to the second: {', '.join(delays)}")
    harness.until("the same with `idle: 1h`", lambda: has_everything(patient), every=0)
    print(f"ok  {len(delays)} windows were closed by the first stage's commits")


def main() -> None:
    recipe = Recipe(harness.unique("stages"), f"{OPTIONS.window}s")
    patient = recipe.topic + "-patient"
    recipe.pipelines[patient] = recipe.pipelines[recipe.whole] | {"idle": "1h", "sink": patient}
    with harness.cleaning_up(recipe.topic):
        recipe.create_topics(PARTITIONS)
        with closing(watch(recipe.pipelines)) as reader, Workers(recipe.spec(), 2) as workers:
            for name, pipeline in recipe.pipelines.items():
                workers.await_owners(name, pipeline["source"]["topics"])
            measure(recipe, patient, Arrivals(reader))


main()
