"""Every problem reaches the operator, and a healthy pipeline reports none.

Two workers read 30 Avro topics. They first run for --healthy seconds, with a rolling deploy of a changed spec. Then five
faults follow each other. Each has to be named on the page, in aggrun status and in the log, and has to clear after its
repair. At the end, promtool evaluates the shipped alerts on the metrics that were scraped during the run.

PICTURES=DIR also looks at the page in a browser, and keeps screenshots, logs, status output and the texts of the alerts.
"""

import html
import re
import subprocess
import time
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

import fleet
import harness
import observatory
import scraper
from fleet import KEPT, PICTURES, PIPELINE, Worker
from verdicts import FAILURES, LINGER, STEADY, check, sleep_until, within

OPTIONS = harness.options(healthy=600)
DEPLOY_LINES = 20  # The most that one worker may log during the deploy. A line for each of its topics would exceed this.


@dataclass
class Fault:
    code: str
    subject: list[str]  # the words that say where the fault is
    clears_within: int  # seconds after the repair
    alert: str = "AggrunProblem"
    repaired_at: float = 0

    def named_in(self, text: str) -> bool:
        """The prefix that all topics share may be left out."""
        return all(word.split(observatory.PREFIX)[-1] in text.lower() for word in self.subject)

    def alert_labels(self) -> str:
        code = f',code="{self.code}"' if self.alert == "AggrunProblem" else ""
        return f'alertname="{self.alert}"{code}'


def write_spec(name: str, operations: str) -> Path:
    path = harness.WORK / f"{name}.yaml"
    path.write_text(f"""pipelines:
  {PIPELINE}:
    description: Temperatures and pressures of the equipment on the summit
    source:
      topics: ["{observatory.PREFIX}*"]
      time: {{field: timestamp, unit: s}}
      fields: ["*"]
    window: {{size: 10s, grace: 5s}}
    idle: 10s
    rollups: [1m]
    operations: [{operations}]
    sink: "stats.{{topic}}.{{size}}"
""")
    return path


def look(name: str, worker: Worker, *faults: Fault) -> None:
    """Takes screenshots, and checks that the faults are named within the first screen."""
    if PICTURES:
        command = [str(harness.ROOT / ".ci/faults/problems/browser"), worker.url(), PIPELINE, str(KEPT / name)]
        ran = subprocess.run(command + [fault.code for fault in faults], capture_output=True, text=True)
        check(ran.returncode == 0, f"{name}: the first screen is right in a browser", ran.stdout + ran.stderr)


