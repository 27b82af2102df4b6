"""A real Kubernetes control plane on the loopback address: etcd, the API server and the controllers of workloads."""

import json
import secrets
import ssl
import urllib.error
import urllib.request
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import harness
import processes
import servers
from harness import ROOT, WORK, Object
from processes import Process

FOLDER = WORK / "cluster"
KUBECONFIG = FOLDER / "kubeconfig"
CERTIFICATE = FOLDER / "apiserver.crt"  # The API server writes this file when it starts.
CONTROLLERS = "statefulset,job,cronjob,disruption,serviceaccount,garbagecollector,namespace,resourcequota"


def installed(*packages: str) -> Path:
    """Returns the folder with the programs of some packages from conda-forge."""
    return Path(processes.run([ROOT / ".ci/harness/conda", *packages]).stdout.strip())


class Refused(OSError):
    """The API server has answered with an error."""

    def __init__(self, code: int, message: str) -> None:
        super().__init__(message)
        self.code = code


class Api:
    """A client of the API server, with the rights of an administrator."""

    def __init__(self, port: int) -> None:
        self.url = f"https://127.0.0.1:{port}"
        self.token = secrets.token_hex(16)

    def request(self, method: str, path: str, body: Object | None = None) -> bytes:
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        headers = {"Authorization": f"Bearer {self.token}", "Content-Type": kind}
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(self.url + path, data, headers, method=method)
        tls = urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=CERTIFICATE))
        try:
            with servers.direct(tls).open(request, timeout=harness.PATIENCE) as answer:
                return answer.read()
        except urllib.error.HTTPError as error:
            raise Refused(error.code, f"{method} {path}: {error.read().decode()}") from None

    def get(self, path: str) -> Object:
        return json.loads(self.request("GET", path))

    def find(self, path: str) -> Object | None:
        try:
            return self.get(path)
        except Refused as refused:
            if refused.code == 404:
                return None
            raise

    def create(self, path: str, body: Object) -> None:
        self.request("POST", path, body)

    def is_ready(self) -> bool:
        try:
            return self.request("GET", "/readyz") == b"ok"
        except OSError:
            return False

    def create_namespace(self, name: str) -> None:
        """Creates a namespace that admits only pods that meet the Pod Security level "restricted"."""
        self.create("/api/v1/namespaces", {"metadata": {"name": name, "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}})
        harness.until(f"the service account of {name}", lambda: self.find(f"/api/v1/namespaces/{name}/serviceaccounts/default"))

    def define(self, kind: str, group: str, version: str) -> None:
        """Lets the server store the objects of an operator. It takes any content, which the check `deploy` validates instead."""
        plural = kind.lower() + "s"
        schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
        versions = [{"name": version, "served": True, "storage": True, "schema": schema}]
        spec = {"group": group, "scope": "Namespaced", "names": {"kind": kind, "plural": plural}, "versions": versions}
        self.create("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", {"metadata": {"name": f"{plural}.{group}"}, "spec": spec})
        harness.until(f"the server to know {plural}", lambda: self.find(f"/apis/{group}/{version}/{plural}"))


def write_credentials(api: Api) -> None:
    (FOLDER / "tokens.csv").write_text(f"{api.token},admin,admin,system:masters\n")
    processes.run(["openssl", "genrsa", "-out", FOLDER / "accounts.key", "2048"])
    config = {
        "apiVersion": "v1",
        "kind": "Config",
        "clusters": [{"name": "check", "cluster": {"server": api.url, "certificate-authority": str(CERTIFICATE)}}],
        "users": [{"name": "admin", "user": {"token": api.token}}],
        "contexts": [{"name": "check", "context": {"cluster": "check", "user": "admin"}}],
        "current-context": "check",
    }
    KUBECONFIG.touch(mode=0o600)
    KUBECONFIG.write_text(json.dumps(config))


@contextmanager
def running() -> Iterator[Api]:
    """Runs the control plane. It has no scheduler and no node, so node.py runs the pods."""
    servers.need("openssl:openssl")
    programs = installed("kubernetes-server=1.34.3", "etcd=3.4.16")
    FOLDER.mkdir(mode=0o700)
    clients = f"http://127.0.0.1:{servers.free_port()}"
    peers = f"http://127.0.0.1:{servers.free_port()}"
    port = servers.free_port()
    api = Api(port)
    write_credentials(api)

    with ExitStack() as stack:

        def start(program: str, *flags: str) -> Process:
            return stack.enter_context(Process([programs / program, *flags], WORK / f"{program}.log", cwd=FOLDER))

        etcd = start(
            "etcd", "--data-dir=etcd", f"--listen-client-urls={clients}", f"--advertise-client-urls={clients}",
            f"--listen-peer-urls={peers}", f"--initial-advertise-peer-urls={peers}", f"--initial-cluster=default={peers}",
        )
        server = start(
            "kube-apiserver", f"--etcd-servers={clients}", "--bind-address=127.0.0.1", f"--secure-port={port}", "--cert-dir=.",
            "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none", "--service-cluster-ip-range=10.0.0.0/24",
            "--token-auth-file=tokens.csv", "--authorization-mode=RBAC", f"--service-account-issuer={api.url}",
            "--service-account-key-file=accounts.key", "--service-account-signing-key-file=accounts.key",
        )

        def is_up() -> bool:
            etcd.expect_running()
            server.expect_running()
            return api.is_ready()

        harness.until("the API server", is_up, every=0.5)
        start(
            "kube-controller-manager", f"--kubeconfig={KUBECONFIG}", f"--controllers={CONTROLLERS}",
            "--secure-port=0", "--leader-elect=false", "--flex-volume-plugin-dir=plugins",
        )
        yield api
