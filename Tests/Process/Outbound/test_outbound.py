"""Offers the same certificates, responses and proxies to upstream's clients and to Taffrail's."""

import base64
import contextlib
import gzip
import json
import os
import re
import ssl
import subprocess
import sys
import tempfile
import time
import unittest
import urllib.error
import urllib.request

import shapes
from peers import PATIENCE, Proxy, Server
from shapes import read

BINARY = os.path.abspath(os.environ["TAFFRAIL_BINARY"])
UPSTREAM = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../Corpus/upstream.py")
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.lower().endswith("_proxy")}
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


def write(text):
    descriptor, path = tempfile.mkstemp(dir=DIRECTORY)
    with open(descriptor, "w") as file:
        file.write(text if isinstance(text, str) else json.dumps(text))
    return path


def encoded(path):
    with open(path, "rb") as file:
        return base64.b64encode(file.read()).decode()


def kubeconfig(url, shape, **cluster):
    return write({
        "apiVersion": "v1", "kind": "Config", "current-context": "c",
        "clusters": [{"name": "c", "cluster": {"server": url, "certificate-authority": shape.bundle, **cluster}}],
        "users": [{"name": "c", "user": {"token": "example"}}],
        "contexts": [{"name": "c", "context": {"cluster": "c", "user": "c"}}]})


@contextlib.contextmanager
def running(*command, **variables):
    """Runs a program until the block ends. Its output is in the file `process.log`."""
    log = write("")
    with open(log, "a") as output:
        process = subprocess.Popen(["setpriv", "--pdeathsig", "KILL", *command], stdout=output, stderr=output,
                                   stdin=subprocess.DEVNULL, env={**ENVIRONMENT, "HOME": DIRECTORY, **variables})
    process.log = log
    try:
        yield process
    finally:
        process.kill()
        process.wait()


def poll(what, value):
    deadline = time.monotonic() + PATIENCE
    while not (result := value()):
        assert time.monotonic() < deadline, f"timed out waiting for {what}"
        time.sleep(0.02)
    return result


def printed(process, pattern):
    """Waits for a line of output, and returns it."""
    def find():
        has_ended = process.poll() is not None
        match = re.search(f".*(?:{pattern}).*", read(process.log))
        assert match or not has_ended, f"no `{pattern}` in the output: {read(process.log)}"
        return match
    return poll(f"`{pattern}` in the output of {process.args[3:5]}", find)[0]


def standalone(data, *flags, **variables):
    return running(BINARY, "server", "--standalone", "--data", data, "--api", "127.0.0.1:0", "--controllers", "none",
                   *flags, **variables)


class API:
    """The administrator of an API server."""

    def __init__(self, url, token=None, credential=None):
        self.url, self.headers = url, {"Authorization": f"Bearer {token}"} if token else {}
        self.context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        self.context.check_hostname, self.context.verify_mode = False, ssl.CERT_NONE
        if credential:
            self.context.load_cert_chain(*credential)

    @staticmethod
    @contextlib.contextmanager
    def taffrail(*flags, **variables):
        data = tempfile.mkdtemp(dir=DIRECTORY)
        with standalone(data, *flags, **variables) as process:
            printed(process, "ready: ")
            api = API(re.search(r"https://127.0.0.1:\d+", read(f"{data}/kubeconfig"))[0],
                      credential=(f"{data}/pki/admin.crt", f"{data}/pki/admin.key"))
            api.process, api.data = process, data
            yield api

    def send(self, path, body=None):
        """Returns the status code and the body."""
        opener = urllib.request.build_opener(
            urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=self.context))
        request = urllib.request.Request(
            self.url + path, body and json.dumps(body).encode(), {**self.headers, "Content-Type": "application/json"})
        try:
            with opener.open(request, timeout=PATIENCE) as response:
                return response.status, response.read().decode()
        except urllib.error.HTTPError as error:
            with error:
                return error.code, error.read().decode()

    def create(self, path, body):
        status, text = self.send(path, body)
        assert status == 201, text

    def call_webhooks(self, clients):
        """Registers a webhook for each URL and shape, and returns the message of one call to each."""
        prefix = os.urandom(4).hex()
        self.create("/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations", {
            "metadata": {"name": prefix},
            "webhooks": [{
                "name": f"n{index}.example.com", "admissionReviewVersions": ["v1"], "sideEffects": "None",
                "timeoutSeconds": 30, "objectSelector": {"matchLabels": {prefix: str(index)}},
                "rules": [{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"],
                           "resources": ["configmaps"]}],
                "clientConfig": {"url": url, "caBundle": encoded(shape.bundle)}}
                for index, (url, shape) in enumerate(clients)]})

        def denial(index):
            status, text = self.send("/api/v1/namespaces/default/configmaps?dryRun=All",
                                     {"metadata": {"name": "c", "labels": {prefix: str(index)}}})
            return status != 201 and json.loads(text)["message"]
        return [poll("the webhook's call", lambda: denial(index)) for index in range(len(clients))]


