"""The life of one release while records arrive: it begins with the previous version of aggrun, and meets upgrades that fail."""

import harness
from harness import Object, expect
from releases import NAME, OLD_TAG, REPOSITORY, Release
from traffic import Traffic

OLD_WORKER = f"{NAME}-0"  # A rollout replaces this worker last.
NEW_WORKER = f"{NAME}-1"
ABSENT_FIELD = "nosuch"


def is_stuck(release: Release, name: str) -> bool:
    """Reports whether a worker says that it cannot start because of the absent field."""
    pod = release.pods().get(name)
    if pod is None or pod.process is None:
        return False
    status, reason = pod.probe()
    return status == 503 and ABSENT_FIELD in reason


def fail_upgrade(release: Release) -> None:
    """Upgrades to a spec that passes vet, but whose field for the event time is in no record."""

    def has_come_to_rest() -> bool:
        # Helm deletes the previous ConfigMap last, and the old worker has to do without it.
        return is_stuck(release, NEW_WORKER) and len(release.config_maps()) == 1

    release.abandon_upgrade({"specs": release.specs(time=ABSENT_FIELD)}, "a worker that cannot start", has_come_to_rest)


def crash_old_worker(release: Release) -> None:
    pod = release.pods()[OLD_WORKER]
    exits = pod.exits
    pod.kill()
    harness.until("the old worker to restart", lambda: pod.exits > exits and pod.process is not None)


def roll_back(release: Release, traffic: Traffic, when: str) -> None:
    release.roll_back()
    release.await_rollout()
    traffic.expect_results(when)


def identities(release: Release) -> Object:
    """Returns the uid and the selector of each object that an upgrade has to keep. An object of another name has another uid."""
    found = {}
    kinds = {"api/v1": "services", "apis/apps/v1": "statefulsets", "apis/policy/v1": "poddisruptionbudgets", "apis/networking.k8s.io/v1": "networkpolicies"}
    for group, kind in kinds.items():
        o = release.api.get(f"/{group}/namespaces/{release.namespace}/{kind}/{NAME}")
        found[kind] = (o["metadata"]["uid"], o["spec"].get("selector") or o["spec"]["podSelector"])
    return found


def play(release: Release) -> None:
    with Traffic(release.source, release.sink) as traffic:
        release.upgrade({"image": {"repository": REPOSITORY, "tag": OLD_TAG}}, chart=release.site.old_chart)
        release.await_rollout()
        traffic.expect_results("with the chart and the workers of the previous version")
        installed = identities(release)

        fail_upgrade(release)
        crash_old_worker(release)
        traffic.expect_results("after a restart during a failed upgrade from the previous version")
        roll_back(release, traffic, "after the rollback to the previous version")

        # With this flag, the new templates are rendered with the defaults of the old chart.
        release.upgrade({}, "--reuse-values")
        release.await_rollout()
        traffic.expect_results("after the upgrade from the previous version")

        # An upgrade that vet refuses is a revision too, so the one before the stuck upgrade is not the one to return to.
        release.upgrade({"specs": release.misspelled_specs()}, code=1)
        fail_upgrade(release)
        crash_old_worker(release)
        traffic.expect_results("after a restart during a failed upgrade")
        roll_back(release, traffic, "after the rollback")

        # The manual says to roll back promptly, because a pod that replaces the old worker gets the new specs.
        fail_upgrade(release)
        release.api.request("DELETE", release.pods()[OLD_WORKER].path)
        harness.until("the replacement of the old worker to be stuck too", lambda: is_stuck(release, OLD_WORKER), every=0.3)
        roll_back(release, traffic, "after the rollback of two stuck workers")

        expect(len(release.config_maps()) == 1, f"the rollbacks have left ConfigMaps over: {release.config_maps()}")

        fail_upgrade(release)
        release.upgrade({"specs": release.specs(operations="count, sum, max"), "commonLabels": {"team": "wind"}})
        release.await_rollout()
        harness.until("a result of the changed spec", lambda: any("max_speed" in r for r in harness.results(release.sink)), every=1)
        traffic.expect_results("after a corrected upgrade in place of a rollback")

    expect(identities(release) == installed, f"the objects were {installed}, and are now {identities(release)}")
    print("ok  the release has kept its names and selectors")
    expect(len(release.config_maps()) == 2, f"the manual says that the stuck upgrade leaves its ConfigMap, but there are {release.config_maps()}")
