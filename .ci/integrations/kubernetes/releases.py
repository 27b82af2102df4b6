"""A Helm release in a namespace of its own, which is installed and changed with the commands of the manual."""

import json
import os
import re
import shlex
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple

import harness
import processes
from cluster import KUBECONFIG, Api
from harness import BROKERS, ROOT, WORK, Object, expect
from node import Node, Pod
from processes import Process

NAME = "aggrun"  # The release in the manual has this name, and so do its objects.
REPOSITORY = "registry.example.org/aggrun"
OLD_TAG = "released"
NEW_TAG = "today"
DIGEST = "sha256:" + "0123456789abcdef" * 4


class Site(NamedTuple):
    """What all releases of one version of Helm share."""

    api: Api
    node: Node
    helm_version: str  # "3" or "4"
    helm: Path
    chart: Path  # the chart that is checked
    old_chart: Path  # the chart of the last release


def documented(page: str, pattern: str) -> str:
    """Returns the one text in a page of the manual that matches a pattern, or the pattern's group if it has one."""
    found = re.findall(pattern, (ROOT / "docs" / page).read_text(), re.MULTILINE)
    expect(len(found) == 1, f"docs/{page} has {len(found)} matches of {pattern}")
    return found[0]


class Release:
    def __init__(self, site: Site) -> None:
        self.site = site
        self.api = site.api
        self.namespace = harness.unique("chart")
        self.source = self.namespace + "-source"
        self.sink = self.namespace + "-sink"
        self.core = f"/api/v1/namespaces/{self.namespace}"  # the path of its pods, ConfigMaps and Secrets
        self.log = WORK / f"{self.namespace}-helm.log"
        self.env = {"PATH": os.environ["PATH"], "HOME": str(WORK), "KUBECONFIG": str(KUBECONFIG), "HELM_NAMESPACE": self.namespace}

    def specs(self, time: str = "at", operations: str = "count, sum") -> dict[str, str]:
        """Returns a valid spec. Windows close by the records alone, so a pause of the check cannot make a record late."""
        text = f"""
            pipelines:
              wind:
                source: {{topics: {self.source}, format: json, time: {{field: {time}, unit: ms}}}}
                window: {{size: 1s, grace: 1s}}
                idle: "off"
                operations: [{operations}]
                sink: {{topic: {self.sink}, time: start}}
        """
        return {"wind.yaml": text}

    def misspelled_specs(self) -> dict[str, str]:
        return {name: text.replace("window:", "windw:") for name, text in self.specs().items()}

    def working_values(self) -> Object:
        image = {"repository": REPOSITORY, "tag": NEW_TAG}
        return {"image": image, "group": self.namespace, "env": {"AGGRUN_BROKERS": BROKERS}, "specs": self.specs()}

    def documented_values(self, beginning: str) -> str:
        """Saves the block of values in the manual that has a certain beginning, and returns the path of the file."""
        file = WORK / f"{self.namespace}-documented.yaml"
        file.write_text(documented("operations/deploying.md", rf"^```yaml\n({beginning}[^`]*)```"))
        return str(file)

    def upgrade_command(self, values: Object, chart: Path | None) -> list[str | Path]:
        """Returns the manual's command that installs or upgrades the release. The values replace the working ones."""
        chart = chart or self.site.chart
        file = WORK / f"{self.namespace}-values.json"
        file.write_text(json.dumps(self.working_values() | values))
        typed = documented("operations/deploying.md", r"^helm (upgrade --install .*)")
        typed = re.sub(r"\S+_chart\.tgz", shlex.quote(str(chart)), typed)
        typed = typed.replace("aggrun.yaml", shlex.quote(str(file)))
        return [self.site.helm, *shlex.split(typed)]

    def upgrade(self, values: Object, *flags: str, chart: Path | None = None, code: int = 0) -> None:
        processes.run([*self.upgrade_command(values, chart), *flags], code, self.log, env=self.env)

    def abandon_upgrade(self, values: Object, what: str, is_stuck: Callable[[], object], chart: Path | None = None) -> None:
        """Interrupts an upgrade once it is stuck. Helm then fails it as it would after its timeout, on a machine of any speed."""
        with Process([*self.upgrade_command(values, chart), "--timeout=1h"], self.log, env=self.env) as helm:

            def still_waits() -> object:
                helm.expect_running()
                return is_stuck()

            harness.until(what, still_waits, every=0.3)
            expect(helm.stop() != 0, f"Helm has finished the upgrade in spite of {what}")
        expect(self.history()[-1]["status"] == "failed", f"the upgrade has not failed: {self.history()}")

    def helm(self, *args: str, code: int | None = 0) -> processes.Ran:
        return processes.run([self.site.helm, *args], code, self.log, env=self.env)

    def history(self) -> list[Object]:
        return json.loads(self.helm("history", NAME, "--output=json").stdout)

    def roll_back(self) -> None:
        """Finds the last revision that worked and returns to it, with the manual's commands."""
        page = "operations/deploying.md"
        listed = self.helm(*shlex.split(documented(page, r"^helm (history .*)"))).stdout
        status = documented(page, r"that revision has the status `(\w+)`")
        revisions = re.findall(rf"^(\d+) *\t[^\t]*\t{status} *\t", listed, re.MULTILINE)
        expect(len(revisions) == 1, f"{len(revisions)} revisions have the status {status}:\n{listed}")
        typed = documented(page, r"^helm (rollback .*)")
        self.helm(*shlex.split(re.sub(r" \d+\b", f" {revisions[0]}", typed)))

    def pods(self) -> dict[str, Pod]:
        return self.site.node.pods_in(self.namespace)

    def workers(self, name: str = NAME) -> Object:
        return self.api.get(f"/apis/apps/v1/namespaces/{self.namespace}/statefulsets/{name}")

    def await_rollout(self, name: str = NAME) -> None:
        """Waits until all workers have the current revision and are ready."""

        def is_complete() -> bool:
            workers = self.workers(name)
            status = workers["status"]
            is_current = status.get("observedGeneration") == workers["metadata"]["generation"]
            return is_current and status.get("updatedReplicas") == status.get("readyReplicas") == workers["spec"]["replicas"]

        harness.until("the rollout to finish", is_complete, every=0.3)

    def config_maps(self) -> list[str]:
        """Returns the names of the ConfigMaps with specs, without that of the hook."""
        listed = self.api.get(f"{self.core}/configmaps?labelSelector=app.kubernetes.io/name%3Daggrun")["items"]
        return [o["metadata"]["name"] for o in listed if "helm.sh/hook" not in o["metadata"]["annotations"]]


@contextmanager
def prepared(site: Site) -> Iterator[Release]:
    """Creates the namespace and the topics of a release, and removes them afterwards."""
    release = Release(site)
    site.api.create_namespace(release.namespace)
    with harness.cleaning_up(release.namespace):
        harness.create_topics([release.source, release.sink], 1, harness.FOR_EVER)
        try:
            yield release
        finally:
            site.api.request("DELETE", release.core)
            # A worker that still ran would create its topics again.
            harness.until("the pods to end", lambda: not site.api.get(release.core + "/pods")["items"], every=0.3)
