"""Offers the same certificates, responses and proxies to upstream's clients and to Taffrail's."""

import base64
import contextlib
import gzip
import json
import os
import pathlib
import re
import sys
import tempfile
import unittest

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2]))

import shapes
from Harness.client import Client
from Harness.kubeconfig import make_kubeconfig
from Harness.sandbox import Sandbox
from Harness.taffrail import Standalone, standalone_command
from Harness.upstream import Upstream
from Harness.wait import until
from peers import Proxy, Server
from shapes import read

# Traces of a library's or the compiler's own description of an error.
INTERNALS = re.compile(r"OPENSSL|BoringSSL|NIO[A-Z]|NS\w+Domain|\.build/|\[\d+, \d+, |sslError|errno|preface")
OK = "HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nConnection: close\r\n"
# BODY and GZIP stand for a valid review, SIZE for its length and HEX for that in hexadecimal.
RESPONSES = {
    "usual": OK + "Content-Length: SIZE\r\n\r\nBODY",
    "bare line feeds": (OK + "Content-Length: SIZE\r\n\r\nBODY").replace("\r", ""),
    "until the close": OK + "\r\nBODY",
    "HTTP/1.0": OK.replace("1.1", "1.0") + "\r\nBODY",
    "HTTP/1.0 that claims chunks": OK.replace("1.1", "1.0") + "Transfer-Encoding: chunked\r\n\r\nBODY",
    "no reason": OK.replace(" OK", "") + "\r\nBODY",
    "spaces before the code": OK.replace(" 200", "  200") + "\r\nBODY",
    "folded header": OK + "X-A: b\r\n  c\r\n\r\nBODY",
    "space in a name": OK + "X A : b\r\n\r\nBODY",
    "Latin-1 value": OK + "X-A: \xe9\r\n\r\nBODY",
    "large header": OK + "X-A: " + "a" * 200_000 + "\r\n\r\nBODY",
    "equal lengths": OK + "Content-Length: SIZE\r\nContent-Length: SIZE\r\n\r\nBODY",
    "bytes after the body": OK + "Content-Length: SIZE\r\n\r\nBODY\nmore",
    "early hints": "HTTP/1.1 103 Early Hints\r\n\r\nHTTP/1.1 100 Continue\r\n\r\n" + OK + "\r\nBODY",
    "chunks and a length": OK + "Content-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\nHEX\r\nBODY\r\n0\r\n\r\n",
    "chunk extension and trailer": OK + "Transfer-Encoding: Chunked\r\n\r\nHEX;a=b \r\nBODY\r\n0\r\nA: b\r\n\r\n",
    "chunks with bare line feeds": OK + "Transfer-Encoding: chunked\r\n\r\nHEX\nBODY\n0\n\n",
    "no last chunk": OK + "Transfer-Encoding: chunked\r\n\r\nHEX\r\nBODY\r\n",
    "unknown encoding": OK + "Transfer-Encoding: identity\r\n\r\nBODY",
    "different lengths": OK + "Content-Length: SIZE\r\nContent-Length: 1\r\n\r\nBODY",
    "signed length": OK + "Content-Length: +SIZE\r\n\r\nBODY",
    "short body": OK + "Content-Length: 9SIZE\r\n\r\nBODY",
    "header without a colon": OK + "nonsense\r\n\r\nBODY",
    "control character": OK + "X-A: \x01\r\n\r\nBODY",
    "leading empty line": "\r\n" + OK + "\r\nBODY",
    "other version": OK.replace("1.1", "11") + "\r\nBODY",
    "compressed": OK + "Content-Encoding: gzip\r\n\r\nGZIP",
    "falsely called compressed": OK + "Content-Encoding: gzip\r\n\r\nBODY",
    "only a body": "BODY\n",
    "redirect to a final slash": "HTTP/1.1 307 Moved\r\nLocation: /hook/\r\nConnection: close\r\n\r\n",
    "endless redirects": "HTTP/1.1 308 Moved\r\nLocation: /\r\nConnection: close\r\n\r\n",
}


def encoded(path):
    with open(path, "rb") as file:
        return base64.b64encode(file.read()).decode()


def kubeconfig(url, shape):
    return SANDBOX.write(make_kubeconfig(url, shape.bundle, {"token": "example"}))


def create(api, path, body):
    response = api.request("POST", path, body)
    assert response.status == 201, response.text


