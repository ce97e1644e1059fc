"""Logs in to a standalone server through oidc-provider-mock, and reads its audit log.

usage: login.py TAFFRAIL
"""

import base64
import contextlib
import datetime
import hashlib
import hmac
import http.server
import ipaddress
import json
import os
import pathlib
import signal
import socket
import ssl
import sys
import threading
import urllib.parse

import requests
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, rsa

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2]))

from Harness.sandbox import Sandbox
from Harness.taffrail import Standalone, standalone_command
from Harness.wait import LIMIT, until

REDIRECT = "http://127.0.0.1/callback"


def serve_provider(descriptor, lifetime):
    """Serves the provider over TLS on an inherited socket. Each process has a new signing key."""
    import oidc_provider_mock
    import werkzeug.serving

    app = oidc_provider_mock.app(access_token_max_age=datetime.timedelta(seconds=lifetime))
    werkzeug.serving.make_server(
        "127.0.0.1", 0, app, threaded=True, ssl_context=("tls.crt", "tls.key"), fd=descriptor
    ).serve_forever()


def write_certificate():
    key = ec.generate_private_key(ec.SECP256R1())
    name = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, "provider")])
    now, day = datetime.datetime.now(datetime.timezone.utc), datetime.timedelta(days=1)
    address = x509.IPAddress(ipaddress.ip_address("127.0.0.1"))
    certificate = (
        x509.CertificateBuilder(name, name, key.public_key(), 1, now - day, now + day)
        .add_extension(x509.SubjectAlternativeName([address]), critical=False)
        .sign(key, hashes.SHA256())
    )
    pem = serialization.Encoding.PEM
    pathlib.Path("tls.crt").write_bytes(certificate.public_bytes(pem))
    pathlib.Path("tls.key").write_bytes(
        key.private_bytes(pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    )


def provider(sandbox, listener, lifetime=3600):
    arguments = [sys.executable, "-B", SCRIPT, "provider", str(listener.fileno()), str(lifetime)]
    return sandbox.start(*arguments, pass_fds=[listener.fileno()])


def call(method, url, **options):
    with requests.Session() as session:
        session.trust_env = False
        response = session.request(method, url, verify="tls.crt", allow_redirects=False, timeout=LIMIT, **options)
    assert response.status_code < 400, response.text
    return response


def log_in(issuer, client="kubernetes", headers=None):
    """Runs the authorization code flow, and returns the ID token."""
    claims = {"email": "ada@example.com", "email_verified": True, "groups": ["dev"]}
    call("PUT", issuer + "/users/ada", json=claims)
    query = dict(client_id=client, redirect_uri=REDIRECT, response_type="code", scope="openid email")
    redirect = call("POST", issuer + "/oauth2/authorize", params=query, data={"sub": "ada"})
    code = urllib.parse.parse_qs(urllib.parse.urlparse(redirect.headers["Location"]).query)["code"]
    form = dict(grant_type="authorization_code", code=code[0], redirect_uri=REDIRECT)
    response = call("POST", issuer + "/oauth2/token", data=form, auth=(client, "s"), headers=headers)
    return response.json()["id_token"]


def encoded(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def with_other_algorithms(token, issuer):
    """The token's claims without a signature, and with the public key as an HMAC secret."""
    key = call("GET", issuer + "/jwks").json()["keys"][0]
    e, n = (int.from_bytes(base64.urlsafe_b64decode(key[name] + "=="), "big") for name in "en")
    secret = (
        rsa.RSAPublicNumbers(e, n)
        .public_key()
        .public_bytes(serialization.Encoding.PEM, serialization.PublicFormat.SubjectPublicKeyInfo)
    )
    unsigned, signed = (
        encoded(json.dumps({"alg": name}).encode()) + "." + token.split(".")[1] for name in ("none", "HS256")
    )
    mac = hmac.new(secret, signed.encode(), hashlib.sha256).digest()
    return unsigned + ".", signed + "." + encoded(mac)


class Webhook(http.server.BaseHTTPRequestHandler):
    events = []

    def do_POST(self):
        batch = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        if self.path == "/audit" and self.headers["Authorization"] == "Bearer secret":
            self.events.extend(batch["items"])
        self.send_response(200)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *arguments):
        pass


def start_webhook():
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Webhook)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain("tls.crt", "tls.key")
    server.socket = context.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return f"https://127.0.0.1:{server.server_port}/audit"


