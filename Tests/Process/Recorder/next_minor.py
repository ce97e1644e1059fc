"""A stand-in for the API server of Kubernetes 1.37, of which no build is packaged.

It stores and serves any JSON. It has no controller, no defaults, no validation and no authorization.
"""

import copy
import http.server
import json
import re
import threading
import urllib.parse
import uuid

from Harness.sandbox import REPOSITORY

# Group and version, resource, kind, and whether it is namespaced.
ADDED = [
    ("certificates.k8s.io/v1", "clustertrustbundles", "ClusterTrustBundle", False),
    ("certificates.k8s.io/v1", "podcertificaterequests", "PodCertificateRequest", True),
    ("lifecycle.k8s.io/v1alpha1", "evictionrequests", "EvictionRequest", True),
    ("lifecycle.k8s.io/v1alpha1", "evictions", "Eviction", True),
    ("resource.k8s.io/v1", "devicetaintrules", "DeviceTaintRule", False),
    ("scheduling.k8s.io/v1beta1", "podgroups", "PodGroup", True),
    ("scheduling.k8s.io/v1beta1", "workloads", "Workload", True),
    ("storagemigration.k8s.io/v1", "storageversionmigrations", "StorageVersionMigration", False),
]
ROUTE = re.compile(r"/(?:api/(v1)|apis/([^/]+/[^/]+))(?:/namespaces/([^/]+)(?=/))?(?:/([^/]+))?(?:/([^/]+))?")


def resources():
    rows = (line.split("\t") for line in (REPOSITORY / "tools/api/resources.tsv").read_text().splitlines()[1:])
    return ADDED + [
        (f"{group}/{version}".removeprefix("-/"), name, kind, scope == "namespaced")
        for group, version, name, kind, scope, verbs, *_ in rows
        if "watch" in verbs and "alpha" not in version
    ]


RESOURCES = resources()


def status(code, reason):
    return code, {"kind": "Status", "apiVersion": "v1", "status": "Failure", "code": code, "reason": reason}


def merged(old, patch):
    if not isinstance(patch, dict):
        return patch
    old = old if isinstance(old, dict) else {}
    return {
        name: merged(old.get(name), patch[name]) if name in patch else old[name]
        for name in old | patch
        if patch.get(name, True) is not None
    }


class Server(http.server.ThreadingHTTPServer):
    request_queue_size = 128

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        # By API version, resource, namespace and name. An event's resource version is its position.
        self.objects, self.events, self.changed = {}, [(None, None, None)], threading.Condition()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def handle_error(self, request, client_address):
        """Clients that exit close their watches."""

    @staticmethod
    def key(body):
        [name] = [name for version, name, kind, _ in RESOURCES if (version, kind) == (body["apiVersion"], body["kind"])]
        return body["apiVersion"], name, body["metadata"].get("namespace"), body["metadata"]["name"]

    def write(self, body, event=None):
        with self.changed:
            key, body = self.key(body), copy.deepcopy(body)
            first = {"uid": str(uuid.uuid4()), "creationTimestamp": "2027-01-01T00:00:00Z"}
            kept = self.objects[key]["metadata"] if key in self.objects else first
            body["metadata"] |= {name: kept[name] for name in first} | {"resourceVersion": str(len(self.events) + 1)}
            self.events.append((key, event or ("MODIFIED" if key in self.objects else "ADDED"), body))
            self.objects[key] = body
            if event == "DELETED":
                del self.objects[key]
            self.changed.notify_all()
            return body


class Handler(http.server.BaseHTTPRequestHandler):
    def log_message(self, *arguments):
        pass

    def handle_request(self):
        url = urllib.parse.urlsplit(self.path)
        query, route = dict(urllib.parse.parse_qsl(url.query)), ROUTE.fullmatch(url.path)
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"] or 0)) or "{}")
        key = route and (route[1] or route[2], route[4], route[3], route[5])
        if "watch" in query:
            return self.watch(key, int(query["resourceVersion"]))
        with self.server.changed:
            code, response = self.respond(key, body, query) if key and key[1] else self.discover(url.path, key)
        self.send_response(code)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps(response).encode())

    do_GET = do_POST = do_PUT = do_PATCH = do_DELETE = handle_request

    def discover(self, path, key):
        if key:
            verbs = ["create", "delete", "get", "list", "patch", "update", "watch"]
            rows = [
                {"name": name, "kind": kind, "namespaced": is_namespaced, "verbs": verbs}
                for version, name, kind, is_namespaced in RESOURCES
                if version == key[0]
            ]
            return 200, {"kind": "APIResourceList", "groupVersion": key[0], "resources": rows}
        groups = {}
        for version in sorted({version for version, *_ in RESOURCES} - {"v1"}):
            groups.setdefault(version.split("/")[0], []).append(
                {"groupVersion": version, "version": version.split("/")[1]}
            )
        documents = {
            "/version": {"major": "1", "minor": "37", "gitVersion": "v1.37.0"},
            "/api": {"versions": ["v1"]},
            "/apis": {"groups": [{"name": name, "versions": versions} for name, versions in groups.items()]},
        }
        return (200, documents[path]) if path in documents else status(404, "NotFound")

    def respond(self, key, body, query):
        server = self.server
        if key[1] == "selfsubjectaccessreviews":
            return 201, body | {"status": {"allowed": True}}
        if key[:2] not in [row[:2] for row in RESOURCES]:
            return status(404, "NotFound")
        if self.command == "GET" and not key[3]:
            items = [body for each, body in server.objects.items() if self.covers(key, each)]
            return 200, {"metadata": {"resourceVersion": str(len(server.events))}, "items": items}
        write = (lambda body, *_: body) if "dryRun" in query else server.write
        if self.command == "POST":
            return status(409, "AlreadyExists") if server.key(body) in server.objects else (201, write(body))
        if not (old := server.objects.get(key)):
            return status(404, "NotFound")
        if body.get("metadata", {}).get("resourceVersion") not in (None, old["metadata"]["resourceVersion"]):
            return status(409, "Conflict")
        if self.command in ("GET", "DELETE"):
            return 200, old if self.command == "GET" else write(old, "DELETED")
        return 200, write(body if self.command == "PUT" else merged(old, body))

    @staticmethod
    def covers(collection, key):
        return key[:2] == collection[:2] and collection[2] in (None, key[2])

    def watch(self, collection, position):
        self.send_response(200)
        self.end_headers()
        while True:
            with self.server.changed:
                while position >= len(self.server.events):
                    self.server.changed.wait()
                key, event, body = self.server.events[position]
            position += 1
            if self.covers(collection, key):
                self.wfile.write(json.dumps({"type": event, "object": body}).encode() + b"\n")