def call_webhooks(api, clients):
    """Registers a webhook for each URL and shape, and returns the message of one call to each."""
    prefix = os.urandom(4).hex()
    create(
        api,
        "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations",
        {
            "metadata": {"name": prefix},
            "webhooks": [
                {
                    "name": f"n{index}.example.com",
                    "admissionReviewVersions": ["v1"],
                    "sideEffects": "None",
                    "timeoutSeconds": 30,
                    "objectSelector": {"matchLabels": {prefix: str(index)}},
                    "rules": [
                        {
                            "apiGroups": [""],
                            "apiVersions": ["v1"],
                            "operations": ["CREATE"],
                            "resources": ["configmaps"],
                        }
                    ],
                    "clientConfig": {"url": url, "caBundle": encoded(shape.bundle)},
                }
                for index, (url, shape) in enumerate(clients)
            ],
        },
    )

    def denial(index):
        response = api.request(
            "POST",
            "/api/v1/namespaces/default/configmaps?dryRun=All",
            {"metadata": {"name": "c", "labels": {prefix: str(index)}}},
        )
        return response.status != 201 and response.json()["message"]

    return [until("the webhook's call", lambda: denial(index)) for index in range(len(clients))]


def setUpModule():
    global SANDBOX, SHAPES, UPSTREAM, OURS
    SANDBOX = Sandbox()
    unittest.addModuleCleanup(SANDBOX.close)
    SHAPES = shapes.make(SANDBOX.directory)
    OURS = Standalone(SANDBOX)
    UPSTREAM = Upstream(SANDBOX, f"{SANDBOX.directory}/upstream")


def kubectl(path, **variables):
    return SANDBOX.start("kubectl", "--kubeconfig", path, "get", "--raw", "/version", variables=variables)


def check(path, **variables):
    return SANDBOX.start("taffrail", "check", "--kubeconfig", path, variables=variables)


def s3(url, shape, **variables):
    return SANDBOX.start(
        "taffrail",
        "backup",
        "verify",
        "s3://bucket/prefix",
        "--passphrase-file",
        SANDBOX.write("long enough words"),
        "--s3-endpoint",
        url,
        "--s3-ca-file",
        shape.bundle,
        variables={"AWS_ACCESS_KEY_ID": "example", "AWS_SECRET_ACCESS_KEY": "example", **variables},
    )


def etcd(url, shape, **variables):
    data = tempfile.mkdtemp(dir=SANDBOX.directory)
    command = standalone_command(data, "--etcd-servers", url, "--etcd-cafile", shape.bundle)
    return SANDBOX.start(*command, variables=variables)


def issuers(clients):
    return SANDBOX.write(
        {
            "apiVersion": "apiserver.config.k8s.io/v1",
            "kind": "AuthenticationConfiguration",
            "jwt": [
                {
                    "issuer": {"url": url, "audiences": ["k"], "certificateAuthority": read(shape.bundle)},
                    "claimMappings": {"username": {"claim": "sub", "prefix": "oidc:"}},
                }
                for url, shape in clients
            ],
        }
    )


class PeerTest(unittest.TestCase):
    maxDiff = None

    def listen(self, listener):
        self.addCleanup(listener.close)
        return listener