def write_files(issuers, webhook):
    def write(name, text):
        # As an editor on Windows saves it.
        pathlib.Path(name).write_text(text, encoding="utf-8-sig", newline="\r\n")

    entries = "".join(
        f"""
- issuer:
    url: {issuer}
    audiences: [kubernetes]
    certificateAuthority: {json.dumps(pathlib.Path("tls.crt").read_text())}
  claimMappings:
    username: {{claim: email, prefix: "oidc:"}}
    groups: {{expression: "claims.groups.map(g, 'oidc:' + g)"}}"""
        for issuer in issuers
    )
    write(
        "authentication.yaml",
        "apiVersion: apiserver.config.k8s.io/v1\nkind: AuthenticationConfiguration\njwt:" + entries,
    )
    write("policy.yaml", "apiVersion: audit.k8s.io/v1\nkind: Policy\nrules:\n- level: Metadata\n")
    write(
        "webhook.yaml",
        f"""current-context: a
contexts: [{{name: a, context: {{cluster: a, user: a}}}}]
clusters: [{{name: a, cluster: {{server: "{webhook}", certificate-authority: tls.crt}}}}]
users: [{{name: a, user: {{token: secret}}}}]
""",
    )


def expect(result, text):
    assert text in result.stdout + result.stderr, f"expected {text!r}: {result}"


def audit_events():
    return [json.loads(line) for line in pathlib.Path("audit.log").read_text().split("\n")[:-1]]


def main(sandbox):
    write_certificate()
    # Nothing ever accepts the connections to the second issuer.
    listener, silent = (socket.create_server(("127.0.0.1", 0)) for _ in range(2))
    issuer, unreachable = (f"https://127.0.0.1:{s.getsockname()[1]}" for s in (listener, silent))
    write_files([issuer, unreachable], start_webhook())
    data = f"{sandbox.directory}/data"
    expect(sandbox.execute(*standalone_command(data, "--authentication-config", "policy.yaml")), "expected kind: Auth")
    flags = """--authentication-config authentication.yaml --audit-policy-file policy.yaml
        --audit-log-path audit.log --audit-webhook-config-file webhook.yaml""".split()

    with Standalone(sandbox, *flags, data=data) as server:
        kubectl = ["kubectl", "--kubeconfig", server.kubeconfig, "--cache-dir", "cache"]
        expect(sandbox.execute(*kubectl, "config", "set-credentials", "sso"), "set")

        def as_user(token, *arguments):
            return sandbox.execute(*kubectl, "--user", "sso", "--token", token, *arguments)

        def review(token):
            path = "/apis/authentication.k8s.io/v1/tokenreviews"
            body = json.dumps({"spec": {"token": token}})
            result = sandbox.execute(*kubectl, "create", "--raw", path, "-f", "-", input=body)
            return json.loads(result.stdout)["status"]

        def expect_rejected(token, reason):
            expect(as_user(token, "get", "--raw", "/api"), "You must be logged in")
            status = review(token)
            assert not status.get("authenticated") and reason in status["error"], status

        binding = "create rolebinding dev --clusterrole edit --group oidc:dev".split()
        expect(sandbox.execute(*kubectl, *binding), "created")
        with provider(sandbox, listener):
            token = log_in(issuer)
            user = until("a valid token", lambda: review(token), lambda status: status["user"])["user"]
            assert user["groups"] == ["oidc:dev", "system:authenticated"], user
            expect(as_user(token, "auth", "whoami"), "oidc:ada@example.com")
            expect(as_user(token, "create", "configmap", "by-ada"), "created")
            expect(as_user(token, "get", "nodes"), "Forbidden")
            expect_rejected(log_in(issuer, client="other"), "audience")
            expect_rejected(log_in(issuer, headers={"Host": "other.test"}), "invalid bearer token")
            for other in with_other_algorithms(token, issuer):
                expect_rejected(other, "unsupported signing algorithm")
        print("Valid tokens are accepted, and others rejected.", flush=True)
        # The keys are cached while the provider is down, and replaced when it has new ones.
        expect(as_user(token, "get", "configmaps"), "by-ada")
        with provider(sandbox, listener, lifetime=1):
            rotated = log_in(issuer)
            until("the expiry", lambda: review(rotated), lambda status: "expired" in status.get("error", ""))
            expect_rejected(rotated, "expired")
            expect_rejected(token, "no key of the issuer")
        # A server delivers its last audit batch when it stops.
        server.process.stop(signal.SIGTERM)

    events = audit_events()
    assert sorted(map(json.dumps, events)) == sorted(map(json.dumps, Webhook.events))
    assert token not in pathlib.Path("audit.log").read_text()
    codes = {
        (event["user"].get("username"), event["verb"], event["responseStatus"]["code"])
        for event in events
        if "responseStatus" in event
    }
    ada = "oidc:ada@example.com"
    assert {(ada, "list", 200), (ada, "list", 403), (None, "get", 401)} <= codes, codes
    [write] = [event for event in events if event.get("objectRef", {}).get("name") == "by-ada"]
    revision = write["annotations"]["taffrail.dev/revision"]
    shown = sandbox.execute("taffrail", "log", "show", revision, "--data", "data/store")
    expect(shown, "by-ada")
    expect(shown, ada)
    print("All checks passed.")


SCRIPT = os.path.abspath(__file__)
if sys.argv[1] == "provider":
    serve_provider(int(sys.argv[2]), int(sys.argv[3]))
else:
    with contextlib.closing(Sandbox(binary=sys.argv[1])) as sandbox:
        os.chdir(sandbox.directory)
        main(sandbox)
