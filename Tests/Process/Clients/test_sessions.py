"""Resumed TLS sessions, and connections to a server that stops."""

import datetime
import json
import pathlib
import ssl
import sys
import time
import unittest

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2]))

from Harness.ports import is_listening
from Harness.wait import LIMIT, until
from server import MAPS, ServerTest, read


def status(link, request=b"GET /api HTTP/1.1\r\nHost: a\r\n\r\n"):
    link.sendall(request)
    response = link.makefile("rb")
    code, length = int(response.readline().split()[1]), 0
    while line := response.readline().strip():
        if line.lower().startswith(b"content-length:"):
            length = int(line.split(b":")[1])
    response.read(length)
    return code


class Sessions(ServerTest):
    def issue(self, name, issuer, is_ca=False, seconds=3600):
        """Returns the certificate and key of `name`. `issuer` is such a pair."""
        certificate, key, request = (self.path(name + part) for part in [".crt", ".key", ".csr"])
        self.sandbox.output(
            "openssl",
            "req",
            "-newkey",
            "ec",
            "-pkeyopt",
            "ec_paramgen_curve:P-256",
            "-nodes",
            "-keyout",
            key,
            "-out",
            request,
            "-subj",
            "/CN=" + name,
        )
        configuration = self.write(
            "ca.conf",
            f"""
            [ca]
            default_ca = own
            [own]
            database = {self.write("index", "")}
            new_certs_dir = {self.directory}
            rand_serial = yes
            default_md = sha256
            policy = names
            x509_extensions = extensions
            [names]
            commonName = supplied
            [extensions]
            basicConstraints = critical, CA:{is_ca}
            """.replace("True", "true").replace("False", "false"),
        )
        end = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(seconds=seconds)
        self.sandbox.output(
            "openssl",
            "ca",
            "-batch",
            "-notext",
            "-config",
            configuration,
            "-cert",
            issuer[0],
            "-keyfile",
            issuer[1],
            "-in",
            request,
            "-out",
            certificate,
            "-enddate",
            end.strftime("%y%m%d%H%M%SZ"),
        )
        return certificate, key

    def setUp(self):
        super().setUp()
        self.start()
        self.root = self.ca, self.path("data/pki/ca.key")

    def session(self, context):
        link = self.connect(context)
        self.assertEqual(status(link), 200)
        return link.session

    def trust_another_ca(self):
        other = self.path("other.crt"), self.path("other.key")
        self.sandbox.output(
            "openssl",
            "req",
            "-x509",
            "-newkey",
            "ec",
            "-pkeyopt",
            "ec_paramgen_curve:P-256",
            "-nodes",
            "-keyout",
            other[1],
            "-out",
            other[0],
            "-subj",
            "/CN=other",
        )
        self.write("data/pki/ca.crt", read(self.ca) + "\n" + read(other[0]))
        return other

    def test_a_session_keeps_its_identity(self):
        intermediate = self.issue("intermediate", self.trust_another_ca(), is_ca=True)
        leaf, key = self.issue("leaf", intermediate)
        chain = self.write("chain.crt", read(leaf) + read(intermediate[0]))
        for version in [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3]:
            context = self.context(chain, key)
            context.maximum_version = version
            link = self.connect(context, self.session(context))
            self.assertEqual((status(link), link.session_reused), (200, True))
            self.assertEqual(status(link, f"GET {MAPS} HTTP/1.1\r\nHost: a\r\n\r\n".encode()), 403)

    def test_a_session_ends_with_its_certificate(self):
        # The lifetime doubles if a loaded machine delays the first request beyond it.
        for seconds in [3, 6, 12, 24, 48]:
            context = self.context(*self.issue("brief", self.root, seconds=seconds))
            first = self.connect(context)
            if status(first) == 200:
                break
        self.assertTrue(first.session)
        until("the expiry", lambda: status(first) == 401)
        link = self.connect(context, first.session)
        self.assertEqual((status(link), link.session_reused), (401, True))

    def test_a_session_ends_with_its_ca(self):
        own = read(self.ca)
        context = self.context(*self.issue("guest", self.trust_another_ca()))
        session = self.session(context)
        resumed = self.connect(context, session)
        self.assertEqual((status(resumed), resumed.session_reused), (200, True))
        self.write("data/pki/ca.crt", own)
        self.assertEqual(status(self.connect(context, session)), 401)
        self.assertEqual(status(resumed), 401)


def frame(kind, flags, stream, payload=b""):
    return len(payload).to_bytes(3, "big") + bytes([kind, flags]) + stream.to_bytes(4, "big") + payload


def frames(reader):
    while len(header := reader.read(9)) == 9:
        yield header[3], int.from_bytes(header[5:], "big"), reader.read(int.from_bytes(header[:3], "big"))


DATA, HEADERS, SETTINGS, GOAWAY = 0, 1, 4, 7
BODY = json.dumps({"metadata": {"name": "late"}}).encode()


class Stopping(ServerTest):
    def http2(self):
        context = self.context()
        context.set_alpn_protocols(["h2"])
        link = self.connect(context)
        link.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(SETTINGS, 0, 0) + frame(SETTINGS, 1, 0))
        received = frames(link.makefile("rb"))
        self.assertEqual(next(received)[0], SETTINGS)
        return link, received

    def in_time(self, attempt):
        """Repeats an attempt that a loaded machine delayed beyond the server's notice period."""
        for _ in range(10):
            self.start()
            try:
                return attempt()
            except (AssertionError, OSError, IndexError):
                if time.monotonic() - self.stopped < 0.5:
                    raise
            self.server.wait(LIMIT)
        self.fail("every attempt failed")

    def stop(self):
        self.stopped = time.monotonic()
        self.server.terminate()
        until("the listener to close", lambda: not is_listening(self.port))

    def test_a_write_that_crosses_goaway_is_served(self):
        def attempt():
            link, received = self.http2()
            self.stop()
            next(kind for kind, _, _ in received if kind == GOAWAY)
            fields = {":method": "POST", ":scheme": "https", ":authority": "a", ":path": MAPS}
            block = b"".join(
                bytes([0, len(name)]) + name.encode() + bytes([len(value)]) + value.encode()
                for name, value in fields.items()
            )
            link.sendall(frame(HEADERS, 4, 1, block) + frame(DATA, 1, 1, BODY))
            body = b"".join(data for kind, stream, data in received if (kind, stream) == (DATA, 1))
            self.assertIn(b'"late"', body)

        self.in_time(attempt)

    def test_a_write_on_an_idle_http1_connection_is_served(self):
        def attempt():
            link = self.connect(self.context())
            self.assertEqual(status(link), 200)
            self.stop()
            time.sleep(0.25)
            head = f"POST {MAPS} HTTP/1.1\r\nHost: a\r\nContent-Length: {len(BODY)}\r\n\r\n"
            self.assertIn(status(link, head.encode() + BODY), [201, 409])

        self.in_time(attempt)

    def test_a_stalled_client_learns_that_later_requests_were_not_served(self):
        self.start()
        _, received = self.http2()
        self.stop()
        self.assertEqual(self.server.wait(LIMIT), 0)
        last = [int.from_bytes(data[:4], "big") for kind, _, data in received if kind == GOAWAY]
        self.assertEqual(last, [2**31 - 1, 0])


if __name__ == "__main__":
    unittest.main(verbosity=2)
