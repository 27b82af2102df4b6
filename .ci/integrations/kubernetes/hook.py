"""Misspelled specs, and the cases in which the Job that runs vet stands in the way of a valid upgrade."""

import harness
from harness import Object, expect
from releases import NAME, Release, documented

ONE_WORKER: Object = {"replicas": 1}


def misspelled_install(release: Release) -> None:
    """No hook runs before an install, so only the manual's command can notice that the workers crash."""
    release.upgrade({"specs": release.misspelled_specs()}, "--timeout=15s", code=1)
    expect(release.history()[-1]["status"] == "failed", f"the install has not failed: {release.history()}")
    harness.until("a worker to name the mistake", lambda: any("windw" in pod.log.read_text() for pod in release.pods().values()))
    flags = []
    if release.site.helm_version == "4":
        flags.append(documented("operations/deploying.md", r"use `(--wait=\w+)`"))  # The crashing pods would end its usual wait.
    release.upgrade({}, *flags)
    release.await_rollout()
    print("ok  an install with a misspelled spec fails, and the corrected one then replaces it")


def misspelled_upgrade(release: Release) -> None:
    release.upgrade(ONE_WORKER)
    before = (release.workers()["spec"], release.config_maps())
    release.upgrade(ONE_WORKER | {"specs": release.misspelled_specs()}, code=1)
    expect((release.workers()["spec"], release.config_maps()) == before, "an upgrade that vet refused has changed the workers")

    # Nothing needs a rollback, but --atomic attempts one.
    rollback = release.helm("rollback", NAME, code=None)
    if rollback.returncode != 0:
        harmless = documented("operations/deploying.md", r"Helm 3 reports `(.+?) \.\.\.")
        expect(release.site.helm_version == "3" and harmless in rollback.stderr, f"the rollback has failed: {rollback.stderr}")
    expect((release.workers()["spec"], release.config_maps()) == before, "a rollback after vet's refusal has changed the workers")
    release.upgrade(ONE_WORKER | {"specs": release.specs(operations="count")})
    release.await_rollout()
    expect(len(release.config_maps()) == 1, f"ConfigMaps are left over: {release.config_maps()}")
    print("ok  vet refuses a misspelled upgrade, which changes nothing, and the next upgrade works")


def refused_while_stuck(release: Release) -> None:
    """A rollout is stuck with unchanged specs, and vet refuses the next upgrade. The ConfigMap to return to still exists."""
    release.upgrade(ONE_WORKER)
    working = release.workers()["spec"]
    crashing = ONE_WORKER | {"args": ["--nosuch"]}
    release.abandon_upgrade(crashing, "a worker with an unknown flag", lambda: release.workers()["spec"] != working)
    release.upgrade(crashing | {"specs": release.misspelled_specs()}, code=1)

    rollback = release.helm("rollback", NAME, "1", code=None)
    if rollback.returncode != 0:
        known = documented("operations/deploying.md", r"Helm 3 reports `(.+?) \.\.\..* repeat the same `helm rollback`")
        expect(release.site.helm_version == "3" and known in rollback.stderr, f"the rollback has failed: {rollback.stderr}")
        release.helm("rollback", NAME, "1")
    expect(release.workers()["spec"] == working, "the rollback has not restored the workers")
    release.await_rollout()
    print("ok  a rollback passes over a refused upgrade and a stuck one")


def quota(release: Release) -> None:
    """The quota has room for a worker, which may use 1 GiB, and for 256 MiB more."""
    release.api.create(release.core + "/resourcequotas", {"metadata": {"name": "memory"}, "spec": {"hard": {"limits.memory": "1280Mi"}}})
    harness.until("the quota to apply", lambda: release.api.get(release.core + "/resourcequotas/memory")["status"].get("used"))
    release.upgrade(ONE_WORKER)

    def is_refused() -> bool:
        events = release.api.get(f"{release.core}/events?fieldSelector=involvedObject.name%3D{NAME}-vet")["items"]
        return any("exceeded quota" in event["message"] for event in events)

    changed = ONE_WORKER | {"specs": release.specs(operations="count")}
    release.abandon_upgrade(changed, "a quota that refuses the Job", is_refused)
    release.upgrade(changed, "--values", release.documented_values("vet:"))
    release.await_rollout()
    print("ok  the Job has the workers' resources by default, and fits a quota with those of the manual")


def parents_secret(release: Release) -> None:
    """A parent chart creates the Secret in the same upgrade that begins to use it, which is after the hook."""
    parent = harness.WORK / f"{release.namespace}-parent"
    (parent / "templates").mkdir(parents=True)
    (parent / "charts").mkdir()
    (parent / "charts/aggrun").symlink_to(release.site.chart)
    (parent / "Chart.yaml").write_text("{apiVersion: v2, name: parent, version: 1.0.0}")
    (parent / "templates/secret.yaml").write_text(
        "{{ with .Values.aggrun.secret }}{apiVersion: v1, kind: Secret, metadata: {name: {{ . }} }, stringData: {password: example}}{{ end }}"
    )
    values = release.working_values() | ONE_WORKER
    release.upgrade({"aggrun": values}, chart=parent)

    def lacks_secret() -> bool:
        return any(pod.missing_volume == "secrets" for name, pod in release.pods().items() if name.startswith(f"{NAME}-vet-"))

    with_secret = {"aggrun": values | {"secret": "logins"}}
    release.abandon_upgrade(with_secret, "a Job that lacks its Secret", lacks_secret, chart=parent)
    turned_off = documented("operations/deploying.md", r"`--set (aggrun\.vet\.\S+)`")
    release.upgrade(with_secret, "--set", turned_off, chart=parent)
    release.await_rollout()
    print("ok  a parent chart can add the Secret once the hook is turned off as the manual says")
