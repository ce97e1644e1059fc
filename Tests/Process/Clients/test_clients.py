"""The API through curl, Node.js, nginx and HAProxy, which resume TLS sessions and send their first
request before they acknowledge the server's HTTP/2 settings."""

import json
import os
import pathlib
import random
import sys
import unittest

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2]))

from Harness.kubeconfig import make_kubeconfig
from Harness.ports import allocate_port, is_listening
from Harness.wait import LIMIT, until
from server import MAPS, ServerTest, read


class Clients(ServerTest):
    def setUp(self):
        super().setUp()
        self.start()
        self.admin(MAPS, {"metadata": {"name": "first"}})
        accounts = "/api/v1/namespaces/default/serviceaccounts"
        self.admin(accounts, {"metadata": {"name": "robot"}})
        self.admin(
            "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings",
            {
                "metadata": {"name": "robot"},
                "roleRef": {"kind": "ClusterRole", "name": "cluster-admin"},
                "subjects": [{"kind": "ServiceAccount", "name": "robot", "namespace": "default"}],
            },
        )
        audiences = ["https://kubernetes.default.svc"] + [
            random.Random(seed).randbytes(16).hex() for seed in range(700)
        ]
        self.token = self.admin(accounts + "/robot/token", {"spec": {"audiences": audiences}})["status"]["token"]
        self.assertGreater(len(self.token), 32_000)
        self.bearer = ["-H", "Authorization: Bearer " + self.token]

    def statuses(self, url, *options):
        """Sends five requests from one curl process, which shares their TLS sessions."""
        requests = ["-o", os.devnull, url + MAPS] * 5
        return self.curl("-w", "%{http_code} %{num_connects},", *options, *requests)

    def check_watch(self, url, *options):
        watch = self.sandbox.start(
            "curl",
            "--silent",
            "--no-buffer",
            "--noproxy",
            "*",
            "--cacert",
            self.ca,
            *options,
            url + MAPS + "?watch=1&fieldSelector=metadata.name!%3Dother",
        )
        listed = len(self.admin(MAPS)["items"])
        for index in range(listed):
            self.assertEqual(json.loads(watch.line(index))["type"], "ADDED")
        name = f"later-{listed}"
        self.admin(MAPS, {"metadata": {"name": name}})
        self.assertEqual(json.loads(watch.line(listed))["object"]["metadata"]["name"], name)

    def check_taffrail(self, url):
        kubeconfig = self.sandbox.write(make_kubeconfig(url, self.ca, {"token": self.token}))
        output = self.sandbox.output("taffrail", "log", "at", "now", "get", "configmaps", "--kubeconfig", kubeconfig)
        self.assertIn("first", output)

    def check_proxy(self, command, configuration):
        """The proxy presents the administrator's certificate, on a connection for each request."""
        port = allocate_port()
        proxy = self.sandbox.start(*command, self.write("proxy.conf", configuration.replace("PORT", str(port))))
        until("the proxy", lambda: is_listening(port) or proxy.poll() is not None)
        proxy.assert_running()
        url = f"https://127.0.0.1:{port}"
        self.assertEqual(self.statuses(url, "--http1.1", "-H", "Connection: close"), "200 1," * 5)
        self.assertEqual(self.statuses(url, *self.bearer), "200 1," + "200 0," * 4)
        self.check_watch(url)
        self.check_taffrail(url)

    def test_curl(self):
        credential = ["--cert", self.certificate, "--key", self.key]
        for version in [["--tlsv1.3"], ["--tls-max", "1.2"]]:
            closing = [*version, "--http1.1", "-H", "Connection: close"]
            self.assertEqual(self.statuses(self.url, *credential, *closing), "200 1," * 5)
        for protocol in ["--http1.1", "--http2"]:
            for _ in range(5):
                statuses = self.statuses(self.url, protocol, *self.bearer)
                self.assertEqual(statuses, "200 1," + "200 0," * 4)
            self.check_watch(self.url, protocol, *credential)

    def test_node(self):
        script = os.path.join(os.path.dirname(os.path.abspath(__file__)), "client.js")
        output = self.sandbox.output("node", script, self.url, self.ca, self.certificate, self.key, self.token, MAPS)
        self.assertEqual(
            output.splitlines(), ["http/1.1 200 false"] + ["http/1.1 200 true"] * 2 + ["h2 200"] * 3 + ["ADDED"]
        )

    def test_taffrail(self):
        self.check_taffrail(self.url)

    def test_nginx(self):
        kinds = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
        self.check_proxy(
            ["nginx", "-e", "stderr", "-p", self.directory, "-c"],
            f"""
            daemon off; master_process off; pid {self.path("nginx.pid")}; events {{}}
            http {{
              access_log off; large_client_header_buffers 4 64k;
              {" ".join(f"{kind}_temp_path {self.path(kind)};" for kind in kinds)}
              upstream api {{ server 127.0.0.1:{self.port}; }}
              server {{
                listen 127.0.0.1:PORT ssl;
                ssl_certificate {self.path("data/pki/api.crt")};
                ssl_certificate_key {self.path("data/pki/api.key")};
                location / {{
                  proxy_pass https://api; proxy_http_version 1.1; proxy_buffering off;
                  proxy_ssl_certificate {self.certificate}; proxy_ssl_certificate_key {self.key};
                }}
              }}
            }}""",
        )

    def test_haproxy(self):
        client = self.write("client.pem", read(self.certificate) + "\n" + read(self.key) + "\n")
        serving = self.write(
            "serving.pem", "".join(read(self.path("data/pki/api." + part)) + "\n" for part in ["crt", "key"])
        )
        for protocol in ["http/1.1", "h2"]:
            self.check_proxy(
                ["haproxy", "-db", "-q", "-f"],
                f"""
                global
                  maxconn 100
                  tune.bufsize 131072
                listen api
                  mode http
                  timeout connect {LIMIT}s
                  timeout client {LIMIT}s
                  timeout server {LIMIT}s
                  bind 127.0.0.1:PORT ssl crt {serving} alpn h2,http/1.1
                  http-reuse never
                  server one 127.0.0.1:{self.port} ssl ca-file {self.ca} crt {client} alpn {protocol}
                """.rstrip()
                + "\n",
            )


if __name__ == "__main__":
    unittest.main(verbosity=2)
