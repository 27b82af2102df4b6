"""Installs and upgrades the chart with Helm 3 and Helm 4, on a real Kubernetes control plane whose pods are real workers.

The arguments choose some of the cases. --chart names the folder of another chart, and --helm 3 or 4 takes one version of Helm.
The environment has the program of the last release in OLD, and the folder of its chart in OLD_CHART.
"""

import os
import time
from pathlib import Path

import cluster
import harness
import hook
import releases
import rollouts
import values
from harness import AGGRUN, ROOT
from node import Node
from releases import DIGEST, NEW_TAG, OLD_TAG, REPOSITORY, Site

HELMS = {"3": "kubernetes-helm=3.19.0", "4": "kubernetes-helm=4.2.0"}
CASES = {
    "rollouts": rollouts.play,
    "misspelled-install": hook.misspelled_install,
    "misspelled-upgrade": hook.misspelled_upgrade,
    "refused-while-stuck": hook.refused_while_stuck,
    "quota": hook.quota,
    "parents-secret": hook.parents_secret,
    "company": values.company,
    "reused-values": values.reused_values,
    "rules": values.rules,
    "autoscaling": values.autoscaling,
    "large-table": values.large_table,
}
IMAGES = {f"{REPOSITORY}:{OLD_TAG}": os.environ["OLD"], f"{REPOSITORY}:{NEW_TAG}": AGGRUN, f"{REPOSITORY}@{DIGEST}": AGGRUN}


def main() -> None:
    options = harness.options(CASES, chart=str(ROOT / "deploy/helm/aggrun"), helm=",".join(HELMS))
    with cluster.running() as api, Node(api, IMAGES) as node:
        api.define("PodMonitor", "monitoring.coreos.com", "v1")
        api.define("PrometheusRule", "monitoring.coreos.com", "v1")
        api.define("ScaledObject", "keda.sh", "v1alpha1")
        for version in options.helm.split(","):
            helm = cluster.installed(HELMS[version]) / "helm"
            site = Site(api, node, version, helm, Path(options.chart).resolve(), Path(os.environ["OLD_CHART"]))
            for name in options.parts:
                began = time.monotonic()
                with releases.prepared(site) as release:
                    print(f"== Helm {version}, {name}, in the namespace {release.namespace}")
                    CASES[name](release)
                print(f"    {time.monotonic() - began:.0f} s")


main()
