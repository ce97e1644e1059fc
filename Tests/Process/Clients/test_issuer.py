"""An OIDC issuer with the habits that kube-apiserver's client accepts."""

import base64
import gzip
import http.server
import json
import pathlib
import ssl
import sys
import threading
import time
import unittest

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2]))

from Harness.wait import LIMIT, until
from server import ServerTest, read


def encode(data):
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


class Issuer(ServerTest):
    def test_redirects_delays_closed_bodies_and_many_keys(self):
        certificate, key = self.path("issuer.crt"), self.path("issuer.key")
        self.sandbox.output(
            "openssl",
            "req",
            "-x509",
            "-newkey",
            "rsa:2048",
            "-nodes",
            "-keyout",
            key,
            "-out",
            certificate,
            "-subj",
            "/CN=issuer",
            "-addext",
            "subjectAltName=IP:127.0.0.1",
        )
        modulus = self.sandbox.output("openssl", "rsa", "-in", key, "-noout", "-modulus").strip().split("=")[1]
        public = {"kty": "RSA", "n": encode(bytes.fromhex(modulus)), "e": "AQAB"}

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                redirects = {
                    "/.well-known/openid-configuration": "../a/b/moved?x=1",
                    "/a/b/moved?x=1": "again",
                    "/a/b/again": "?last",
                    "/a/b/again?last": url.removeprefix("https:") + "/discovery",
                }
                documents = {
                    "/discovery": {"issuer": url, "jwks_uri": url + "/keys"},
                    "/keys": {"keys": [{**public, "kid": str(id)} for id in range(1500)]},
                }
                if self.path == "/keys":
                    time.sleep(6)
                self.send_response(302 if self.path in redirects else 200)
                self.send_header("Location", redirects.get(self.path, ""))
                body = json.dumps(documents.get(self.path)).encode()
                if self.path == "/discovery":
                    self.send_header("Content-Encoding", "gzip")
                    body = gzip.compress(body)
                # No Content-Length, and the connection ends without TLS's close_notify.
                self.end_headers()
                self.wfile.write(body)

            def log_message(self, *arguments):
                pass

        issuer = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate, key)
        issuer.socket = context.wrap_socket(issuer.socket, server_side=True)
        url = f"https://127.0.0.1:{issuer.server_port}"
        threading.Thread(target=issuer.serve_forever, daemon=True).start()
        self.addCleanup(issuer.server_close)
        self.addCleanup(issuer.shutdown)
        self.start(
            "--authentication-config",
            self.write(
                "authentication.json",
                json.dumps(
                    {
                        "apiVersion": "apiserver.config.k8s.io/v1",
                        "kind": "AuthenticationConfiguration",
                        "jwt": [
                            {
                                "issuer": {"url": url, "audiences": ["k"], "certificateAuthority": read(certificate)},
                                "claimMappings": {"username": {"claim": "sub", "prefix": "oidc:"}},
                            }
                        ],
                    }
                ),
            ),
        )

        claims = {"iss": url, "aud": "k", "sub": "ada", "exp": int(time.time()) + 2 * LIMIT}
        signed = ".".join(encode(json.dumps(part).encode()) for part in [{"alg": "RS256", "kid": "1499"}, claims])
        signature = self.sandbox.output("openssl", "dgst", "-sha256", "-sign", key, "-hex", input=signed)
        token = signed + "." + encode(bytes.fromhex(signature.split()[-1]))
        until(
            "the token to be valid",
            lambda: (
                "oidc:ada"
                in self.curl(
                    "-H",
                    "Authorization: Bearer " + token,
                    "-H",
                    "Content-Type: application/json",
                    "-d",
                    "{}",
                    self.url + "/apis/authentication.k8s.io/v1/selfsubjectreviews",
                )
            ),
        )


if __name__ == "__main__":
    unittest.main(verbosity=2)
