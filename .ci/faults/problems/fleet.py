"""A worker, and the ways in which an operator can look at it."""

import http.client
import json
import os
import re
import urllib.request
from pathlib import Path

import harness
import processes
import servers
from harness import Object

PIPELINE = "summit-telemetry"
PICTURES = os.environ.get("PICTURES", "")
KEPT = Path(PICTURES or harness.WORK).resolve()  # for logs and other evidence
GROUP = harness.unique("aggrun")
DIRECT = servers.direct()


class Worker:
    def __init__(self, name: str, spec: Path, registries: list[str] = harness.REGISTRY_FLAGS) -> None:
        self.name = name
        self.log = KEPT / f"{name}.log"
        self.log.write_text("")
        # The metrics of single partitions tell the check which worker reads which topic.
        flags = ["--listen", "0", "--partition-metrics", "--group", GROUP, "--instance", name]
        self.process = harness.start(spec, self.log, *registries, *flags)

    def running(self) -> bool:
        return self.process.poll() is None

    def url(self) -> str:
        found = re.search(r"(http://127\.0\.0\.1:\d+)/metrics", self.log.read_text())
        return found[1] if found else ""

    def get(self, path: str) -> str:
        """Returns the body of a successful answer, or an empty string."""
        if not self.running() or not self.url():
            return ""
        # Without this header, the page is served as plain text.
        headers = {"Accept": "text/html"} if path.partition("?")[0] == "/" else {}
        request = urllib.request.Request(self.url() + path, headers=headers)
        try:
            with DIRECT.open(request, timeout=20) as answer:
                return str(answer.read().decode())
        except (OSError, http.client.HTTPException):
            return ""

    def topics(self) -> list[str]:
        return sorted(set(re.findall(r'(?m)^aggrun_partition_lag_records\{.*topic="([^"]+)"', self.get("/metrics"))))

    def problems(self) -> dict[str, Object]:
        """Returns the active problems by their codes."""
        pipelines = json.loads(self.get("/status.json") or "{}").get("pipelines", [])
        return {problem["code"]: problem for pipeline in pipelines for problem in pipeline.get("problems") or []}

    def logged(self, levels: str, code: str = "") -> list[str]:
        """Returns the lines of the log at levels such as WARN|ERROR. If a code is given, they must have it."""
        lines = [line for line in self.log.read_text().splitlines() if re.search(rf"\b({levels})\b", line)]
        return [line for line in lines if not code or f"code={code}" in line.split()]


def status_text(name: str, workers: list[Worker], *flags: str) -> str:
    """Runs aggrun status, and keeps its output under a name."""
    urls = [worker.url() for worker in workers]
    harness.expect(urls and all(urls), "a worker has not logged its address")
    ran = processes.run([harness.AGGRUN, "status", *urls, *flags], code=None)
    (KEPT / f"status-{name}.txt").write_text(ran.output)
    return ran.stdout


def status(name: str, workers: list[Worker], *flags: str) -> str:
    """Returns the output of status_text as one line."""
    return " ".join(status_text(name, workers, *flags).split())
