"""A standalone server and a client certificate for each test."""

import json
import os
import socket
import ssl
import tempfile
import unittest

from Harness.sandbox import Sandbox
from Harness.taffrail import Standalone
from Harness.wait import LIMIT

MAPS = "/api/v1/namespaces/default/configmaps"


def read(path):
    with open(path) as file:
        return file.read()


class ServerTest(unittest.TestCase):
    def setUp(self):
        self.sandbox = Sandbox()
        self.addCleanup(self.sandbox.close)
        # Apart from the sandbox's own files, whose modes are not under test.
        self.directory = tempfile.mkdtemp(dir=self.sandbox.directory)
        self.ca, self.certificate, self.key = (
            self.path("data/pki/" + name) for name in ["ca.crt", "admin.crt", "admin.key"]
        )

    def path(self, name):
        return os.path.join(self.directory, name)

    def write(self, name, text):
        with open(self.path(name + ".new"), "w") as file:
            file.write(text)
        os.rename(self.path(name + ".new"), self.path(name))
        return self.path(name)

    def start(self, *flags):
        server = Standalone(self.sandbox, *flags, data=self.path("data"))
        self.server, self.port, self.url = server.process, server.port, server.api.url

    def context(self, *credential):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        context.load_cert_chain(*(credential or (self.certificate, self.key)))
        return context

    def connect(self, context, session=None):
        link = context.wrap_socket(socket.create_connection(("127.0.0.1", self.port), LIMIT), session=session)
        self.addCleanup(link.close)
        return link

    def curl(self, *arguments):
        return self.sandbox.output(
            "curl", "--silent", "--show-error", "--noproxy", "*", "--cacert", self.ca, *arguments
        )

    def admin(self, path, body=None):
        data = ["-H", "Content-Type: application/json", "-d", json.dumps(body)] if body else []
        return json.loads(self.curl("--fail", "--cert", self.certificate, "--key", self.key, *data, self.url + path))
