"""Checks what the chart renders for lookup tables that an init container fetches, for large ones, for audits, and for the
values that other charts have too.

    HELM=COMMAND python chart.py CHART
"""

import json
import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Mapping
from pathlib import Path

import yaml

HERE = Path(__file__).resolve().parent
EVERYTHING = yaml.safe_load((HERE / "everything.yaml").read_text())
ENABLED = {"enabled": True}
ANNOTATION_LIMIT = 256 << 10  # what Kubernetes allows for all annotations of an object, in bytes
SYNC_OPTIONS = "argocd.argoproj.io/sync-options"
IDS = {"runAsUser": 65532, "runAsGroup": 65532, "fsGroup": 65532}
RESTRICTED = {"runAsNonRoot": True, "seccompProfile": {"type": "RuntimeDefault"}}  # what this Pod Security level needs of a pod
LATER_VALUES = ("audit", "commonLabels", "envFrom", "fullnameOverride", "podSecurityContext", "priorityClassName", "prometheusRule", "publicStatus", "topologySpreadConstraints")


def render(
    chart: str, *options: str, release: str = "aggrun", audit: dict | None = None, unset: tuple[str, ...] = ("audit",)
) -> tuple[dict[str, dict], dict[str, dict], dict[str, dict]]:
    """Returns the objects of the workers, of the hook that runs vet and of the audit, each by their kind."""
    values = {key: value for key, value in EVERYTHING.items() if key not in unset}
    if audit:
        values["audit"] = audit
    command = [*shlex.split(os.environ["HELM"]), "template", release, chart, "--values", "-", *options]
    workers: dict[str, dict] = {}
    hook: dict[str, dict] = {}
    of_audit: dict[str, dict] = {}
    for o in filter(None, yaml.safe_load_all(subprocess.check_output(command, input=json.dumps(values), text=True))):
        if "helm.sh/hook" in o["metadata"].get("annotations", {}):
            hook[o["kind"]] = o
        elif o["metadata"]["name"].endswith("-audit"):
            of_audit[o["kind"]] = o
        else:
            workers[o["kind"]] = o
    return workers, hook, of_audit


def check_hook(chart: str) -> None:
    """Checks that vet finds the files and the surroundings that a worker finds."""
    workers, hook, _ = render(chart)
    worker = workers["StatefulSet"]["spec"]["template"]["spec"]
    template = hook["Job"]["spec"]["template"]
    job = template["spec"]
    for key in worker.keys() - {"containers", "volumes", "terminationGracePeriodSeconds", "topologySpreadConstraints"}:
        assert job.get(key) == worker[key], f"the Job lacks the workers' {key}"
    assert job["volumes"][1:] == worker["volumes"][1:], "the Job lacks a volume"  # The first one has the specs.
    [container] = job["containers"]  # A sidecar would keep the Job from finishing.
    for key in ("image", "env", "envFrom", "volumeMounts"):
        assert container[key] == worker["containers"][0][key], f"the Job lacks the workers' {key}"
    assert container["resources"] == EVERYTHING["vet"]["resources"]
    _, by_default, _ = render(chart, "--set", "vet.resources=null")
    assert by_default["Job"]["spec"]["template"]["spec"]["containers"][0]["resources"] == worker["containers"][0]["resources"]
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
        workers, hook, _ = render(chart, "--set-file", rf"specs.meters\.csv={table.name}")
        return [workers["ConfigMap"], hook["ConfigMap"]]


def check_sizes(chart: str) -> None:
    """Checks that kubectl apply takes a table of the size in the manual, and that a larger one is marked."""
    page = (HERE.parents[2] / "docs/guides/lookup-tables.md").read_text()
    [allowed] = re.findall(r"below about (\d+) KiB", page)
    for o in config_maps(chart, int(allowed)):
        assert len(json.dumps(o)) < ANNOTATION_LIMIT, f"kubectl apply refuses a table of {allowed} KiB"
        assert SYNC_OPTIONS not in o["metadata"].get("annotations", {})
    for o in config_maps(chart, 300):
        assert o["metadata"]["annotations"][SYNC_OPTIONS] == "ServerSideApply=true"
    print(f"ok: kubectl apply takes a table of {allowed} KiB, and a larger one is applied on the server")


