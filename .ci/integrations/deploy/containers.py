"""Checks the chart and docker-compose.yaml without a container engine.

    python containers.py IMAGE ROOT DEV COMPOSE MANIFESTS [MANIFESTS...]

IMAGE is the tar file of the image and ROOT the folder that it was unpacked to. DEV has what `aggrun dev` printed,
COMPOSE the loaded docker-compose.yaml in JSON, and MANIFESTS what helm rendered. All manifests have to fit the schemas
of Kubernetes, KEDA and the Prometheus Operator. Then the containers of aggrun run in ROOT, with the commands, variables, files and probes that
docker-compose.yaml and the first MANIFESTS give them, but on the embedded broker.
"""

import json
import os
import re
import shutil
import socket
import subprocess
import sys
import tarfile
import time
import urllib.error
import urllib.request
from pathlib import Path
from typing import TextIO

import kubernetes_validate
import yaml
from cloudcoil.models.keda.v1alpha1 import ScaledObject, TriggerAuthentication
from cloudcoil.models.prometheus_operator.v1 import PodMonitor, PrometheusRule
from processes import Process

CUSTOM = {"ScaledObject": ScaledObject, "TriggerAuthentication": TriggerAuthentication, "PodMonitor": PodMonitor, "PrometheusRule": PrometheusRule}
PATIENCE = 180  # seconds until a container must be ready


def check_manifests(path):
    """Returns the objects in a file of manifests."""
    with open(path) as f:
        objects = [o for o in yaml.safe_load_all(f) if o]
    for o in objects:
        if o["kind"] in CUSTOM:
            known = CUSTOM[o["kind"]].model_validate(o).model_dump(by_alias=True, exclude_unset=True, mode="json")
            assert known == o, f"{path}: the operator does not know all of {o}"
        else:
            kubernetes_validate.validate(o, "1.37", strict=True)
    kinds = [o["kind"] for o in objects]
    print(f"{os.path.basename(path)}: {len(objects)} valid objects: {', '.join(kinds)}")
    return objects


def image_config(path):
    """Returns the configuration of an image: what runs, as whom."""
    with tarfile.open(path) as image:
        name = json.load(image.extractfile("manifest.json"))[0]["Config"]
        config = json.load(image.extractfile(name))["config"]
    assert re.fullmatch(r"[1-9]\d*:[1-9]\d*", config["User"]), f"the image runs as {config['User']}"
    return config


def free_port():
    with socket.socket() as s:
        s.bind(("127.0.0.1", 0))
        return s.getsockname()[1]


class Machine:
    """Runs containers in an unpacked image, on the network of this machine."""

    def __init__(self, image, root, dev):
        self.config, self.root, self.started = image_config(image), root, []
        values = dict(re.findall(r"^export (\w+)=(.*)$", open(dev).read(), re.M))
        self.port = free_port()
        self.here = {  # what the containers would find under other names
            "broker:29092": values["AGGRUN_BROKERS"],
            "http://source-registry:8080/apis/ccompat/v7": values["AGGRUN_SOURCE_REGISTRY"],
            "http://sink-registry:8080/apis/ccompat/v7": values["AGGRUN_SINK_REGISTRY"],
            "0.0.0.0:9090": f"127.0.0.1:{self.port}",
            "127.0.0.1:9090": f"127.0.0.1:{self.port}",
        }

    def start(self, args, env, log):
        """Starts a command of the image, as the user that the image names."""
        env = {k: self.here.get(v, v) for k, v in env.items()}
        for there, here in self.here.items():
            args = [re.sub(rf"(^|=){re.escape(there)}$", rf"\g<1>{here}", a) for a in args]
        enter = ["chroot", f"--userspec={self.config['User']}", self.root]
        if os.geteuid() != 0:
            enter = ["unshare", "--user", "--map-root-user", "chroot", self.root]
        env |= dict(e.split("=", 1) for e in self.config["Env"])
        enter[0] = shutil.which(enter[0])
        self.started.append(Process(enter + args, Path(log.name), env=env, stdin=subprocess.DEVNULL))
        return self.started[-1]

    def stop(self):
        """Ends what still runs."""
        for process in self.started:
            process.kill()

    def put(self, folder, name, text):
        folder = os.path.join(self.root, folder.lstrip("/"))
        os.makedirs(folder, exist_ok=True)
        with open(os.path.join(folder, name), "w") as f:
            f.write(text)

    def get(self, path):
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{self.port}{path}", timeout=5) as answer:
                return answer.status, answer.read().decode()
        except urllib.error.HTTPError as e:
            return e.code, e.read().decode()
        except OSError as e:
            return 0, str(e)


def until(process, log, what, check):
    """Waits for check to return True, while process runs."""
    end = time.monotonic() + PATIENCE
    while not check():
        if process.poll() is not None or time.monotonic() > end:
            sys.exit(f"{what}: not within {PATIENCE} s, or the process ended:\n{open(log.name).read()[-4000:]}")
        time.sleep(0.2)
    print("ok:", what)


def writes_results(machine):
    return lambda: re.search(r"^aggrun_results_total\S* [1-9]", machine.get("/metrics")[1], re.M)


def end(process):
    assert process.stop(timeout=PATIENCE) == 0, f"exit code {process.returncode} after SIGTERM"


