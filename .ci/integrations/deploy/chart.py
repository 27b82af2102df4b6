"""Checks what the chart renders for lookup tables that an init container fetches, and for large ones.

    HELM=COMMAND python chart.py CHART
"""

import json
import os
import re
import shlex
import subprocess
import sys
import tempfile
from pathlib import Path

import yaml

HERE = Path(__file__).resolve().parent
ANNOTATION_LIMIT = 256 << 10  # what Kubernetes allows for all annotations of an object, in bytes
SYNC_OPTIONS = "argocd.argoproj.io/sync-options"


def render(chart: str, *options: str) -> tuple[dict[str, dict], dict[str, dict]]:
    """Returns the objects of the workers and those of the hook that runs vet, each by their kind."""
    command = [*shlex.split(os.environ["HELM"]), "template", "aggrun", chart, "--values", str(HERE / "everything.yaml"), *options]
    workers: dict[str, dict] = {}
    hook: dict[str, dict] = {}
    for o in filter(None, yaml.safe_load_all(subprocess.check_output(command))):
        owner = hook if "helm.sh/hook" in o["metadata"].get("annotations", {}) else workers
        owner[o["kind"]] = o
    return workers, hook


def check_hook(chart: str) -> None:
    """Checks that vet finds the files and the surroundings that a worker finds."""
    workers, hook = render(chart)
    worker = workers["StatefulSet"]["spec"]["template"]["spec"]
    template = hook["Job"]["spec"]["template"]
    job = template["spec"]
    for key in worker.keys() - {"containers", "volumes", "terminationGracePeriodSeconds", "topologySpreadConstraints"}:
        assert job.get(key) == worker[key], f"the Job lacks the workers' {key}"
    assert job["volumes"][1:] == worker["volumes"][1:], "the Job lacks a volume"  # The first one has the specs.
    [container] = job["containers"]  # A sidecar would keep the Job from finishing.
    for key in ("image", "env", "volumeMounts"):
        assert container[key] == worker["containers"][0][key], f"the Job lacks the workers' {key}"
    assert template["metadata"]["annotations"] == {"linkerd.io/inject": "disabled", "example.org/role": "tables"}

    policy = hook["NetworkPolicy"]["spec"]
    assert policy["egress"] == workers["NetworkPolicy"]["spec"]["egress"], "the init containers cannot reach the same"
    assert policy["podSelector"]["matchLabels"].items() <= template["metadata"]["labels"].items()
    render(chart, "--set", "vet=null,affinity=null,initContainers=null")  # The values of earlier releases may lack these.
    print("ok: the hook has the init containers and the surroundings of the workers")


def config_maps(chart: str, kibibytes: int) -> list[dict]:
    """Returns the ConfigMaps of a chart with a table of some size. Its quotes make it larger in JSON."""
    row = '"meter-{:06}","Hamburg","0.3125"\n'
    with tempfile.NamedTemporaryFile("w") as table:
        table.writelines(row.format(i) for i in range((kibibytes << 10) // len(row.format(0))))
        table.flush()
        return [objects["ConfigMap"] for objects in render(chart, "--set-file", rf"specs.meters\.csv={table.name}")]


def check_sizes(chart: str) -> None:
    """Checks that kubectl apply takes a table of the size in the guide, and that a larger one is marked."""
    guide = (HERE.parents[2] / "docs/guides/lookup-tables.md").read_text()
    [allowed] = re.findall(r"below about (\d+) KiB", guide)
    for o in config_maps(chart, int(allowed)):
        assert len(json.dumps(o)) < ANNOTATION_LIMIT, f"kubectl apply refuses a table of {allowed} KiB"
        assert SYNC_OPTIONS not in o["metadata"].get("annotations", {})
    for o in config_maps(chart, 300):
        assert o["metadata"]["annotations"][SYNC_OPTIONS] == "ServerSideApply=true"
    print(f"ok: kubectl apply takes a table of {allowed} KiB, and a larger one is applied on the server")


check_hook(sys.argv[1])
check_sizes(sys.argv[1])
