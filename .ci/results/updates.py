"""Kills two workers again and again while a tenth of the devices deliver an hour late.

The last version of each window must equal a backfill, and Python's sums. The sinks must equal those of a pipeline
without updates. No partial result may have a lower count than the one before, or follow a final one.
"""

import json
import random
import threading
import time
from collections import Counter, defaultdict
from pathlib import Path

import harness
from harness import WORK, Object, expect

OPTIONS = harness.options(devices=100, kills=20)
NAME = harness.unique("updates")
SITES, PARTITIONS, HOUR = [f"{NAME}-{site}" for site in "ab"], 2, 3_600_000
SIZES = {"5s": 5000, "1m": 60_000}
OFFLINE = range(OPTIONS.devices // 10)

Window = tuple[int, int]  # device, start in ms


def pipeline(sink: str, **more: object) -> Object:
    return {
        "source": {"topics": SITES, "format": "json", "time": {"field": "at", "unit": "ms"}}, "group_by": "device", "idle": "off",
        "window": {"size": "5s", "grace": "1s"}, "rollups": "1m", "aggregates": {"total": "sum(x)", "mean": "mean(x / 7)", "median": "median(x)"},
        "sink": {"topic": f"{{topic}}-{sink}-{{size}}", "partitions": 2},
    } | more


class Devices:
    """Sends readings, and knows the count and the sum of each window. Each site has every other device."""

    def __init__(self) -> None:
        self.dice, self.producer, self.stop = random.Random(1), harness.producer(), threading.Event()
        self.truth: dict[tuple[str, str], dict[Window, list[int]]] = defaultdict(lambda: defaultdict(lambda: [0, 0]))

    def send(self, device: int, at: int, stamp: int) -> None:
        site, x = SITES[device % 2], self.dice.randrange(1000)
        self.producer.produce(site, json.dumps({"device": device, "at": at, "x": x}), partition=device // 2 % PARTITIONS, timestamp=stamp)
        for name, size in SIZES.items():
            window = self.truth[site, name][device, at // size * size]
            window[:] = window[0] + 1, window[1] + x

    def send_history(self) -> None:
        """The devices that are offline have stopped an hour ago, in the middle of a window."""
        now = int(time.time() * 1000)
        for at in range(now - HOUR - 120_000, now, 30_000):
            for device in range(OPTIONS.devices):
                if device not in OFFLINE or at < now - HOUR:
                    self.send(device, at, at)
        self.producer.flush()

    def send_live(self) -> None:
        while not self.stop.wait(0.3):
            now = int(time.time() * 1000)
            for device in range(OPTIONS.devices):
                self.send(device, now - HOUR if device in OFFLINE else now, now)
            self.producer.flush()


def flags(instance: str) -> list[str]:
    return ["--group", NAME, "--instance", instance, "--session-timeout", "6s"]


def statuses(site: str) -> Counter[str]:
    return Counter(r["window_status"] for r in harness.results(f"{site}-live-5s-updates"))


def disturb(spec: Path, devices: Devices) -> None:
    """Ends with a kill of both workers, once they have written partial and revised results."""
    workers, dice = {name: harness.start(spec, WORK / f"{name}.log", *flags(name)) for name in ("one", "two")}, random.Random(2)
    sender = threading.Thread(target=devices.send_live)
    sender.start()
    try:
        for _ in range(OPTIONS.kills):
            time.sleep(dice.uniform(2, 6))
            name = dice.choice(list(workers))
            workers[name].expect_running()
            workers[name].kill()
            workers[name] = harness.start(spec, WORK / f"{name}.log", *flags(name))
        harness.until("partial and revised results", lambda: all({"partial", "revised"} <= statuses(site).keys() for site in SITES), every=1)
    finally:
        devices.stop.set()
        sender.join()
        for worker in workers.values():
            worker.kill()


def window_of(result: Object) -> Window:
    return result["device"], round((result["time"] - result["window_size"] / 2) * 1000)


def once(topic: str) -> dict[Window, Object]:
    found = harness.results(topic)
    expect(len({window_of(r) for r in found}) == len(found), f"{topic} has a window twice")
    return {window_of(r): r for r in found}


def judge(site: str, size: str, truth: dict[Window, list[int]], seen: Counter[str]) -> None:
    topic, last, finals = f"{site}-live-{size}-updates", dict[Window, Object](), dict[Window, Object]()
    closed: set[Window] = set()
    for r in harness.results(topic):
        status, window = r.pop("window_status"), window_of(r)
        before = last.get(window, {"count": 0})
        expect(r["count"] >= before["count"], f"{topic}: {r} follows {before}")
        expect(status == "revised" or window not in closed, f"{topic}: the {status} result {r} follows a final or revised one")
        expect(status != "revised" or r != before, f"{topic}: {r} is revised to what it was")
        last[window], seen[status] = r, seen[status] + 1
        closed |= set() if status == "partial" else {window}
        finals |= {window: r} if status == "final" else {}
    expect(finals == once(f"{site}-live-{size}"), f"{topic}: the final results are not those of the sink")
    expect(finals == once(f"{site}-plain-{size}"), f"{topic}: the sink differs from that of a pipeline without updates")
    expect({w: [r["count"], r["total"]] for w, r in last.items()} == truth, f"{topic}: the last versions are not what the devices sent")
    backfilled = once(f"{site}-again-{size}")  # it leaves out the windows that have not ended
    expect(backfilled and all(last[w] == r for w, r in backfilled.items()), f"{topic}: the last versions differ from a backfill")
    seen["backfilled"] += len(backfilled)


def main() -> None:
    with harness.cleaning_up(NAME):
        harness.create_topics(SITES, PARTITIONS)
        spec = harness.write_spec(NAME, {"live": pipeline("live", updates={"every": "1s", "revise": "2h"}), "plain": pipeline("plain")})
        devices, seen = Devices(), Counter[str]()
        devices.send_history()
        harness.run_to_end(spec, *flags("one"), close_open=False)  # so the same records are late for both pipelines
        disturb(spec, devices)
        harness.run_to_end(spec, *flags("one"))
        harness.aggrun("backfill", spec, "--group", NAME, "--only", "live", "--from", "earliest", "--to", "latest", "--sink", "{topic}-again-{size}")
        for (site, size), truth in devices.truth.items():
            judge(site, size, truth, seen)
    print(f"ok  {OPTIONS.devices} devices, {OPTIONS.kills} kills: {dict(seen)}")


if __name__ == "__main__":
    main()
