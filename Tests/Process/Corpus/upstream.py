"""Upstream's control plane from PATH, on loopback, with a stand-in for k3s's volume provisioner.

upstream.py DIRECTORY [FEATURE_GATE...]

Writes DIRECTORY/kubeconfig, prints `ready`, and runs until it is killed. Its processes end with it.
DIRECTORY/audit.log has the requests of all users but the administrator.
If DIRECTORY/restart appears, it compacts etcd, restarts kube-apiserver with the further flags in that file,
and prints `ready` again.
"""
import json
import os
import secrets
import socket
import ssl
import subprocess
import sys
import time
import urllib.error
import urllib.request

DIRECTORY = os.path.abspath(sys.argv[1])
PROVISIONER = "rancher.io/local-path"
GATES = ",".join(f"{gate}=true" for gate in sys.argv[2:])
TOKEN = secrets.token_hex(16)


def free_ports(count):
    listeners = [socket.create_server(("127.0.0.1", 0)) for _ in range(count)]
    ports = [listener.getsockname()[1] for listener in listeners]
    for listener in listeners:
        listener.close()
    return ports


def write(name, text):
    with open(f"{DIRECTORY}/{name}", "w") as file:
        file.write(text)


def start(program, **flags):
    words = [f"--{name.replace('_', '-')}={value}" for name, value in flags.items()]
    with open(f"{DIRECTORY}/{program}.log", "w") as log:
        return subprocess.Popen(["setpriv", "--pdeathsig", "KILL", program] + words,
                                cwd=DIRECTORY, stdout=log, stderr=log)


def request(path, method="GET", body=None):
    """Returns the response's object, or None after an error."""
    headers = {"Authorization": f"Bearer {TOKEN}", "Content-Type": "application/json"}
    try:
        trust = urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=CERTIFICATE))
        with urllib.request.build_opener(urllib.request.ProxyHandler({}), trust).open(
                urllib.request.Request(URL + path, body and json.dumps(body).encode(), headers, method=method),
                timeout=30) as response:
            text = response.read()
            return text == b"ok" or json.loads(text)
    except OSError:
        return None


def wait_for(path):
    while not request(path):
        for process in processes:
            if process.poll() is not None:
                with open(f"{DIRECTORY}/{process.args[3]}.log") as log:
                    sys.exit(f"{process.args[3]} exited:\n{log.read()[-2000:]}")
        time.sleep(0.2)


def provision():
    """Creates a volume on the selected node for each claim, and deletes released volumes."""
    for claim in (request("/api/v1/persistentvolumeclaims") or {}).get("items", []):
        meta, spec = claim["metadata"], claim["spec"]
        annotations = meta.get("annotations", {})
        if spec.get("volumeName") or annotations.get("volume.kubernetes.io/storage-provisioner") != PROVISIONER:
            continue
        node = {"key": "kubernetes.io/hostname", "operator": "In",
                "values": [annotations["volume.kubernetes.io/selected-node"]]}
        request("/api/v1/persistentvolumes", "POST", {
            "metadata": {"name": f"pvc-{meta['uid']}", "annotations": {"pv.kubernetes.io/provisioned-by": PROVISIONER}},
            "spec": {
                "capacity": spec["resources"]["requests"], "accessModes": spec["accessModes"],
                "storageClassName": spec["storageClassName"], "persistentVolumeReclaimPolicy": "Delete",
                "hostPath": {"path": f"/storage/{meta['uid']}"},
                "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [node]}]}},
                "claimRef": {key: meta[key] for key in ("namespace", "name", "uid")}}})
    for volume in (request("/api/v1/persistentvolumes") or {}).get("items", []):
        if volume["status"].get("phase") == "Released":
            request(f"/api/v1/persistentvolumes/{volume['metadata']['name']}", "DELETE")


def restart():
    revision = request("/api/v1/namespaces")["metadata"]["resourceVersion"]
    processes[1].kill()
    processes[1].wait()
    urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
        ETCD + "/v3/kv/compaction", json.dumps({"revision": revision}).encode()).close()
    with open(f"{DIRECTORY}/restart") as flags, open(f"{DIRECTORY}/kube-apiserver.log", "a") as log:
        processes[1] = subprocess.Popen(processes[1].args + flags.read().split(), cwd=DIRECTORY, stdout=log, stderr=log)
    os.remove(f"{DIRECTORY}/restart")
    wait_for("/readyz")
    print("ready", flush=True)


os.makedirs(DIRECTORY, mode=0o700, exist_ok=True)
CLIENT, PEER, PORT = free_ports(3)
URL, ETCD, CERTIFICATE = f"https://127.0.0.1:{PORT}", f"http://127.0.0.1:{CLIENT}", f"{DIRECTORY}/apiserver.crt"
subprocess.run(["openssl", "ecparam", "-name", "prime256v1", "-genkey", "-noout", "-out", "accounts.key"],
               cwd=DIRECTORY, check=True)
write("tokens.csv", f"{TOKEN},admin,admin,system:masters\n")
write("audit.json", json.dumps({
    "apiVersion": "audit.k8s.io/v1", "kind": "Policy", "omitStages": ["RequestReceived"],
    "rules": [{"level": "None", "userGroups": ["system:masters"]}, {"level": "Metadata"}]}))
write("kubeconfig", json.dumps({
    "apiVersion": "v1", "kind": "Config", "current-context": "upstream",
    "clusters": [{"name": "upstream", "cluster": {"server": URL, "certificate-authority": CERTIFICATE}}],
    "users": [{"name": "admin", "user": {"token": TOKEN}}],
    "contexts": [{"name": "upstream", "context": {"cluster": "upstream", "user": "admin"}}]}))
processes = [
    start("etcd", data_dir="etcd", listen_client_urls=ETCD, advertise_client_urls=ETCD,
          listen_peer_urls=f"http://127.0.0.1:{PEER}"),
    start("kube-apiserver", etcd_servers=ETCD, bind_address="127.0.0.1", secure_port=PORT, cert_dir=".",
          advertise_address="127.0.0.1", endpoint_reconciler_type="none", token_auth_file="tokens.csv",
          authorization_mode="RBAC", allow_privileged="true", service_cluster_ip_range="10.43.0.0/16",
          service_account_key_file="accounts.key", service_account_signing_key_file="accounts.key",
          service_account_issuer="https://kubernetes.default.svc.cluster.local",
          enable_aggregator_routing="true", audit_policy_file="audit.json", audit_log_path="audit.log",
          feature_gates=GATES)]
wait_for("/readyz")
common = {"kubeconfig": "kubeconfig", "leader_elect": "false", "secure_port": 0,
          "kube_api_qps": 1000, "kube_api_burst": 1000, "feature_gates": GATES}
processes += [start("kube-controller-manager", root_ca_file=CERTIFICATE, **common), start("kube-scheduler", **common)]
request("/apis/storage.k8s.io/v1/storageclasses", "POST", {
    "metadata": {"name": "local-path", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}},
    "provisioner": PROVISIONER, "volumeBindingMode": "WaitForFirstConsumer"})
wait_for("/api/v1/namespaces/default/configmaps/kube-root-ca.crt")
print("ready", flush=True)
while True:
    provision()
    if os.path.exists(f"{DIRECTORY}/restart"):
        restart()
    time.sleep(0.3)
