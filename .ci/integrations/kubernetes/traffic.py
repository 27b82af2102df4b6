"""Sends records to the pipeline of a release, and judges its results by them."""

import collections
import json
import threading
import time

import harness
from harness import expect

STEP = 100  # milliseconds of event time between two records


class Traffic:
    """Sends ten records for each window of a second in the background, during a `with` block."""

    def __init__(self, source: str, sink: str) -> None:
        self.source = source
        self.sink = sink
        self.sent: list[tuple[int, int]] = []  # the event time in milliseconds and the speed of each record
        self.ended = threading.Event()
        self.thread = threading.Thread(target=self.run)

    def __enter__(self) -> Traffic:
        self.thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.ended.set()
        self.thread.join()

    def run(self) -> None:
        producer = harness.producer()
        first = int(time.time()) * 1000
        while not self.ended.wait(STEP / 1000):
            at = first + STEP * len(self.sent)
            speed = len(self.sent)  # No two windows have the same sum.
            producer.produce(self.source, json.dumps({"at": at, "speed": speed}))
            producer.poll(0)
            self.sent.append((at, speed))
        producer.flush(harness.PATIENCE)

    def expect_results(self, when: str) -> None:
        """Waits for the result of a window that has not begun yet, and checks that it and each earlier one was written once."""
        harness.until("the first record", lambda: self.sent)
        awaited = self.sent[-1][0] // 1000 + 1  # The time of a result is the start of its window, in seconds.
        harness.until(f"new results {when}", lambda: any(r["time"] >= awaited for r in harness.results(self.sink)), every=1)

        got = sorted((r["time"], r["count_speed"], r["sum_speed"]) for r in harness.results(self.sink))
        speeds: dict[int, list[int]] = collections.defaultdict(list)
        for at, speed in list(self.sent):
            speeds[at // 1000].append(speed)
        want = [(start, len(values), sum(values)) for start, values in speeds.items() if start <= got[-1][0]]
        expect(got == want, f"{when}: {len(got)} results for {len(want)} windows, which differ in {sorted(set(got) ^ set(want))[:6]}")
        print(f"ok  {when}: results keep coming, and each of {len(want)} windows was written once")
