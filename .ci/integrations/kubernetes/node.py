"""Runs the pods of a control plane as plain processes, in place of a scheduler, a kubelet and a container engine.

Only the first container of a pod runs. Its mount paths become folders of the check, and its port 9090 becomes a free one
on the loopback address. Volumes follow the kubelet of Kubernetes 1.34:

- A pod does not start until each of its volumes has been filled once.
- A volume follows the changes of its ConfigMap. The kubelet takes about a minute for that, and this node does it before
  each start of the container, which is when a worker reads its specs.
- If the ConfigMap is deleted, the volume keeps its files. SetUpAt in pkg/volume/configmap/configmap.go returns before it
  touches the folder, and markVolumeErrorState in pkg/volume/util/operationexecutor/operation_generator.go leaves the
  volume mounted, so the container can also restart.
"""

import base64
import re
import shutil
import threading
import time
import urllib.error

import servers
from cluster import Api, Refused
from harness import WORK, Object, expect
from processes import Process

RESTART_DELAY = 3  # seconds


class Pod:
    """What the node knows about a pod. A replacement has the same name, but is another Pod."""

    def __init__(self, api: Api, described: Object, programs: dict[str, str]) -> None:
        metadata = described["metadata"]
        self.api = api
        self.name: str = metadata["name"]
        self.namespace: str = metadata["namespace"]
        self.spec: Object = described["spec"]
        self.container: Object = self.spec["containers"][0]
        self.program = programs[self.container["image"]]
        self.path = f"/api/v1/namespaces/{self.namespace}/pods/{self.name}"
        self.folder = WORK / "pods" / f"{self.namespace}.{self.name}.{metadata['uid'][:8]}"
        self.folder.mkdir(parents=True)
        self.log = self.folder / "log"
        self.log.touch()
        self.port = 0
        self.process: Process | None = None
        self.exits = 0  # how often the container has ended
        self.next_start = 0.0  # by the monotonic clock
        self.missing_volume = ""  # the name of the volume that keeps the pod from starting
        self.is_stopping = False
        self.is_ready = False
        self.reported: Object = {}  # the last status that the server was told

    def files_of(self, volume: Object) -> dict[str, bytes] | None:
        """Returns the content of a volume, or None if its ConfigMap or Secret does not exist."""
        if "configMap" in volume:
            found = self.api.find(f"/api/v1/namespaces/{self.namespace}/configmaps/{volume['configMap']['name']}")
            return None if found is None else {name: text.encode() for name, text in found["data"].items()}
        if "secret" in volume:
            found = self.api.find(f"/api/v1/namespaces/{self.namespace}/secrets/{volume['secret']['secretName']}")
            return None if found is None else {name: base64.b64decode(text) for name, text in found["data"].items()}
        return {}

    def fill_volumes(self) -> None:
        missing = ""
        for volume in self.spec["volumes"]:
            folder = self.folder / volume["name"]
            files = self.files_of(volume)
            if files is not None:
                shutil.rmtree(folder, ignore_errors=True)
                folder.mkdir()
                for name, content in files.items():
                    (folder / name).write_bytes(content)
            elif not folder.exists():
                missing = volume["name"]
        self.missing_volume = missing

    def variables(self) -> dict[str, str]:
        found: dict[str, str] = {}
        for source in self.container.get("envFrom", []):
            found |= self.api.get(f"/api/v1/namespaces/{self.namespace}/configmaps/{source['configMapRef']['name']}")["data"]
        for variable in self.container["env"]:
            is_pod_name = variable.get("valueFrom", {}).get("fieldRef", {}).get("fieldPath") == "metadata.name"
            found[variable["name"]] = self.name if is_pod_name else variable["value"]
        return found

    def start(self) -> None:
        self.fill_volumes()
        if self.missing_volume:
            return
        self.port = servers.free_port()
        env = self.variables()
        command = [self.program]
        for arg in self.container["args"]:
            arg = re.sub(r"\$\((\w+)\)", lambda match: env[match[1]], arg)
            arg = arg.replace("0.0.0.0:9090", f"127.0.0.1:{self.port}")
            for mount in self.container["volumeMounts"]:
                arg = arg.replace(mount["mountPath"], str(self.folder / mount["name"]))
            command.append(arg)
        self.process = Process(command, self.log, env=env)

    def probe(self) -> tuple[int, str]:
        """Returns the status and the text of the readiness probe. The status is 0 if nothing answers."""
        url = f"http://127.0.0.1:{self.port}{self.container['readinessProbe']['httpGet']['path']}"
        try:
            with servers.direct().open(url, timeout=5) as answer:
                return answer.status, answer.read().decode()
        except urllib.error.HTTPError as error:
            return error.code, error.read().decode()
        except OSError as error:
            return 0, str(error)

    def report(self, phase: str, state: Object) -> None:
        container = {"name": self.container["name"], "image": self.container["image"], "imageID": "", "ready": self.is_ready}
        container |= {"restartCount": self.exits, "state": state}
        status: Object = {"phase": phase, "containerStatuses": [container]}
        if status == self.reported:
            return
        # The controllers count a pod as available only if they know since when it is ready.
        since = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
        conditions = [{"type": "Ready", "status": str(self.is_ready), "lastTransitionTime": since}]
        self.api.request("PATCH", self.path + "/status", {"status": status | {"conditions": conditions}})
        self.reported = status

    def tend(self) -> None:
        """Starts the container if that is due, and tells the server how it is doing."""
        if self.process is None and time.monotonic() >= self.next_start:
            self.start()
        if self.process is None:
            return
        code = self.process.poll()
        if code is None:
            self.is_ready = "readinessProbe" in self.container and self.probe()[0] == 200
            self.report("Running", {"running": {}})
            return
        self.is_ready = False
        if self.spec["restartPolicy"] == "Never":
            self.report("Failed" if code else "Succeeded", {"terminated": {"exitCode": code}})
            return
        self.process = None
        self.exits += 1
        self.next_start = time.monotonic() + RESTART_DELAY
        self.report("Running", {"waiting": {"reason": "CrashLoopBackOff"}})

    def terminate(self) -> None:
        """Asks the container to end, and removes the pod from the server once it has."""
        self.is_ready = False
        if self.process is None or self.process.poll() is not None:
            self.api.request("DELETE", self.path, {"gracePeriodSeconds": 0})
        elif not self.is_stopping:
            self.process.terminate()
        self.is_stopping = True

    def kill(self) -> None:
        if self.process is not None:
            self.process.kill()