def job_of(audit: dict[str, dict]) -> dict:
    return audit["CronJob"]["spec"]["jobTemplate"]["spec"]


def variables(container: dict) -> dict[str, object]:
    found = {e["name"]: e.get("value") or e["valueFrom"] for e in container["env"]}
    assert len(found) == len(container["env"]), f"a variable is set twice: {container['env']}"
    return found


def check_audit(chart: str) -> None:
    """Checks that an audit has the surroundings of a worker, but is not taken for one."""
    workers, _, audit = render(chart, audit=ENABLED, release="r" * 53)
    assert len(audit["CronJob"]["metadata"]["name"]) <= 52, "Kubernetes refuses a CronJob with such a long name"
    worker = workers["StatefulSet"]["spec"]["template"]["spec"]
    job = job_of(audit)
    pod = job["template"]["spec"]
    for key in worker.keys() - {"containers", "volumes", "terminationGracePeriodSeconds", "topologySpreadConstraints"}:
        assert pod.get(key) == worker[key], f"the audit lacks the workers' {key}"
    [container] = pod["containers"]
    for key in ("image", "envFrom", "securityContext", "resources"):
        assert container[key] == worker["containers"][0][key], f"the audit lacks the workers' {key}"
    *mounts, tmp = container["volumeMounts"]
    assert mounts == worker["containers"][0]["volumeMounts"]
    assert pod["volumes"] == [*worker["volumes"], {"name": tmp["name"], "emptyDir": {}}]
    assert variables(container) == variables(worker["containers"][0]) | {"TMPDIR": tmp["mountPath"]}

    assert pod["restartPolicy"] == "Never"
    assert job["podFailurePolicy"]["rules"] == [{"action": "FailJob", "onExitCodes": {"containerName": container["name"], "operator": "In", "values": [2]}}]

    labels = job["template"]["metadata"]["labels"].items()
    for kind in ("StatefulSet", "Service", "PodDisruptionBudget", "PodMonitor"):
        selector = workers[kind]["spec"]["selector"]
        assert not selector.get("matchLabels", selector).items() <= labels, f"the workers' {kind} selects the audit"
    assert "prometheus.io/scrape" not in job["template"]["metadata"]["annotations"]
    policy = audit["NetworkPolicy"]["spec"]
    assert policy["podSelector"]["matchLabels"].items() <= labels
    assert policy["egress"] == workers["NetworkPolicy"]["spec"]["egress"]
    print("ok: the audit has the surroundings of the workers, and none of their selectors matches it")


def check_audit_settings(chart: str) -> None:
    """Checks which flags an audit takes from the workers, and that its own settings replace theirs only in its pod."""
    args = "args={--pprof,--tls,--start,latest,--brokers,kafka:9093,--only,dome,--on-stop=exit,-tsite=a}"
    common = "audit --spec=/etc/aggrun/pipelines --group=plant-7 --tls --brokers kafka:9093"
    _, _, audit = render(chart, "--set", args, audit=ENABLED)
    [container] = job_of(audit)["template"]["spec"]["containers"]
    assert container["args"] == f"{common} --only dome -tsite=a --from=yesterday --to=today".split(), container["args"]

    own = EVERYTHING["audit"]
    workers, hook, audit = render(chart, "--set", args, audit=own)
    assert render(chart, "--set", args) == (workers, hook, {}), "the audit is on by default, or it changes the workers"
    assert all(audit["CronJob"]["spec"][key] == own[key] for key in ("schedule", "timeZone"))
    assert job_of(audit)["activeDeadlineSeconds"] == own["activeDeadlineSeconds"]
    template = job_of(audit)["template"]
    assert template["metadata"]["labels"].items() >= (EVERYTHING["podLabels"] | own["podLabels"]).items()
    assert template["metadata"]["annotations"].items() >= own["podAnnotations"].items()
    pod = template["spec"]
    assert pod["serviceAccountName"] == own["serviceAccountName"]
    assert [v["secret"]["secretName"] for v in pod["volumes"] if "secret" in v] == [own["secret"]]
    [container] = pod["containers"]
    assert container["args"] == f"{common} -tsite=a".split() + own["args"], container["args"]
    assert container["resources"] == own["resources"]
    assert variables(container).items() >= {"AGGRUN_RACK": "reports", "AGGRUN_TLS": "false", "AGGRUN_BROKERS": own["extraEnv"][0]["valueFrom"]}.items()
    print("ok: the audit takes the workers' connections, and can have its own login")


