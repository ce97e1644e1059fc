"""A cluster on simulated hosts, each of which runs the test CSI driver as a pod."""

import ctypes
import json
import os
import pathlib
import sys
import sysconfig

from drivers.csi_controller import Controller
from drivers.faults import Fault
from drivers.journal import Journal
from drivers.plugin import KUBELET
from drivers.protocols import compile_protocols
from Harness.wait import LIMIT

from .api import API
from .checks import check
from .host import HOME, Host, hosts

DRIVER = "disk.test"
SERVER = "server"
# Volumes can move between the hosts of one zone.
ZONES = {SERVER: "a", "lost": "a", "killed": "b", "devices": "b"}
IMAGE = "taffrail/busybox:1"

_SOURCES = pathlib.Path(__file__).resolve().parents[1]
_PACKAGES = os.path.realpath(sysconfig.get_path("platlib"))
_PYTHON_DIRECTORIES = [os.path.realpath(sys.base_prefix), _PACKAGES, str(_SOURCES)]
_CLONE_NEWNET = 0x40000000


class Cluster:
    def __init__(self, work, names):
        self.work, self.shared = work, work / "shared"
        self.hosts = {name: Host(work / "hosts", name) for name in ZONES if name in {SERVER, *names}}
        self.journal, self.api = Journal(self.shared), None

    def start(self, package):
        """Moves this thread, and those that it starts, into the network of the hosts' router."""
        for name in ("faults", "volumes"):
            (self.shared / name).mkdir(parents=True)
        compile_protocols(_SOURCES.parents[2] / "tools" / "plugins", self.shared)
        os.environ.update(HOSTS_READ_ONLY=":".join(_PYTHON_DIRECTORIES), HOSTS_WRITABLE=str(self.shared))
        hosts("create", self.work / "hosts", package, *(f"{name}:a" for name in self.hosts))
        with open(Host(self.work / "hosts", "router").process / "ns" / "net") as namespace:
            if ctypes.CDLL(None, use_errno=True).setns(namespace.fileno(), _CLONE_NEWNET) != 0:
                raise OSError(ctypes.get_errno(), "cannot enter the router's network")
        server = self.hosts[SERVER]
        server.run("taffrail", "init", "--no-start")
        server.control("start")
        check("the server is ready", "ok", lambda: self.kubectl("get", "--raw", "/readyz"))
        url = f"https://{server.control('address')}:6443"
        kubeconfig = self.kubectl("config", "view", "--raw", "--flatten", "-o", "json")
        self.api = API(url, json.loads(kubeconfig), self.work)
        token = server.run("taffrail", "token", "create", "--quiet")
        for host in self.hosts.values():
            if host is not server:
                host.run("taffrail", "join", url, "--token", token, "--no-start")
                host.control("start")
        check("the nodes are Ready", set(self.hosts), self.ready_nodes)
        self._install_driver()

    def destroy(self):
        hosts("destroy", self.work / "hosts")

    def kubectl(self, *arguments):
        return self.hosts[SERVER].run("kubectl", "--request-timeout", f"{LIMIT}s", *arguments)

    def ready_nodes(self):
        return {
            node["metadata"]["name"]
            for node in self.api.list("Node")
            for condition in node["status"].get("conditions", [])
            if (condition["type"], condition["status"]) == ("Ready", "True")
        }

    def drivers(self, node):
        """Returns the entries of the node's CSINode, by driver."""
        return {entry["name"]: entry for entry in self.api.get("CSINode", node)["spec"].get("drivers") or []}

    def fault(self, action, host, plugin, method, key=""):
        return Fault(self.shared, host.name, plugin, method, key).set(action)

    def unreached(self, faults):
        """Returns the faults that no call has met yet."""
        return [fault.call for fault in faults if not self.journal.find(phase="fault", **fault.call)]

    def plugin_command(self, module, node, name, *options):
        python = [os.path.realpath(sys.executable), "-B", "-m", f"drivers.{module}"]
        return [
            "env",
            f"PYTHONPATH={_SOURCES}:{_PACKAGES}",
            *python,
            str(self.shared),
            node,
            name,
            *options,
        ]

    def start_plugin(self, host, module, name, *options):
        """Runs a driver as a process of the host, which nothing restarts."""
        host.control("start", *self.plugin_command(module, host.name, name, *options))

    def _install_driver(self):
        Controller(self.api, self.shared).start()
        spec = {
            "podInfoOnMount": True,
            "fsGroupPolicy": "File",
            "tokenRequests": [{"audience": "vault"}],
            "volumeLifecycleModes": ["Persistent", "Ephemeral"],
        }
        self.api.create("CSIDriver", DRIVER, spec=spec)
        self.create_class(DRIVER, DRIVER)
        for namespace in ("default", "kube-system"):
            check(
                f"{namespace} has a service account",
                True,
                lambda: bool(self.api.get("ServiceAccount", "default", namespace)),
            )
        for node in self.hosts:
            self.api.create("Pod", f"driver-{node}", "kube-system", spec=self._driver_pod(node))
        for node in self.hosts:
            check(f"the driver registers on {node}", True, lambda: DRIVER in self.drivers(node))

    def create_class(self, name, driver, **fields):
        self.api.create(
            "StorageClass",
            name,
            provisioner=driver,
            volumeBindingMode="WaitForFirstConsumer",
            allowVolumeExpansion=True,
            **fields,
        )

    def _driver_pod(self, node):
        """The pod borrows the host's Python. Its mounts reach the kubelet by propagation."""
        paths = ["/usr", "/lib", "/lib64", "/dev", *_PYTHON_DIRECTORIES, str(self.shared)]
        paths = [path for path in dict.fromkeys(paths) if os.path.exists(path)] + [str(KUBELET)]
        mounts = [{"name": f"v{index}", "mountPath": path} for index, path in enumerate(paths)]
        mounts[-1]["mountPropagation"] = "Bidirectional"
        options = ["--attaches", "--stages", "--zone", ZONES[node]]
        container = {
            "name": "driver",
            "image": IMAGE,
            "command": self.plugin_command("csi_node", node, DRIVER, *options),
            "securityContext": {"privileged": True},
            "volumeMounts": mounts,
        }
        return {
            "nodeName": node,
            "hostNetwork": True,
            "tolerations": [{"operator": "Exists"}],
            "containers": [container],
            "volumes": [{"name": m["name"], "hostPath": {"path": m["mountPath"]}} for m in mounts],
        }

    def describe(self):
        """Returns the evidence for a failure."""
        commands = [
            (SERVER, "kubectl get nodes,pods,pvc,volumeattachments -A -o wide"),
            (SERVER, "kubectl get events -A --field-selector type=Warning | tail -n 60"),
        ]
        for name in self.hosts:
            commands.append((SERVER, f"kubectl logs -n kube-system driver-{name} --tail 10"))
            commands.append((name, f"tail -n 20 /var/log/taffrail.log {HOME}/logs/kubelet-*.log"))
        return "\n".join(self.hosts[name].run("sh", "-c", f"{line} 2>&1 || true") for name, line in commands)