class Scenario:
    def __init__(self, cleanup: ExitStack) -> None:
        self.cleanup = cleanup
        self.workers: list[Worker] = []
        self.sensors = observatory.Sensors()
        self.metrics = scraper.Scraper(self.workers)
        for thread in self.sensors, self.metrics:
            thread.start()
            cleanup.callback(thread.join)
            cleanup.callback(thread.done.set)

    def running(self) -> list[Worker]:
        return [worker for worker in self.workers if worker.running()]

    def start(self, name: str, spec: Path) -> None:
        worker = Worker(name, spec)
        self.workers.append(worker)
        self.cleanup.callback(worker.process.kill)
        within(2 * harness.PATIENCE, lambda: worker.get("/startedz") or not worker.running())
        harness.expect(worker.get("/startedz"), f"{name} did not start:\n{worker.log.read_text()}")

    def await_sharing(self) -> None:
        harness.until("each worker to read 15 topics", lambda: [len(worker.topics()) for worker in self.running()] == [15, 15], every=1)

    def deploy(self) -> None:
        before = {worker.name: len(worker.logged("INFO|WARN|ERROR")) for worker in self.workers}
        spec = write_spec("summit-v2", "min, mean, max, stdev")
        for old in self.running():
            check(old.process.stop(timeout=harness.PATIENCE) == 0, f"{old.name} shuts down cleanly")
            self.start(old.name.replace("v1", "v2"), spec)
            time.sleep(10)
        self.await_sharing()
        time.sleep(STEADY)  # This also lets the rollup change over to the new spec.
        for worker in self.workers:
            lines = worker.logged("INFO|WARN|ERROR")[before.get(worker.name, 0) :]
            check(len(lines) <= DEPLOY_LINES, f"{worker.name} logs {len(lines)} lines during the deploy", "\n".join(lines))
        fleet.status("deployed", self.running()[:1], "--pipeline", PIPELINE)
        look("deployed", self.running()[0])

    def run_healthy(self) -> None:
        spec = write_spec("summit-v1", "min, mean, max")
        self.start("worker-a-v1", spec)
        self.start("worker-b-v1", spec)
        self.await_sharing()
        began = time.monotonic()
        time.sleep(OPTIONS.healthy / 3)
        self.deploy()
        sleep_until(began + OPTIONS.healthy)
        check(not self.metrics.codes(), "no scrape of the healthy run has a problem", self.metrics.codes())
        for worker in self.workers:
            # A problem that comes and goes between two scrapes still leaves a line that says how long it lasted.
            cleared = [line for line in worker.logged("INFO") if " lasted=" in line]
            check(not cleared and not worker.problems(), f"{worker.name} has had no problem", (cleared, worker.problems()))
        for worker in self.running():
            check(not worker.logged("WARN|ERROR"), f"{worker.name} has logged no warning", "\n".join(worker.logged("WARN|ERROR")))
            check(re.search(r"(?m)^aggrun_results_total\{.*\} [1-9]", worker.get("/metrics")), f"{worker.name} writes results")

    def expect_named(self, worker: Worker, fault: Fault) -> None:
        code = fault.code
        within(150, lambda: code in worker.problems())
        problem = worker.problems().get(code, {})
        title = problem.get("title", code)
        examples = problem.get("examples", [])
        check(any(fault.named_in(e.get("subject", "")) and e.get("action") for e in examples), f"{code} has its subject and an action", worker.problems())
        for path in "/", f"/?pipeline={PIPELINE}":
            element = worker.get(path).partition(f'data-code="{code}"')[2].partition("</article>")[0]
            text = html.unescape(re.sub(r"<[^>]*>", "", element))
            text = " ".join(text.split())[:1500]
            check(title in text and fault.named_in(text), f"{code} is named on the page {path}", text)
        for view, workers, flags in ("all", self.running(), []), ("pipeline", [worker], ["--pipeline", PIPELINE]):
            text = fleet.status(f"{code}-{view}", workers, *flags)
            own_lines, pointer, _ = text.partition(f"[{code}]")[2].partition(f"aggrun help {code}")
            check(pointer and fault.named_in(own_lines), f"{code} is named by aggrun status ({view})", text)
        lines = worker.logged("WARN|ERROR", code)
        check(any(map(fault.named_in, lines)), f"{code} is named in the log", lines)

    def expect_cleared(self, worker: Worker, fault: Fault) -> None:
        code = fault.code
        paths = ["/status.json", "/metrics", f"/?pipeline={PIPELINE}"]
        # The counter of results with warnings has the same label, and rightly outlasts the problem.
        shown = re.compile(rf'(?m)data-code="{code}"|^aggrun_problems\{{.*\bcode="{code}"')

        def cleared() -> bool:
            answers = [worker.get(path) for path in paths]
            return all(answers) and code not in worker.problems() and not shown.search("\n".join(answers))

        check(within(fault.repaired_at + fault.clears_within - time.monotonic(), cleared), f"{code} clears", worker.problems())
        check(worker.logged("INFO", code), f"the log says that {code} has cleared")
        lines = worker.logged("WARN|ERROR", code)
        check(len(lines) <= 3, f"{code} was not logged over and over", "\n".join(lines))

    def cause_faults(self, worker: Worker) -> list[Fault]:
        """Causes four faults in topics of one worker, and returns when their alerts are due and they are repaired."""
        topics = [topic for topic in worker.topics() if topic != observatory.QUIET_TOPIC][::4]
        sink = f"stats.{topics[3]}.10s"
        changed = Fault("field-type-changed", [topics[0], "temperature"], LINGER + 40)
        stopped = Fault("partition-stopped", [topics[1], "partition 1"], 30)
        future = Fault("future-records", [topics[2]], LINGER + 40)
        denied = Fault("sink-blocked", [sink], 90, alert="AggrunSinkRefuses")

        self.sensors.change_type(topics[0])
        self.expect_named(worker, changed)
        self.sensors.stopped = topics[1]
        self.expect_named(worker, stopped)
        self.sensors.wrong_clock = topics[2]
        self.expect_named(worker, future)
        look("three-problems", worker, changed, stopped, future)

        self.cleanup.callback(observatory.allow_writes, sink)
        observatory.deny_writes(sink)
        self.expect_named(worker, denied)
        alert_due = time.monotonic() + 140  # AggrunSinkRefuses waits for two minutes.
        look("sink-blocked", worker, denied)
        sleep_until(alert_due)

        self.sensors.wrong_type = ""
        self.sensors.stopped = ""
        self.sensors.wrong_clock = ""
        observatory.allow_writes(sink)
        faults = [stopped, denied, changed, future]
        for fault in faults:
            fault.repaired_at = time.monotonic()
        return faults

    def kill(self, victim: Worker, survivor: Worker) -> Fault:
        lost = Fault("worker-lost", [victim.name], LINGER + 40)
        victim.process.kill()
        self.expect_named(survivor, lost)
        lost.repaired_at = time.monotonic()
        look("worker-lost", survivor, lost)
        self.start("worker-c-v2", harness.WORK / "summit-v2.yaml")
        return lost

    def check_alerts(self, faults: list[Fault], healthy_step: int, faulty_step: int) -> None:
        time.sleep(3 * scraper.INTERVAL)
        self.metrics.done.set()
        self.metrics.join()
        assertions = [scraper.firing(fault.alert_labels(), faulty_step) for fault in faults] + [
            scraper.never_fired(healthy_step),
            scraper.silent('code="sink-blocked"', faulty_step),
            # The wrong clock has caused dead letters, and their alert looks back for 15 minutes.
            scraper.silent('alertname!="AggrunDeadLetters"', max(self.metrics.scrapes)),
        ]
        ran = self.metrics.promtool("alerts", {"promql_expr_test": assertions})
        check(ran.returncode == 0, "alerts fire for the four faults, but neither before nor after them", ran.stdout)
        texts = self.metrics.notifications(sorted({fault.alert for fault in faults}), faulty_step)
        for fault in faults:
            check(any(map(fault.named_in, texts.splitlines())), f"the alert for {fault.code} names its subject", texts)

    def run(self) -> None:
        self.run_healthy()
        healthy_step = self.metrics.step() - 1
        survivor, victim = self.running()
        faults = self.cause_faults(survivor)
        faulty_step = self.metrics.step() - 2
        # The first two have to clear before the kill, or the rebalance could be what clears them.
        for fault in faults[:2]:
            self.expect_cleared(survivor, fault)
        lost = self.kill(victim, survivor)
        for fault in [*faults[2:], lost]:
            self.expect_cleared(survivor, fault)
        for worker in self.running():
            check(worker.get("/readyz") and not worker.problems(), f"{worker.name} is healthy at the end", worker.problems())
        expected = {fault.code for fault in [*faults, lost]}
        check(self.metrics.codes() == expected, "the gauge has shown these five problems and no others", self.metrics.codes())
        look("repaired", survivor)
        self.check_alerts(faults, healthy_step, faulty_step)


def main() -> None:
    KEPT.mkdir(parents=True, exist_ok=True)
    with harness.cleaning_up("summit"), ExitStack() as cleanup:
        Scenario(cleanup).run()
    harness.expect(not FAILURES, "\nFAIL ".join(FAILURES))


if __name__ == "__main__":
    main()
