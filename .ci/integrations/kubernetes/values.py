"""The chart's optional values, and the size of its specs, as the API server takes them."""

import base64
import random
from collections.abc import Callable
from pathlib import Path

import yaml
from cluster import Refused
from harness import BROKERS, ROOT, Object, expect
from releases import DIGEST, NAME, REPOSITORY, Release, documented


def is_admitted(release: Release, template: Object) -> bool:
    """Reports whether a pod of a template meets the Pod Security level of the namespace."""
    try:
        release.api.create(release.core + "/pods?dryRun=All", template | {"metadata": template["metadata"] | {"name": "trial"}})
    except Refused as refused:
        expect("violates PodSecurity" in str(refused), refused)
        return False
    return True


def company(release: Release) -> None:
    """The workers get their brokers only from envFrom, so they become ready only if that works."""
    values = yaml.safe_load(Path(__file__).with_name("company.yaml").read_text())
    values["image"] = {"repository": REPOSITORY, "digest": DIGEST}
    values["priorityClassName"] = release.namespace  # Classes belong to the whole cluster.
    name = values["fullnameOverride"]
    release.api.create("/apis/scheduling.k8s.io/v1/priorityclasses", {"metadata": {"name": release.namespace}, "value": 1000})
    release.api.create(release.core + "/configmaps", {"metadata": {"name": "connections"}, "data": {"AGGRUN_BROKERS": BROKERS}})
    release.upgrade(values | {"podSecurityContext": {"runAsUser": 1000680000}})
    context = release.pods()[f"{name}-0"].spec["securityContext"]
    expect(context["runAsUser"] == 1000680000 and context["fsGroup"] == 65532, f"the workers run with {context}")

    release.upgrade(values, "--values", release.documented_values("podSecurityContext:"))  # This also runs the Job of vet.
    release.await_rollout(name)
    pod = release.api.get(f"{release.core}/pods/{name}-0")
    expect(pod["spec"]["securityContext"].keys() == {"runAsNonRoot", "seccompProfile"}, f"OpenShift refuses {pod['spec']['securityContext']}")
    expect(pod["spec"]["priority"] == 1000, f"the workers have the priority {pod['spec']['priority']}")
    labels = {"team": "wind", "cost-centre": "0815", "app.kubernetes.io/name": "aggrun"}
    expect(pod["metadata"]["labels"].items() >= labels.items(), f"the workers have the labels {pod['metadata']['labels']}")

    audit = release.api.get(f"/apis/batch/v1/namespaces/{release.namespace}/cronjobs/{name}-audit")["spec"]["jobTemplate"]["spec"]["template"]
    expect(is_admitted(release, audit), "the audit does not meet the level restricted")
    expect([audit["spec"]["volumes"][0]["configMap"]["name"]] == release.config_maps(), "the audit mounts another ConfigMap than the workers")
    audit["spec"]["securityContext"]["runAsUser"] = 0
    expect(not is_admitted(release, audit), "the namespace admits a pod that runs as root")
    print("ok  the values of a company and of OpenShift work, and all pods meet the level restricted")


def reused_values(release: Release) -> None:
    """With --reuse-values, the defaults are those of the old chart."""
    release.upgrade({"replicas": 0}, chart=release.site.old_chart)
    before = release.workers()["spec"]["template"]["spec"]["securityContext"]
    policy = {"fsGroupChangePolicy": "OnRootMismatch"}
    release.upgrade({"podSecurityContext": policy}, "--reuse-values")
    after = release.workers()["spec"]["template"]["spec"]["securityContext"]
    expect(after == before | policy, f"the workers ran with {before}, and now run with {after}")
    print("ok  a key of podSecurityContext keeps the ids in an upgrade that reuses the old values")


def rules(release: Release) -> None:
    release.upgrade({"replicas": 0}, "--values", release.documented_values("podMonitor:"))
    stored = release.api.get(f"/apis/monitoring.coreos.com/v1/namespaces/{release.namespace}/prometheusrules/{NAME}")
    tested = yaml.safe_load((ROOT / "deploy/prometheus/rules.yaml").read_text())
    expect(stored["spec"] == tested, "the PrometheusRule differs from deploy/prometheus/rules.yaml")
    expect(stored["metadata"]["labels"]["release"] == "kube-prometheus-stack", f"the PrometheusRule has {stored['metadata']['labels']}")
    print(f"ok  the PrometheusRule has the {sum(len(group['rules']) for group in tested['groups'])} rules that promtool tests")


def autoscaling(release: Release) -> None:
    """KEDA does not run here, so the number of workers stays as the upgrade has left it."""
    release.upgrade({"replicas": 4})
    release.upgrade({"replicas": 4, "autoscaling": {"enabled": True}})
    left = release.workers()["spec"]["replicas"]
    expect(left == 1, f"{left} of four workers are left, so the manual's warning is out of date")
    documented("operations/deploying.md", r"turn on `autoscaling`[^.]* to one worker")
    print("ok  turning on autoscaling leaves one of four workers, as the manual warns")


def install_table(release: Release, kibibytes: int, new_key: Callable[[], str], values: Object) -> None:
    """Installs a table of some size whose keys have 32 characters."""
    dice = random.Random(2)
    row = "{},{:06}\n"
    rows = (kibibytes << 10) // len(row.format(new_key(), 0))
    table = "".join(row.format(new_key(), dice.randrange(10**6)) for _ in range(rows))
    release.upgrade(values | {"replicas": 0, "specs": release.specs() | {"meters.csv": table}})
    [name] = release.config_maps()
    expect(release.api.get(f"{release.core}/configmaps/{name}")["data"]["meters.csv"] == table, "the table has changed")


def large_table(release: Release) -> None:
    """Helm compresses three copies of the specs into a Secret of at most 1 MiB, and random keys compress badly."""
    dice = random.Random(1)
    most = int(documented("guides/lookup-tables.md", r"up to about (\d+) KiB"))
    install_table(release, most, lambda: dice.randbytes(16).hex(), {})
    safe = int(documented("guides/lookup-tables.md", r"(\d+) KiB if the text is random"))
    install_table(release, safe, lambda: base64.b64encode(dice.randbytes(24)).decode(), {"prometheusRule": {"enabled": True}})
    print(f"ok  Helm installs a table of {most} KiB with hexadecimal keys, and one of {safe} KiB with keys in base64 beside the alerts")