class Node:
    """Tends all pods in the background, during a `with` block. `programs` has the path of the aggrun in each image."""

    def __init__(self, api: Api, programs: dict[str, str]) -> None:
        self.api = api
        self.programs = programs
        self.pods: dict[str, Pod] = {}  # by their uid
        self.ended = threading.Event()
        self.thread = threading.Thread(target=self.run)

    def __enter__(self) -> Node:
        self.thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.ended.set()
        self.thread.join()
        for pod in self.pods.values():
            pod.kill()

    def run(self) -> None:
        while not self.ended.wait(0.3):
            listed = {described["metadata"]["uid"]: described for described in self.api.get("/api/v1/pods")["items"]}
            for uid in self.pods.keys() - listed.keys():
                self.pods.pop(uid).kill()
            for described in listed.values():
                try:
                    self.tend(described)
                except Refused as refused:
                    # A controller may have deleted or changed the pod since it was listed, or its namespace may be ending.
                    is_outdated = refused.code in (404, 409) or "NamespaceTerminating" in str(refused)
                    if not is_outdated:
                        raise

    def tend(self, described: Object) -> None:
        uid = described["metadata"]["uid"]
        if uid not in self.pods:
            self.pods[uid] = Pod(self.api, described, self.programs)
        pod = self.pods[uid]
        if "deletionTimestamp" in described["metadata"]:
            pod.terminate()
        elif "nodeName" not in described["spec"]:
            self.api.create(pod.path + "/binding", {"metadata": {"name": pod.name}, "target": {"name": "check"}})
        else:
            pod.tend()

    def pods_in(self, namespace: str) -> dict[str, Pod]:
        """Returns the pods of a namespace by their names, without those that are being deleted."""
        expect(self.thread.is_alive(), "the node has ended with the error above")
        return {pod.name: pod for pod in list(self.pods.values()) if pod.namespace == namespace and not pod.is_stopping}