def setUpModule():
    global DIRECTORY, SHAPES, UPSTREAM_API, OUR_API
    stack = contextlib.ExitStack()
    unittest.addModuleCleanup(stack.close)
    DIRECTORY = stack.enter_context(tempfile.TemporaryDirectory(ignore_cleanup_errors=True))
    upstream = stack.enter_context(running(sys.executable, "-B", UPSTREAM, f"{DIRECTORY}/upstream"))
    SHAPES = shapes.make(DIRECTORY)
    OUR_API = stack.enter_context(API.taffrail())
    printed(upstream, "^ready")
    config = json.loads(read(f"{DIRECTORY}/upstream/kubeconfig"))
    UPSTREAM_API = API(config["clusters"][0]["cluster"]["server"], token=config["users"][0]["user"]["token"])


def kubectl(path, **variables):
    return running("kubectl", "--kubeconfig", path, "get", "--raw", "/version", **variables)


def check(path, **variables):
    return running(BINARY, "check", "--kubeconfig", path, **variables)


def s3(url, shape, **variables):
    return running(BINARY, "backup", "verify", "s3://bucket/prefix", "--passphrase-file", write("long enough words"),
                   "--s3-endpoint", url, "--s3-ca-file", shape.bundle,
                   AWS_ACCESS_KEY_ID="example", AWS_SECRET_ACCESS_KEY="example", **variables)


def etcd(url, shape, **variables):
    return standalone(tempfile.mkdtemp(dir=DIRECTORY), "--etcd-servers", url, "--etcd-cafile", shape.bundle,
                      **variables)


def issuers(clients):
    return write({
        "apiVersion": "apiserver.config.k8s.io/v1", "kind": "AuthenticationConfiguration",
        "jwt": [{"issuer": {"url": url, "audiences": ["k"], "certificateAuthority": read(shape.bundle)},
                 "claimMappings": {"username": {"claim": "sub", "prefix": "oidc:"}}} for url, shape in clients]})


class PeerTest(unittest.TestCase):
    maxDiff = None

    def listen(self, listener):
        self.addCleanup(listener.close)
        return listener


