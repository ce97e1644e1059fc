"""Upstream's control plane from PATH, on loopback."""

import json
import os
import pathlib
import secrets
from collections.abc import Sequence

from .client import Client
from .kubeconfig import make_kubeconfig
from .ports import allocate_port
from .provisioner import start_provisioner
from .readiness import await_served
from .sandbox import Sandbox

_AUDIT_POLICY = {
    "apiVersion": "audit.k8s.io/v1",
    "kind": "Policy",
    "omitStages": ["RequestReceived"],
    "rules": [{"level": "None", "userGroups": ["system:masters"]}, {"level": "Metadata"}],
}


def _flags(**values: object) -> list[str]:
    return [f"--{name.replace('_', '-')}={value}" for name, value in values.items()]


class Upstream:
    """etcd, kube-apiserver, the controller manager, the scheduler and a volume provisioner, ready for use.

    DATA/audit.log has the requests of all users but the administrator. The serving certificate and its key
    are DATA/apiserver.crt and DATA/apiserver.key.
    """

    def __init__(self, sandbox: Sandbox, data: str, feature_gates: Sequence[str] = ()) -> None:
        self._sandbox, self.data, self.kubeconfig = sandbox, data, f"{data}/kubeconfig"
        self._gates = ",".join(f"{gate}=true" for gate in feature_gates)
        port, token, certificate = allocate_port(), secrets.token_hex(16), f"{data}/apiserver.crt"
        self.api = Client(f"https://127.0.0.1:{port}", certificate, headers={"Authorization": f"Bearer {token}"})
        os.makedirs(data, mode=0o700, exist_ok=True)
        pathlib.Path(self.kubeconfig).write_text(
            json.dumps(make_kubeconfig(self.api.url, certificate, {"token": token}))
        )
        self._start_etcd()
        self._api_server_flags = self._configure_api_server(port, token)
        self._start_api_server()
        self._start_controllers()

    def restart_api_server(self, *flags: str) -> None:
        """Restarts it on a compacted etcd, so that every earlier resource version gets 410. The flags stay in force."""
        revision = self.api.call("GET", "/api/v1/namespaces")["metadata"]["resourceVersion"]
        self._api_server.stop()
        self.etcd.call("POST", "/v3/kv/compaction", {"revision": revision})
        self._api_server_flags += flags
        self._start_api_server()

    def _start_etcd(self) -> None:
        self.etcd = Client(f"http://127.0.0.1:{allocate_port()}")
        flags = _flags(
            data_dir=f"{self.data}/etcd",
            listen_client_urls=self.etcd.url,
            advertise_client_urls=self.etcd.url,
            listen_peer_urls=f"http://127.0.0.1:{allocate_port()}",
        )
        self._etcd_process = self._sandbox.start("etcd", *flags)
        # kube-apiserver exits if etcd is slow to start.
        await_served(self.etcd, "/health", self._etcd_process)

    def _configure_api_server(self, port: int, token: str) -> list[str]:
        write = self._sandbox.write
        key = write(self._sandbox.output("openssl", "ecparam", "-name", "prime256v1", "-genkey", "-noout"))
        return _flags(
            etcd_servers=self.etcd.url,
            bind_address="127.0.0.1",
            secure_port=port,
            cert_dir=self.data,
            advertise_address="127.0.0.1",
            endpoint_reconciler_type="none",
            token_auth_file=write(f"{token},admin,admin,system:masters\n"),
            authorization_mode="RBAC",
            allow_privileged="true",
            service_cluster_ip_range="10.43.0.0/16",
            service_account_key_file=key,
            service_account_signing_key_file=key,
            service_account_issuer="https://kubernetes.default.svc.cluster.local",
            enable_aggregator_routing="true",
            audit_policy_file=write(_AUDIT_POLICY),
            audit_log_path=f"{self.data}/audit.log",
            feature_gates=self._gates,
        )

    def _start_api_server(self) -> None:
        self._api_server = self._sandbox.start("kube-apiserver", *self._api_server_flags)
        await_served(self.api, "/readyz", self._etcd_process, self._api_server)

    def _start_controllers(self) -> None:
        flags = _flags(
            kubeconfig=self.kubeconfig,
            leader_elect="false",
            secure_port=0,
            kube_api_qps=1000,
            kube_api_burst=1000,
            feature_gates=self._gates,
        )
        self.controller_manager = self._sandbox.start(
            "kube-controller-manager", f"--root-ca-file={self.api.ca}", *flags
        )
        scheduler = self._sandbox.start("kube-scheduler", *flags)
        start_provisioner(self.api, lambda: self._etcd_process.poll() is None)
        root_ca = "/api/v1/namespaces/default/configmaps/kube-root-ca.crt"
        await_served(self.api, root_ca, self._api_server, self.controller_manager, scheduler)
