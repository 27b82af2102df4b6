"""Runs the observatory live with nothing but defaults, while producers pause and a worker is killed.

Three pipelines read the same topics. Two workers share the one with seconds and minutes, and one of them is killed while the
longest pauses last. A third worker has the seconds alone, for its memory. Release 0.9.0 reads the topics that pause, and has
to lose records there, which shows that the pauses are real. After the last record, only the default idle closes the windows.
"""

import json
import os
import time
import urllib.parse
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager

import harness
import servers
from harness import REGISTRY_FLAGS, ROOT, WORK, Object, expect
from night import Night, Pause, Worker, problems
from shapes import Shape

PAUSES = [Pause(alone_in, seconds) for alone_in in ("topic", "partition") for seconds in (5, 20, 90)]
PAUSES += [Pause("nothing", seconds) for seconds in (5, 20, 25)]
SIZES = {"1s": 1, "1m": 60}
MOST_BYTES = 300e6
OF_KILL = "worker-lost"

# These are seconds since the first record. The run goes on to the end of a minute.
PAUSES_BEGIN = 40
KILL_AT = 55
LEAST_SECONDS = 140
DEFAULT_IDLE = 120


@contextmanager
def prometheus(jobs: dict[str, list[Worker]]) -> Iterator[str]:
    """Runs a server that scrapes the workers and evaluates the shipped alerts, and returns its address."""
    servers.need("prometheus:prometheus")
    config = WORK / "prometheus.json"
    scraped = [{"job_name": job, "static_configs": [{"targets": [worker.address for worker in workers]}]} for job, workers in jobs.items()]
    intervals = {"scrape_interval": "5s", "evaluation_interval": "5s"}
    config.write_text(json.dumps({"global": intervals, "rule_files": [str(ROOT / "deploy/prometheus/rules.yaml")], "scrape_configs": scraped}))
    port = servers.free_port()
    flags = [f"--config.file={config}", f"--storage.tsdb.path={WORK / harness.unique('tsdb')}", f"--web.listen-address=127.0.0.1:{port}"]
    with servers.running("prometheus", ["prometheus", *flags]) as process:
        servers.await_port("Prometheus", process, port)
        yield f"127.0.0.1:{port}"


def series(address: str, selector: str) -> list[Object]:
    """Returns the labels of the series that have existed at any time."""
    query = urllib.parse.quote(f"count_over_time({selector}[1h])")
    return [sample["metric"] for sample in json.loads(servers.ask(f"http://{address}/api/v1/query?query={query}"))["data"]["result"]]


def play(night: Night, victim: Worker) -> int:
    """Sends the records, and returns the end of their last minute."""
    first = int(time.time())
    end = (first + LEAST_SECONDS + 59) // 60 * 60
    for second in range(first, end):
        night.send_live(second, first + PAUSES_BEGIN)
        if second == first + KILL_AT:
            victim.process.expect_running()
            victim.process.kill()
            victim.start()
    night.producer.flush()
    return end


def await_counts(night: Night, label: str, size: str) -> None:
    """Waits until a pipeline has counted each record once. A window that has a wrong result fails at once."""

    def is_complete() -> bool:
        differing = night.miscounted(label, size, SIZES[size], night.topics)
        wrong = {window: counts for window, counts in differing.items() if counts[0]}
        expect(not wrong, f"{len(wrong)} windows of {size} count other records than were produced: {sorted(wrong.items())[:5]}")
        return not differing

    harness.until(f"all windows of {size} in the pipeline {label}", is_complete, every=10)


def old_losses(night: Night) -> dict[Pause, int]:
    """Returns how many records each pause has cost 0.9.0, in both sizes together."""
    lost = dict.fromkeys(PAUSES, 0)
    pauses = {topic.name: pause for topic, pause in night.pauses.items()}
    for size, seconds in SIZES.items():
        for (topic, _), (counted, produced) in night.miscounted("old", size, seconds, list(night.pauses)).items():
            lost[pauses[topic]] += produced - counted
    return lost


def check(name: str, chosen: list[Shape], seed: int) -> None:
    night = Night(name, chosen, seed, PAUSES)
    both = night.spec("both", window="1s", rollups=["1m"])
    with ExitStack() as stack:
        fleet = [stack.enter_context(Worker(both, instance=instance)) for instance in "ab"]
        lone = stack.enter_context(Worker(night.spec("seconds", window="1s")))
        old = stack.enter_context(Worker(night.spec("old", list(night.pauses), window="1s", rollups=["1m"]), program=os.environ["OLD"]))
        today = [*fleet, lone]
        for worker in *today, old:
            harness.until(f"the start in {worker.log}", worker.has_partitions, every=0.5)
        alerts = stack.enter_context(prometheus({"fleet": fleet, "lone": [lone], "old": [old]}))

        end = play(night, victim=fleet[0])
        time.sleep(max(0, end + DEFAULT_IDLE + 5 - time.time()))
        for label, size in ("both", "1s"), ("both", "1m"), ("seconds", "1s"):
            await_counts(night, label, size)
        print(f"ok  all {night.produced.total()} records of {len(night.topics)} topics are counted once, in seconds and in minutes", flush=True)
        lost = old_losses(night)
        print("    0.9.0 has lost " + ", ".join(f"{count} in {pause.seconds} s alone in {pause.alone_in}" for pause, count in lost.items()), flush=True)

        peak = lone.peak_bytes()
        print(f"    The seconds alone took {peak / 1e6:.0f} MB and {lone.process.cpu_seconds():.1f} s of CPU time.", flush=True)
        scraped = series(alerts, "aggrun_build_info")
        fired = series(alerts, 'ALERTS{alertstate="firing"}')
        pending = {labels["alertname"] + " " + labels.get("code", "") for labels in series(alerts, 'ALERTS{job!="old"}')}
        logged = {code for worker in today for code in problems(worker.log.read_text())}
        print(f"    These alerts were pending: {sorted(pending)}. These problems were logged: {sorted(logged)}.", flush=True)
        for worker in *today, old:
            worker.stop()

    harness.aggrun("audit", both, *REGISTRY_FLAGS, "--from", "earliest", "--to", "latest", log=WORK / "audit.log")
    print("ok  the audit passes", flush=True)
    # Silence closes only windows that have records, so what a pause of a whole topic costs depends on where in the minute it begins.
    expect(all(lost[pause] > 0 for pause in PAUSES if pause.seconds >= 20 and pause.alone_in != "topic"), "a long pause does not trouble 0.9.0")
    expect(len(scraped) == len(today) + 1 and any(labels["job"] == "old" for labels in fired), "Prometheus does not notice the losses of 0.9.0")
    expect(all(labels["job"] == "old" for labels in fired), f"alerts have fired: {fired}")
    expect(logged <= {OF_KILL}, f"the workers have logged the problems {logged}")
    print("ok  alerts have fired only for 0.9.0", flush=True)
    expect(peak <= MOST_BYTES, f"the seconds alone need more than {MOST_BYTES / 1e6:.0f} MB")