def selectors(workers: dict[str, dict]) -> list[object]:
    found = [workers[kind]["spec"]["selector"] for kind in ("StatefulSet", "Service", "PodDisruptionBudget", "PodMonitor")]
    return [*found, workers["NetworkPolicy"]["spec"]["podSelector"]]


def check_names_and_labels(chart: str) -> None:
    """Checks that fullnameOverride and commonLabels reach every object, stay text, and change no selector."""
    labels = {"team": "platform", "note": "{{ .Release.Name }}", "app.kubernetes.io/name": "other"}
    options = ["--set-string", "fullnameOverride=no,podLabels.team=", "--set-json", f"commonLabels={json.dumps(labels)}"]
    workers, hook, audit = render(chart, *options, audit=ENABLED)
    for o in [*workers.values(), *hook.values(), *audit.values()]:
        assert o["metadata"]["name"].partition("-")[0] == "no", o["metadata"]
        assert o["metadata"]["labels"].items() >= (labels | {"app.kubernetes.io/name": "aggrun"}).items(), o["metadata"]
    assert workers["StatefulSet"]["spec"]["serviceName"] == workers["ScaledObject"]["spec"]["scaleTargetRef"]["name"] == "no"

    templates = {"aggrun": workers["StatefulSet"]["spec"], "aggrun-vet": hook["Job"]["spec"], "aggrun-audit": job_of(audit)}
    for name, spec in templates.items():
        found = spec["template"]["metadata"]["labels"]
        assert found.items() >= (labels | {"team": "", "app.kubernetes.io/name": name}).items(), found
    _, hook, _ = render(chart, "--set-json", f"podLabels={json.dumps({'app.kubernetes.io/name': 'aggrun'})}")
    assert hook["Job"]["spec"]["template"]["metadata"]["labels"]["app.kubernetes.io/name"] == "aggrun-vet", "podLabels makes the hook a worker"
    without, _, _ = render(chart, "--set", "commonLabels=null")
    assert selectors(workers) == selectors(without), "a selector has changed"
    print("ok: all objects have the name and the common labels, and no selector has them")


def check_pod_values(chart: str) -> None:
    """Checks the values that go into the workers' pod. The other checks compare the hook and the audit with that pod."""
    workers, _, _ = render(chart)
    pod = workers["StatefulSet"]["spec"]["template"]["spec"]
    assert pod["containers"][0]["image"] == "{repository}@{digest}".format(**EVERYTHING["image"])
    assert pod["containers"][0]["envFrom"] == EVERYTHING["envFrom"]
    assert pod["priorityClassName"] == EVERYTHING["priorityClassName"]
    assert pod["securityContext"] == RESTRICTED | IDS | EVERYTHING["podSecurityContext"], pod["securityContext"]
    [constraint] = EVERYTHING["topologySpreadConstraints"]
    assert pod["topologySpreadConstraints"] == [constraint | {"labelSelector": workers["StatefulSet"]["spec"]["selector"]}]

    own = [constraint | {"labelSelector": {"matchLabels": {"team": "telemetry"}}}]
    workers, _, _ = render(chart, "--set-json", f"topologySpreadConstraints={json.dumps(own)}")
    assert workers["StatefulSet"]["spec"]["template"]["spec"]["topologySpreadConstraints"] == own
    print("ok: the workers have the digest, the variables, the priority, the ids and the spread of the values")


def check_rules(chart: str) -> None:
    workers, _, _ = render(chart)
    assert workers["PrometheusRule"]["spec"] == yaml.safe_load((HERE.parents[2] / "deploy/prometheus/rules.yaml").read_text())
    print("ok: the PrometheusRule has the rules that promtool tests")


