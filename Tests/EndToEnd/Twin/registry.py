"""A registry on loopback that serves the busybox image under any name, each name as an image of its own.

The first part of a repository's name selects the image configuration in CONFIGURATIONS; other names do not
exist. `private/NAME` needs a login whose password does not begin with "revoked". Port 5001 also asks for
a login at /v2/, without which Docker and CRI-O send none.
"""

import base64
import hashlib
import http.server
import json
import platform
import re
import sys
import tarfile
import threading

MEDIA = "application/vnd.oci.image."
CONFIGURATIONS = {
    "plain": {},
    "private": {},
    "numeric": {"User": "1234", "WorkingDir": "/tmp", "Env": ["PATH=/bin", "FROM_IMAGE=1", "A=image"]},
    "group": {"User": "1234:4321"},
    "named": {"User": "www"},
    "entrypoint": {"Entrypoint": ["echo", "entrypoint"], "Cmd": ["cmd"], "StopSignal": "SIGUSR1"},
}
blobs = {}


def add(data, kind):
    digest = "sha256:" + hashlib.sha256(data).hexdigest()
    blobs[digest] = data
    return {"mediaType": MEDIA + kind, "digest": digest, "size": len(data)}


with tarfile.open(sys.argv[1]) as archive:
    layer = add(archive.extractfile(max(archive, key=lambda member: member.size)).read(), "layer.v1.tar")


def manifest(repository):
    settings = {"Env": ["PATH=/bin"], "Labels": {"name": repository}, **CONFIGURATIONS[repository.split("/")[0]]}
    config = {
        "architecture": "arm64" if platform.machine() == "aarch64" else "amd64",
        "os": "linux",
        "config": settings,
        "rootfs": {"type": "layers", "diff_ids": [layer["digest"]]},
    }
    document = {
        "schemaVersion": 2,
        "mediaType": MEDIA + "manifest.v1+json",
        "config": add(json.dumps(config).encode(), "config.v1+json"),
        "layers": [layer],
    }
    return add(json.dumps(document).encode(), "manifest.v1+json")["digest"]


class Registry(http.server.BaseHTTPRequestHandler):
    def resolve(self):
        if self.path == "/v2/":
            return (401 if self.server.server_port == 5001 else 200), b"{}"
        match = re.fullmatch(r"/v2/(.+)/(manifests|blobs)/([^/?]+).*", self.path)
        if not match or match[1].split("/")[0] not in CONFIGURATIONS:
            return 404, b""
        login = base64.b64decode(self.headers.get("Authorization", "Basic ").split(" ")[1])
        if match[1].startswith("private/") and (not login or b":revoked" in login):
            return 401, b""
        return 200, blobs[match[3] if match[2] == "blobs" else manifest(match[1])]

    def do_GET(self):
        status, body = self.resolve()
        self.send_response(status)
        self.send_header("WWW-Authenticate", 'Basic realm="twin"')
        self.send_header("Content-Type", MEDIA + "manifest.v1+json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        if self.command == "GET":
            self.wfile.write(body)

    do_HEAD = do_GET

    def log_message(self, *_):
        pass


class Server(http.server.ThreadingHTTPServer):
    request_queue_size = 128


threading.Thread(target=Server(("127.0.0.1", 5001), Registry).serve_forever, daemon=True).start()
Server(("127.0.0.1", 5000), Registry).serve_forever()