class Certificates(PeerTest):
    """Each client must reach the verdicts in `shapes`, which are therefore upstream's."""

    def setUp(self):
        self.servers = [self.listen(Server(shape)) for shape in SHAPES]
        self.clients = [
            (f"https://localhost:{server.port}", shape) for server, shape in zip(self.servers, SHAPES, strict=True)
        ]

    def assert_verdicts(self, verdicts=None):
        verdicts = verdicts or [server.verdict() for server in self.servers]
        self.assertEqual(
            [
                (shape.name, verdict)
                for (_, shape), verdict in zip(self.clients, verdicts, strict=True)
                if verdict != shape.is_trusted
            ],
            [],
        )

    def sample(self):
        """Keeps a few shapes of either verdict, for clients that need a process per shape."""
        if "TAFFRAIL_TEST_EVERY_CASE" not in os.environ:
            kept = [index for index, (_, shape) in enumerate(self.clients) if index % 8 == 0 or shape.name == "expired"]
            self.servers, self.clients = ([each[index] for index in kept] for each in (self.servers, self.clients))
        self.assertEqual({shape.is_trusted for _, shape in self.clients}, {True, False})

    def assert_program(self, start, explained=()):
        """Runs a program for each shape. Its output must give the cause of each rejection in `explained`."""
        self.sample()
        verdicts = []
        for server, (url, shape) in zip(self.servers, self.clients, strict=True):
            print(shape.name, flush=True)
            with start(url, shape) as process:
                verdicts.append(server.verdict())
                if shape.name in explained:
                    process.printed("x509: certificate has expired")
                self.assertNotRegex(process.output(), INTERNALS)
        self.assert_verdicts(verdicts)

    def test_kubectl(self):
        # A kubectl built with Go 1.23 or older checks neither policies nor key sizes.
        for name in "without a required policy", "RSA of 1000 bits":
            self.assertEqual(self.clients.pop()[1].name, name)
            self.servers.pop()
        self.assert_program(lambda url, shape: kubectl(kubeconfig(url, shape)))

    def test_webhooks_of_both_servers_give_the_same_causes(self):
        def causes(api):
            messages = call_webhooks(api, self.clients)
            self.assert_verdicts()
            for server in self.servers:
                server.verdicts.queue.clear()
            self.assertNotRegex("".join(messages), INTERNALS)
            # Without the details, which have the time and Go's internal names.
            return {
                shape.name: re.findall(r"x509: ([^:(]*[^:( ])", message)[:1]
                for shape, message in zip(SHAPES, messages, strict=True)
            }

        # Go's TLS reports the small key, so upstream has no x509 cause for it.
        self.assertEqual(
            causes(UPSTREAM.api) | {"RSA of 1000 bits": ["1000-bit RSA keys are insecure"]}, causes(OURS.api)
        )

    def test_kubeconfig(self):
        self.assert_program(lambda url, shape: check(kubeconfig(url, shape)), ["expired"])

    def test_s3(self):
        self.assert_program(s3, ["expired"])

    def test_etcd(self):
        self.assert_program(etcd, ["expired"])

    def test_audit(self):
        self.sample()
        verdicts = []
        for server, (url, shape) in zip(self.servers, self.clients, strict=True):
            print(shape.name, flush=True)
            with Standalone(SANDBOX, "--audit-webhook-config-file", kubeconfig(url, shape)) as ours:
                ours.api.request("GET", "/api/v1/namespaces")
                # A server delivers its last batch when it stops.
                ours.process.terminate()
                verdicts.append(server.verdict())
        self.assert_verdicts(verdicts)

    def test_oidc(self):
        with Standalone(SANDBOX, "--authentication-config", issuers(self.clients)) as ours:
            self.assert_verdicts()
            ours.process.printed("x509: certificate has expired")
            self.assertNotRegex(ours.process.output(), INTERNALS)

    def test_aggregated_apis(self):
        with Standalone(SANDBOX) as ours:
            create(
                ours.api,
                "/api/v1/namespaces/default/services",
                {"metadata": {"name": "backend"}, "spec": {"type": "ExternalName", "externalName": "localhost"}},
            )
            for server, shape in zip(self.servers, SHAPES, strict=True):
                create(
                    ours.api,
                    "/apis/apiregistration.k8s.io/v1/apiservices",
                    {
                        "metadata": {"name": f"v1.g{server.port}.example.com"},
                        "spec": {
                            "group": f"g{server.port}.example.com",
                            "version": "v1",
                            "groupPriorityMinimum": 1,
                            "versionPriority": 1,
                            "caBundle": encoded(shape.bundle),
                            "service": {"namespace": "default", "name": "backend", "port": server.port},
                        },
                    },
                )
            self.assert_verdicts()

    def test_a_client_certificate_still_needs_digital_signature(self):
        def status(usage):
            key, certificate = SANDBOX.write(""), SANDBOX.write("")
            SANDBOX.output(
                "openssl",
                "req",
                "-x509",
                "-config",
                os.devnull,
                "-newkey",
                "rsa:2048",
                "-nodes",
                "-subj",
                "/CN=ada",
                "-CA",
                f"{OURS.data}/pki/ca.crt",
                "-CAkey",
                f"{OURS.data}/pki/ca.key",
                "-keyout",
                key,
                "-out",
                certificate,
                "-addext",
                f"keyUsage={usage}",
                "-addext",
                "extendedKeyUsage=clientAuth",
            )
            return Client(OURS.api.url, OURS.api.ca, (certificate, key)).request("GET", "/api").status

        self.assertEqual(status("digitalSignature"), 200)
        self.assertRaises(OSError, status, "keyEncipherment")