def check_public_status(chart: str) -> None:
    for public in True, False:
        workers, _, _ = render(chart, "--set", f"publicStatus={json.dumps(public)}")
        args = workers["StatefulSet"]["spec"]["template"]["spec"]["containers"][0]["args"]
        assert ("--public-status" in args) == public, args
    print("ok: other pods see the status only with publicStatus")


def with_old_defaults(chart: str, folder: str) -> str:
    """helm upgrade --reuse-values renders the new templates with the defaults of the old chart, which lack the later values.

    This function unpacks the chart into a folder, gives it such defaults, and returns its path.
    """
    shutil.unpack_archive(chart, folder)
    older = Path(folder, "aggrun")
    defaults = yaml.safe_load((older / "values.yaml").read_text())
    for key in LATER_VALUES:
        del defaults[key]
    (older / "values.yaml").write_text(json.dumps(defaults))
    return str(older)


def check_ids(chart: str) -> None:
    """Checks that all pods keep each id unless the values remove it. Without fsGroup, a worker cannot read its Secret."""
    policy = {"fsGroupChangePolicy": "OnRootMismatch"}
    cases: list[tuple[Mapping[str, object], Mapping[str, object]]] = [
        ({}, IDS),
        (policy, IDS | policy),
        ({"enabled": True, "runAsUser": 1001}, IDS | {"runAsUser": 1001}),
        ({"enabled": False}, {}),
        ({"enabled": False, "runAsUser": 1001} | policy, policy),
        ({"runAsUser": None}, {"runAsGroup": 65532, "fsGroup": 65532}),
    ]
    with tempfile.TemporaryDirectory() as folder:
        for variant in (with_old_defaults(chart, folder), chart):
            for given, wanted in cases:
                option = f"podSecurityContext={json.dumps(given)}"
                workers, hook, audit = render(variant, "--set-json", option, audit=ENABLED, unset=("podSecurityContext",))
                for spec in (workers["StatefulSet"]["spec"], hook["Job"]["spec"], job_of(audit)):
                    found = spec["template"]["spec"]["securityContext"]
                    assert found == RESTRICTED | dict(wanted), f"{variant} with {option} gives {found}"
    print("ok: the pods have each id unless the values remove it, also with the defaults of an older chart")


def check_openshift_in_parent(chart: str) -> None:
    """Checks the manual's values in the values.yaml of a parent chart, from which Helm may not pass on a null."""
    page = (HERE.parents[2] / "docs/operations/deploying.md").read_text()
    [recipe] = re.findall(r"^```yaml\n(podSecurityContext:[^`]*)```", page, re.MULTILINE)
    with tempfile.TemporaryDirectory() as parent:
        shutil.unpack_archive(chart, Path(parent, "charts"))
        Path(parent, "Chart.yaml").write_text("{apiVersion: v2, name: parent, version: 1.0.0}")
        Path(parent, "values.yaml").write_text(json.dumps({"aggrun": EVERYTHING | yaml.safe_load(recipe)}))
        workers, _, _ = render(parent, unset=tuple(EVERYTHING))
    found = workers["StatefulSet"]["spec"]["template"]["spec"]["securityContext"]
    assert found == RESTRICTED, f"OpenShift refuses {found}"
    print("ok: the manual's values for OpenShift work in a parent chart")


def check_reused_values(chart: str) -> None:
    with tempfile.TemporaryDirectory() as folder:
        older = with_old_defaults(chart, folder)
        for audit in (None, ENABLED):
            assert render(older, audit=audit, unset=LATER_VALUES) == render(chart, audit=audit, unset=LATER_VALUES), f"the old defaults change the objects with audit: {audit}"
    render(chart, "--set", "autoscaling.enabled=false,env=null,extraEnv=null,args=null,podLabels=null,affinity=null,extraVolumes=null,extraVolumeMounts=null", audit=ENABLED)
    print("ok: the values of an older chart give the same objects")


check_hook(sys.argv[1])
check_audit(sys.argv[1])
check_audit_settings(sys.argv[1])
check_names_and_labels(sys.argv[1])
check_pod_values(sys.argv[1])
check_ids(sys.argv[1])
check_openshift_in_parent(sys.argv[1])
check_rules(sys.argv[1])
check_public_status(sys.argv[1])
check_reused_values(sys.argv[1])
check_sizes(sys.argv[1])