class Certificates(PeerTest):
    """Each client must reach the verdicts in `shapes`, which are therefore upstream's."""

    def setUp(self):
        self.servers = [self.listen(Server(shape)) for shape in SHAPES]
        self.clients = [(f"https://localhost:{server.port}", shape) for server, shape in zip(self.servers, SHAPES)]

    def assert_verdicts(self, verdicts=None):
        verdicts = verdicts or [server.verdict() for server in self.servers]
        self.assertEqual([(shape.name, verdict) for (_, shape), verdict in zip(self.clients, verdicts, strict=True)
                          if verdict != shape.is_trusted], [])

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
        for server, (url, shape) in zip(self.servers, self.clients):
            with start(url, shape) as process:
                verdicts.append(server.verdict())
                if shape.name in explained:
                    printed(process, "x509: certificate has expired")
                self.assertNotRegex(read(process.log), INTERNALS)
        self.assert_verdicts(verdicts)

    def test_kubectl(self):
        # A kubectl built with Go 1.23 or older checks neither policies nor key sizes.
        for name in "without a required policy", "RSA of 1000 bits":
            self.assertEqual(self.clients.pop()[1].name, name)
        self.assert_program(lambda url, shape: kubectl(kubeconfig(url, shape)))

    def test_webhooks_of_both_servers_give_the_same_causes(self):
        def causes(api):
            messages = api.call_webhooks(self.clients)
            self.assert_verdicts()
            for server in self.servers:
                server.verdicts.queue.clear()
            self.assertNotRegex("".join(messages), INTERNALS)
            # Without the details, which have the time and Go's internal names.
            return {shape.name: re.findall(r"x509: ([^:(]*[^:( ])", message)[:1]
                    for shape, message in zip(SHAPES, messages)}
        # Go's TLS reports the small key, so upstream has no x509 cause for it.
        self.assertEqual(causes(UPSTREAM_API) | {"RSA of 1000 bits": ["1000-bit RSA keys are insecure"]},
                         causes(OUR_API))

    def test_kubeconfig(self):
        self.assert_program(lambda url, shape: check(kubeconfig(url, shape)), ["expired"])

    def test_s3(self):
        self.assert_program(s3, ["expired"])

    def test_etcd(self):
        self.assert_program(etcd, ["expired"])

    def test_audit(self):
        self.sample()
        verdicts = []
        for server, (url, shape) in zip(self.servers, self.clients):
            with API.taffrail("--audit-webhook-config-file", kubeconfig(url, shape)) as api:
                api.send("/api/v1/namespaces")
                # A server delivers its last batch when it stops.
                api.process.terminate()
                verdicts.append(server.verdict())
        self.assert_verdicts(verdicts)

    def test_oidc(self):
        with API.taffrail("--authentication-config", issuers(self.clients)) as api:
            self.assert_verdicts()
            printed(api.process, "x509: certificate has expired")
            self.assertNotRegex(read(api.process.log), INTERNALS)

    def test_aggregated_apis(self):
        with API.taffrail() as api:
            api.create("/api/v1/namespaces/default/services", {
                "metadata": {"name": "backend"}, "spec": {"type": "ExternalName", "externalName": "localhost"}})
            for server, shape in zip(self.servers, SHAPES):
                api.create("/apis/apiregistration.k8s.io/v1/apiservices", {
                    "metadata": {"name": f"v1.g{server.port}.example.com"},
                    "spec": {"group": f"g{server.port}.example.com", "version": "v1", "groupPriorityMinimum": 1,
                             "versionPriority": 1, "caBundle": encoded(shape.bundle),
                             "service": {"namespace": "default", "name": "backend", "port": server.port}}})
            self.assert_verdicts()

    def test_a_client_certificate_still_needs_digital_signature(self):
        def status(usage):
            key, certificate = write(""), write("")
            subprocess.run(
                ["openssl", "req", "-x509", "-config", os.devnull, "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=ada",
                 "-CA", f"{OUR_API.data}/pki/ca.crt", "-CAkey", f"{OUR_API.data}/pki/ca.key", "-keyout", key,
                 "-out", certificate, "-addext", f"keyUsage={usage}", "-addext", "extendedKeyUsage=clientAuth"],
                check=True, capture_output=True)
            return API(OUR_API.url, credential=(certificate, key)).send("/api")[0]
        self.assertEqual(status("digitalSignature"), 200)
        self.assertRaises(OSError, status, "keyEncipherment")