def play_compose(machine, model, log):
    """Runs docker-compose.yaml's topics, producer and aggrun. The producer goes on."""
    services = model["services"]
    for name, service in services.items():
        for v in service.get("volumes", []):
            assert os.path.exists(v["source"]), f"{name} mounts {v['source']}, which does not exist"

    def start(name):
        return machine.start(machine.config["Entrypoint"] + services[name]["command"], services[name]["environment"], log)

    assert start("topics").wait(PATIENCE) == 0, open(log.name).read()
    start("producer")
    for v in services["aggrun"]["volumes"]:
        for name in os.listdir(v["source"]):
            machine.put(v["target"], name, open(os.path.join(v["source"], name)).read())
    aggrun = start("aggrun")
    probe = services["aggrun"]["healthcheck"]["test"]
    assert probe[0] == "CMD", probe
    until(aggrun, log, "aggrun of docker-compose.yaml is healthy", lambda: machine.start(probe[1:], {}, log).wait(PATIENCE) == 0)
    until(aggrun, log, "it writes results", writes_results(machine))
    end(aggrun)


def check_database(model: dict) -> None:
    """Checks that the connection string in the metering guide leads to the PostgreSQL of docker-compose.yaml."""
    service = model["services"]["postgres"]
    [port] = service["ports"]
    url = "postgres://{POSTGRES_USER}:{POSTGRES_PASSWORD}@localhost:{port}/{POSTGRES_DB}".format(port=port["published"], **service["environment"])
    guide = (Path(__file__).resolve().parents[3] / "docs/guides/usage-metering.md").read_text()
    assert f"export DATABASE_URL={url}\n" in guide, f"the metering guide does not connect to {url}"
    assert f"--profile {service['profiles'][0]} up" in guide, "the metering guide starts another profile"
    print("ok: the metering guide connects to the database of docker-compose.yaml")


def play_hook(machine: Machine, objects: list[dict], log: TextIO) -> None:
    """Runs the Job that checks specs before an upgrade: on the chart's specs, and with a misspelled one."""
    hooks = {o["kind"]: o for o in objects if is_hook(o)}
    container = hooks["Job"]["spec"]["template"]["spec"]["containers"][0]
    folder = container["volumeMounts"][0]["mountPath"]
    for misspelled in (False, True):
        for name, text in hooks["ConfigMap"]["data"].items():
            machine.put(folder, name, text.replace("window:", "windw:") if misspelled else text)
        code = machine.start(machine.config["Entrypoint"] + container["args"], {}, log).wait(PATIENCE)
        assert code == int(misspelled), open(log.name).read()[-4000:]
    shutil.rmtree(os.path.join(machine.root, folder.lstrip("/")))
    print("ok: the hook passes the specs, and stops a misspelled one")


def is_hook(o: dict) -> bool:
    return "helm.sh/hook" in o["metadata"].get("annotations", {})


def play_chart(machine, objects, log):
    """Runs a pod of the StatefulSet, with its ConfigMap as the kubelet lays it out."""
    kinds = {o["kind"]: o for o in objects if not is_hook(o)}
    pod = kinds["StatefulSet"]["spec"]["template"]["spec"]
    container = pod["containers"][0]
    folder = container["volumeMounts"][0]["mountPath"]
    for name, text in kinds["ConfigMap"]["data"].items():
        machine.put(folder + "/..2026_01_02", name, text)
        os.symlink("..data/" + name, os.path.join(machine.root, folder.lstrip("/"), name))
    os.symlink("..2026_01_02", os.path.join(machine.root, folder.lstrip("/"), "..data"))
    env = {e["name"]: e.get("value", "aggrun-0") for e in container["env"]}
    args = [re.sub(r"\$\((\w+)\)", lambda m: env[m[1]], a) for a in container["args"]]
    process = machine.start(machine.config["Entrypoint"] + args, env, log)
    for probe in ("livenessProbe", "readinessProbe"):
        path = container[probe]["httpGet"]["path"]
        until(process, log, f"a pod of the chart answers at {path}", lambda path=path: machine.get(path)[0] == 200)
    until(process, log, "it writes results", writes_results(machine))
    end(process)


def play_audit(machine: Machine, objects: list[dict], log: TextIO) -> None:
    """Runs the pod of the CronJob on the specs and the results that play_chart has left."""
    [cron] = [o for o in objects if o["kind"] == "CronJob"]
    [container] = cron["spec"]["jobTemplate"]["spec"]["template"]["spec"]["containers"]
    env = {e["name"]: e.get("value", "aggrun-audit") for e in container["env"]}
    empty_dir = Path(machine.root + env["TMPDIR"])
    empty_dir.mkdir(parents=True)
    empty_dir.chmod(0o777)
    code = machine.start(machine.config["Entrypoint"] + container["args"], env, log).wait(PATIENCE)
    # Not all results have to be equal, because the first ones are from the spec of docker-compose.yaml.
    report = open(log.name).read()
    assert code in (0, 2) and re.search(r"^example-\S+ +[1-9]\d* equal", report, re.M), report[-4000:]
    print("ok: the audit of the chart compares the results of its worker")


def main():
    image, root, dev, compose, *rendered = sys.argv[1:]
    manifests = [check_manifests(path) for path in rendered]
    check_database(json.load(open(compose)))
    machine = Machine(image, root, dev)
    with open(dev + ".log", "w") as log:
        try:
            play_compose(machine, json.load(open(compose)), log)
            play_hook(machine, manifests[0], log)
            play_chart(machine, manifests[0], log)
            play_audit(machine, manifests[0], log)
        finally:
            machine.stop()
    assert re.search(r"time=\S+\+09:00 ", open(dev + ".log").read()), "the image does not know Asia/Tokyo"


main()
