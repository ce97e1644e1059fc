"""A standalone server and a client certificate for each test."""

import json
import os
import re
import socket
import ssl
import subprocess
import tempfile
import time
import unittest

BINARY = os.path.abspath(os.environ["TAFFRAIL_BINARY"])
MAPS = "/api/v1/namespaces/default/configmaps"
# The limit only ends a failing test.
PATIENCE = 60


def run(*command, **options):
    result = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE, **options)
    assert result.returncode == 0, f"{command[0]} exited with {result.returncode}: {result.stderr}"
    return result.stdout


def poll(what, value):
    deadline = time.monotonic() + PATIENCE
    while not (result := value()):
        assert time.monotonic() < deadline, f"timed out waiting for {what}"
        time.sleep(0.02)
    return result


def is_listening(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def read(path):
    with open(path) as file:
        return file.read()


class ServerTest(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.directory = directory.name
        self.ca, self.certificate, self.key = (
            self.path("data/pki/" + name) for name in ["ca.crt", "admin.crt", "admin.key"])

    def path(self, name):
        return os.path.join(self.directory, name)

    def write(self, name, text):
        with open(self.path(name + ".new"), "w") as file:
            file.write(text)
        os.rename(self.path(name + ".new"), self.path(name))
        return self.path(name)

    def spawn(self, *command, **options):
        process = subprocess.Popen(command, **options)
        self.addCleanup(process.communicate)
        self.addCleanup(process.terminate)
        return process

    def start(self, *flags):
        self.server = self.spawn(
            BINARY, "server", "--standalone", "--data", self.path("data"), "--api", "127.0.0.1:0",
            "--controllers", "none", *flags, stdout=subprocess.PIPE, text=True)
        assert any("ready: " in line for line in self.server.stdout), "the server exited"
        self.port = int(re.search(r"127.0.0.1:(\d+)", read(self.path("data/kubeconfig")))[1])
        self.url = f"https://127.0.0.1:{self.port}"

    def context(self, *credential):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        context.load_cert_chain(*(credential or (self.certificate, self.key)))
        return context

    def connect(self, context, session=None):
        link = context.wrap_socket(
            socket.create_connection(("127.0.0.1", self.port), PATIENCE), session=session)
        self.addCleanup(link.close)
        return link

    def curl(self, *arguments):
        return run("curl", "--silent", "--show-error", "--noproxy", "*", "--cacert", self.ca,
                   *arguments)

    def admin(self, path, body=None):
        data = ["-H", "Content-Type: application/json", "-d", json.dumps(body)] if body else []
        return json.loads(self.curl(
            "--fail", "--cert", self.certificate, "--key", self.key, *data, self.url + path))