class Responses(PeerTest):
    def test_the_same_responses_parse(self):
        def responder(template):
            def respond(head, request):
                body = json.dumps({"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "response": {
                    "uid": json.loads(request)["request"]["uid"], "allowed": False, "status": {"message": "parsed"}}})
                text = RESPONSES["usual"] if head[0].startswith("POST /hook/ ") else template
                text = text.replace("SIZE", str(len(body))).replace("HEX", f"{len(body):x}")
                return text.replace("BODY", body).encode("latin-1").replace(b"GZIP", gzip.compress(body.encode()))
            return respond
        clients = [(f"https://localhost:{self.listen(Server(SHAPES[0], responder(template))).port}", SHAPES[0])
                   for template in RESPONSES.values()]
        upstream, ours = (
            {name: message.endswith("denied the request: parsed")
             for name, message in zip(RESPONSES, api.call_webhooks(clients))} for api in (UPSTREAM_API, OUR_API))
        self.assertEqual(upstream, ours)
        self.assertEqual(set(upstream.values()), {True, False})

    def test_an_error_page_without_a_type_is_quoted(self):
        server = self.listen(Server(SHAPES[0], lambda head, body: b"HTTP/1.1 502 Bad\r\n\r\nno backend"))
        for api in (UPSTREAM_API, OUR_API):
            self.assertIn('an error on the server ("no backend")',
                          api.call_webhooks([(f"https://localhost:{server.port}", SHAPES[0])])[0])


class Proxies(PeerTest):
    # Only the name in lower case is exempt from proxies, and both resolve to loopback.
    HOST = "LocalHost"

    def route(self, start, variables, proxy_shape=None):
        """Returns the CONNECT request that a proxy received, and the Host header at the server."""
        server, proxy = self.listen(Server(SHAPES[0])), self.listen(Proxy(proxy_shape))
        variables = {name: value.replace("PROXY", f"localhost:{proxy.port}").replace("PORT", str(server.port))
                     for name, value in variables.items()}
        with start(f"https://{self.HOST}:{server.port}", SHAPES[0], **variables):
            self.assertIs(server.verdict(), True)
        lines = [line for head in proxy.heads[:1] + server.heads[:1] for line in head]
        return [line.replace(str(server.port), "PORT").lower() for line in lines
                if line.lower().startswith(("connect ", "proxy-authorization:", "host:"))]

    def test_commands_choose_the_proxy_that_kubectl_chooses(self):
        cases = [{"https_proxy": "PROXY"}, {"HTTP_PROXY": "http://PROXY"}, {"HTTPS_PROXY": "http://a:p%40w@PROXY/"},
                 {"HTTPS_PROXY": "https://PROXY"}, {"HTTPS_PROXY": "PROXY", "https_proxy": "localhost:1"}]
        cases += [{"HTTPS_PROXY": "PROXY", "no_proxy": exemptions} for exemptions in
                  ["*", "a, localhost", ".localhost", "host", "localhost:PORT", "localhost:1", "127.0.0.1"]]
        for variables in cases:
            with self.subTest(variables):
                shape = SHAPES[0] if "https://" in str(variables) else None
                upstream, ours = (
                    self.route(lambda url, shape, **rest: client(kubeconfig(url, shape), **rest), variables, shape)
                    for client in (kubectl, check))
                self.assertEqual(upstream, ours)

    def test_an_error_names_the_dead_proxy(self):
        def command(url, shape, **variables):
            return check(kubeconfig(url, shape), **variables)
        for client in (command, s3, etcd):
            with self.subTest(client.__name__), client(
                    f"https://{self.HOST}:2", SHAPES[0], HTTPS_PROXY="127.0.0.1:1") as process:
                printed(process, "through the proxy 127.0.0.1:1: Connection refused")
                self.assertNotRegex(read(process.log), INTERNALS)

    def test_every_client_of_a_url_uses_the_proxy(self):
        @contextlib.contextmanager
        def webhook(url, shape, **variables):
            with API.taffrail(**variables) as api:
                yield api.call_webhooks([(url, shape)])

        @contextlib.contextmanager
        def audit(url, shape, **variables):
            with API.taffrail("--audit-webhook-config-file", kubeconfig(url, shape), **variables) as api:
                yield api.send("/api/v1/namespaces")

        def oidc(url, shape, **variables):
            return API.taffrail("--authentication-config", issuers([(url, shape)]), **variables)
        for client in (webhook, audit, oidc, s3, etcd):
            with self.subTest(client.__name__):
                self.assertIn("connect localhost:port http/1.1", self.route(client, {"HTTPS_PROXY": "PROXY"}))


if __name__ == "__main__":
    unittest.main(verbosity=2)