class Responses(PeerTest):
    def test_the_same_responses_parse(self):
        def responder(template):
            def respond(head, request):
                body = json.dumps(
                    {
                        "apiVersion": "admission.k8s.io/v1",
                        "kind": "AdmissionReview",
                        "response": {
                            "uid": json.loads(request)["request"]["uid"],
                            "allowed": False,
                            "status": {"message": "parsed"},
                        },
                    }
                )
                text = RESPONSES["usual"] if head[0].startswith("POST /hook/ ") else template
                text = text.replace("SIZE", str(len(body))).replace("HEX", f"{len(body):x}")
                return text.replace("BODY", body).encode("latin-1").replace(b"GZIP", gzip.compress(body.encode()))

            return respond

        clients = [
            (f"https://localhost:{self.listen(Server(SHAPES[0], responder(template))).port}", SHAPES[0])
            for template in RESPONSES.values()
        ]
        upstream, ours = (
            {
                name: message.endswith("denied the request: parsed")
                for name, message in zip(RESPONSES, call_webhooks(api, clients), strict=True)
            }
            for api in (UPSTREAM.api, OURS.api)
        )
        self.assertEqual(upstream, ours)
        self.assertEqual(set(upstream.values()), {True, False})

    def test_an_error_page_without_a_type_is_quoted(self):
        server = self.listen(Server(SHAPES[0], lambda head, body: b"HTTP/1.1 502 Bad\r\n\r\nno backend"))
        for api in (UPSTREAM.api, OURS.api):
            self.assertIn(
                'an error on the server ("no backend")',
                call_webhooks(api, [(f"https://localhost:{server.port}", SHAPES[0])])[0],
            )


class Proxies(PeerTest):
    # Only the name in lower case is exempt from proxies, and both resolve to loopback.
    HOST = "LocalHost"

    def route(self, start, variables, proxy_shape=None):
        """Returns the CONNECT request that a proxy received, and the Host header at the server."""
        server, proxy = self.listen(Server(SHAPES[0])), self.listen(Proxy(proxy_shape))
        variables = {
            name: value.replace("PROXY", f"localhost:{proxy.port}").replace("PORT", str(server.port))
            for name, value in variables.items()
        }
        with start(f"https://{self.HOST}:{server.port}", SHAPES[0], **variables):
            self.assertIs(server.verdict(), True)
        lines = [line for head in proxy.heads[:1] + server.heads[:1] for line in head]
        return [
            line.replace(str(server.port), "PORT").lower()
            for line in lines
            if line.lower().startswith(("connect ", "proxy-authorization:", "host:"))
        ]

    def test_commands_choose_the_proxy_that_kubectl_chooses(self):
        cases = [
            {"https_proxy": "PROXY"},
            {"HTTP_PROXY": "http://PROXY"},
            {"HTTPS_PROXY": "http://a:p%40w@PROXY/"},
            {"HTTPS_PROXY": "https://PROXY"},
            {"HTTPS_PROXY": "PROXY", "https_proxy": "localhost:1"},
        ]
        cases += [
            {"HTTPS_PROXY": "PROXY", "no_proxy": exemptions}
            for exemptions in ["*", "a, localhost", ".localhost", "host", "localhost:PORT", "localhost:1", "127.0.0.1"]
        ]
        for variables in cases:
            print(variables, flush=True)
            with self.subTest(variables):
                shape = SHAPES[0] if "https://" in str(variables) else None
                upstream, ours = (
                    self.route(lambda url, shape, **rest: client(kubeconfig(url, shape), **rest), variables, shape)
                    for client in (kubectl, check)
                )
                self.assertEqual(upstream, ours)

    def test_an_error_names_the_dead_proxy(self):
        def command(url, shape, **variables):
            return check(kubeconfig(url, shape), **variables)

        for client in (command, s3, etcd):
            with (
                self.subTest(client.__name__),
                client(f"https://{self.HOST}:2", SHAPES[0], HTTPS_PROXY="127.0.0.1:1") as process,
            ):
                process.printed("through the proxy 127.0.0.1:1: Connection refused")
                self.assertNotRegex(process.output(), INTERNALS)

    def test_every_client_of_a_url_uses_the_proxy(self):
        @contextlib.contextmanager
        def webhook(url, shape, **variables):
            with Standalone(SANDBOX, variables=variables) as ours:
                yield call_webhooks(ours.api, [(url, shape)])

        @contextlib.contextmanager
        def audit(url, shape, **variables):
            with Standalone(
                SANDBOX, "--audit-webhook-config-file", kubeconfig(url, shape), variables=variables
            ) as ours:
                yield ours.api.request("GET", "/api/v1/namespaces")

        def oidc(url, shape, **variables):
            return Standalone(SANDBOX, "--authentication-config", issuers([(url, shape)]), variables=variables)

        for client in (webhook, audit, oidc, s3, etcd):
            with self.subTest(client.__name__):
                self.assertIn("connect localhost:port http/1.1", self.route(client, {"HTTPS_PROXY": "PROXY"}))


if __name__ == "__main__":
    unittest.main(verbosity=2)
