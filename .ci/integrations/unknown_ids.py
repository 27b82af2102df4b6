"""The part of schemas.py in which a live topic gets records whose schema ids the registry does not know.

The verdict goes by the order of events, so it does not depend on the machine's speed. The delays are only printed.
"""

import json
import re
import time
from collections import Counter

import avro_records
import harness
import servers
import workers
from harness import Object, expect

SCHEMA = {"type": "record", "name": "Reading", "fields": [{"name": "value", "type": "double"}]}
NO_SUCH_ID = 2_000_000_000
RATE = 10  # records a second in each topic


class Live:
    """Three topics with windows of 1 s. The first one gets the unknown ids."""

    def __init__(self, name: str) -> None:
        self.topics = [f"{name}.{n}" for n in range(3)]
        self.sinks = [f"{topic}-sums" for topic in self.topics]
        harness.create_topics(self.topics + self.sinks, 1)
        self.headers = {topic: avro_records.register(topic, SCHEMA) for topic in self.topics}
        self.producer = harness.producer()
        self.reader = workers.watch(self.sinks)
        self.sent: Counter[int] = Counter()  # Each topic has this many records, by the second.
        self.results: dict[str, list[Object]] = {sink: [] for sink in self.sinks}
        self.delays: list[float] = []  # These are the seconds from the end of a window to its result, in the other topics.

    def step(self) -> None:
        """Sends a record to each topic, and reads results until the next ones are due."""
        now = time.time()
        self.sent[int(now)] += 1
        for topic in self.topics:
            self.producer.produce(topic, self.headers[topic] + avro_records.encode(SCHEMA, {"value": 2.0}), timestamp=int(now * 1000))
        self.producer.flush()
        while (left := now + 1 / RATE - time.time()) > 0:
            if message := self.reader.poll(left):
                result = json.loads(message.value() or b"")
                self.results[str(message.topic())].append(result)
                if message.topic() != self.sinks[0]:
                    self.delays.append(time.time() - result["time"] - 0.5)

    def await_windows(self, sinks: list[str], through: float) -> None:
        """Keeps sending until some sinks have the window of a time."""

        def are_written() -> bool:
            self.step()
            return all(self.results[sink] and self.results[sink][-1]["time"] >= int(through) for sink in sinks)

        harness.until(f"the results in {sinks}", are_written, every=0)


def check(name: str, ids: int, to_the_end: bool) -> None:
    """Unless to_the_end is set, the check ends while the topic is still waiting."""
    live = Live(f"{name}-{ids}")
    pipeline = {
        "source": live.topics, "window": "1s", "idle": "off", "operations": ["sum"], "min_sample_size": 1, "start": "earliest",
        "sink": {"topic": "{topic}-sums", "format": "json"},
    }
    spec = harness.write_spec(f"unknown-{ids}", {f"{name}-{ids}": harness.short_wait(pipeline)})
    with workers.Workers(spec, 1, "--listen", "0", *harness.REGISTRY_FLAGS) as fleet:
        live.await_windows(live.sinks, time.time())
        live.await_windows(live.sinks, time.time())
        live.delays.clear()
        live.await_windows(live.sinks, time.time() + 1)
        usual = max(live.delays)

        began = time.time()
        for n in range(ids):
            live.producer.produce(live.topics[0], b"\0" + (NO_SUCH_ID + n).to_bytes(4, "big") + bytes(8))
        live.await_windows(live.sinks[1:], began + 2)
        url = re.findall(r"(http://127\.0\.0\.1:\d+)/metrics", fleet.log("worker0").read_text())[0]
        problems = json.loads(servers.ask(f"{url}/status.json"))["pipelines"][0]["problems"]
        if to_the_end:
            live.await_windows(live.sinks, began + 25)
    live.reader.close()

    print(f"    With unknown ids ({ids}), results of the other topics took up to {max(live.delays):.1f} s, and before that {usual:.1f} s.")
    for sink, results in live.results.items():
        got = [(int(result["time"]), result["count"], result["sum_value"]) for result in results]
        want = [(second, count, 2.0 * count) for second, count in live.sent.items()]
        expect(got == want[: len(got)], f"{sink} has {got}, want {want}")
    subjects = [example["subject"] for problem in problems if problem["code"] == "schema-unusable" for example in problem["examples"]]
    expect(subjects == [f"topic {live.topics[0]}"], f"the other topics have continued only when the problems were {problems}")
    print("ok  the other topics continue with exact results, while the status names the one that waits")
