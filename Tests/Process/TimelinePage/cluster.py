"""Three servers, hollow nodes and `taffrail ui` as processes on loopback."""

import contextlib
import ctypes
import http.client
import json
import os
import re
import signal
import socket
import ssl
import subprocess
import time

from browser import PATIENCE_SECONDS

PR_SET_PDEATHSIG = 1


def eventually(probe, what):
    """Returns the first true result of `probe`."""
    deadline = time.monotonic() + PATIENCE_SECONDS
    while True:
        try:
            if result := probe():
                return result
        except OSError:
            pass
        assert time.monotonic() < deadline, f"timed out waiting for {what}"
        time.sleep(0.05)


def free_ports(count):
    sockets = [socket.create_server(("127.0.0.1", 0)) for _ in range(count)]
    ports = [listener.getsockname()[1] for listener in sockets]
    for listener in sockets:
        listener.close()
    return ports


class Cluster:
    def __init__(self, binary, directory):
        self.binary, self.directory = binary, directory
        self.processes, self.servers = [], {}
        *ports, endpoint = free_ports(7)
        self.ports = dict(zip((1, 2, 3), ports))
        self.configuration = self.write("cluster.conf", {
            "name": "test", "endpointAddress": f"127.0.0.1:{endpoint}",
            "podRange": "10.244.0.0/16", "serviceRange": "10.96.0.0/16",
            "nodeNetwork": "172.29.66.0/24",
            "servers": [{"id": id, "apiAddress": f"127.0.0.1:{port}",
                         "peerAddress": f"127.0.0.1:{ports[id + 2]}"}
                        for id, port in self.ports.items()]})

    def start(self, nodes=2):
        for id in self.ports:
            self.start_server(id)
        for id in self.ports:
            eventually(lambda: self.request("GET", "/readyz", server=id)[0] == 200, f"server {id}")
        self.spawn("endpoint", "--config", self.configuration)
        self.spawn("kubelet", "--hollow", str(nodes), "--name-prefix", "worker-",
                   "--kubeconfig", self.kubeconfig(1))

    def stop(self):
        for process in self.processes:
            process.kill()
            process.wait()

    def write(self, name, document):
        path = f"{self.directory}/{name}"
        with open(path, "w") as file:
            json.dump(document, file)
        return path

    def spawn(self, *arguments):
        """Starts `taffrail`. The kernel kills it when this script dies."""
        path = f"{self.directory}/{len(self.processes)}-{arguments[0]}.log"
        with open(path, "w") as log:
            process = subprocess.Popen(
                [self.binary, *arguments], cwd=self.directory, stdout=log, stderr=log,
                env={"PATH": os.environ["PATH"], "TAFFRAIL_HOME": f"{self.directory}/home"},
                preexec_fn=lambda: ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGKILL))
        process.log = path
        self.processes.append(process)
        return process

    def printed(self, process, pattern):
        def search():
            with open(process.log) as log:
                output = log.read()
            assert process.poll() is None, f"{process.args} exited:\n{output}"
            return re.search(pattern, output)
        return eventually(search, f"{process.args} to print {pattern}")[0]

    def start_server(self, id):
        self.servers[id] = self.spawn("server", "--config", self.configuration, "--id", str(id))

    def start_ui(self, kubeconfig):
        """Returns the page's URL."""
        return self.printed(self.spawn("ui", "--kubeconfig", kubeconfig), r"http://\S+(?=\n)")

    def kubeconfig(self, server, token=None, namespace="default"):
        administrator = {"client-certificate": "home/pki/admin.crt",
                         "client-key": "home/pki/admin.key"}
        return self.write(f"kubeconfig-{len(self.processes)}", {
            "current-context": "c",
            "contexts": [{"name": "c", "context": {
                "cluster": "c", "user": "u", "namespace": namespace}}],
            "clusters": [{"name": "c", "cluster": {
                "server": f"https://127.0.0.1:{self.ports[server]}",
                "certificate-authority": "home/pki/ca.crt"}}],
            "users": [{"name": "u", "user": {"token": token} if token else administrator}]})

    def request(self, method, path, body=None, server=None, headers=None):
        """Sends a request as the administrator, by default to the first running server."""
        server = server or next(id for id, p in self.servers.items() if p.poll() is None)
        pki = f"{self.directory}/home/pki"
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.load_verify_locations(f"{pki}/ca.crt")
        context.load_cert_chain(f"{pki}/admin.crt", f"{pki}/admin.key")
        connection = http.client.HTTPSConnection("127.0.0.1", self.ports[server], context=context)
        kind = "merge-patch+json" if method == "PATCH" else "json"
        with contextlib.closing(connection):
            connection.request(method, path, body and json.dumps(body), {
                "Content-Type": f"application/{kind}", "User-Agent": "kubectl", **(headers or {})})
            response = connection.getresponse()
            return response.status, response.read()

    def api(self, method, path, body=None, **options):
        status, response = self.request(method, path, body, **options)
        assert status < 300, f"{method} {path}: {status} {response}"
        return json.loads(response)

    def leader(self):
        return eventually(lambda: self.api("GET", "/taffrail/status")["leader"], "a leader")
