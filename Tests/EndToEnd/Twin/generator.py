"""Generates a pod from a seed. The same seed gives the same pod."""

import random

from cases import FILES, IDLE, REGISTRY, REPORT, Case, container, mount, pod, probe, program, run
from table import after, debug, field, patch, resource

MODES = [None, None, 0o400, 0o440, 0o600, 0o644, 0o755, 0o777, 0]
FIELDS = [
    "metadata.name",
    "metadata.namespace",
    "metadata.uid",
    "metadata.labels['tier']",
    "metadata.labels['absent']",
    "metadata.annotations['note']",
]
KEYS = {"settings": ["MODE", "app.conf", "empty", "1st-key", "binary"], "keys": ["MODE", "tls.key", "empty"]}


def present(**fields):
    return {key: value for key, value in fields.items() if value is not None}


class Generator(random.Random):
    def chance(self, probability):
        return self.random() < probability

    def maybe(self, probability, *values):
        return self.choice(values) if self.chance(probability) else None

    def some(self, values, most):
        return self.sample(values, self.randint(0, min(most, len(values))))

    def reference(self, name):
        """Names an object, which is rarely missing."""
        if self.chance(0.1):
            return {"name": "absent", "optional": self.chance(0.9)}
        return present(name=name, optional=self.maybe(0.3, True, False))

    def object_source(self, name, prefix=""):
        source = self.reference(name)
        if self.chance(0.5):
            keys = self.some(KEYS[name] + ["absent"] * bool(source.get("optional")), 3)
            source["items"] = [
                present(key=key, path=prefix + self.choice(["", "dir/", "a/b/"]) + key, mode=self.choice(MODES))
                for key in keys
            ]
        return source

    def resource_field(self):
        return self.choice(
            [
                resource("requests.cpu", divisor="1m"),
                resource("requests.memory", divisor="1Mi"),
                resource("limits.cpu"),
                resource("requests.memory", divisor="1M"),
                resource("requests.ephemeral-storage"),
            ]
        )

    def downward_items(self):
        sources = [field(path) for path in FIELDS + ["metadata.labels", "metadata.annotations"]] + [
            self.resource_field()
        ]
        return [
            present(path=f"{self.choice(['', 'info/'])}item-{index}", mode=self.choice(MODES), **source)
            for index, source in enumerate(self.some(sources, 3))
        ]

    def volume(self):
        kind, mode = (
            self.choice(["configMap", "secret", "downwardAPI", "projected", "emptyDir", "hostPath"]),
            self.choice(MODES),
        )
        if kind == "configMap":
            return {kind: present(defaultMode=mode, **self.object_source("settings"))}
        if kind == "secret":
            source = self.object_source("keys")
            return {kind: present(defaultMode=mode, secretName=source.pop("name"), **source)}
        if kind == "downwardAPI":
            return {kind: present(defaultMode=mode, items=self.downward_items())}
        if kind == "projected":
            sources = [
                {"configMap": self.object_source("settings", "c-")},
                {"secret": self.object_source("keys", "s-")},
                {"downwardAPI": {"items": self.downward_items()}},
                {"serviceAccountToken": {"path": "t/token", "audience": "vault"}},
            ]
            return {kind: present(defaultMode=mode, sources=self.some(sources, 4))}
        if kind == "emptyDir":
            return {kind: present(medium=self.maybe(0.4, "Memory"), sizeLimit=self.maybe(0.4, "8Mi"))}
        kind = self.choice(["DirectoryOrCreate", "FileOrCreate"])
        return {"hostPath": {"path": f"/var/lib/@-{kind}", "type": kind}}

    def mounts(self, volumes):
        result = []
        for volume in self.some(volumes, 3):
            part = {}
            if "emptyDir" in volume and self.chance(0.4):
                part = self.choice([{"subPath": "a"}, {"subPath": "a/b/c"}, {"subPathExpr": "logs/$(POD)"}])
            elif self.chance(0.3) and volume.keys() & {"configMap", "secret"}:
                source = volume.get("configMap") or volume["secret"]
                paths = [item["path"] for item in source.get("items", []) if item["key"] != "absent"]
                if "absent" not in source.values() and (paths or not source.get("items")):
                    part = {"subPath": self.choice(paths or ["MODE"])}
            result.append(mount(volume["name"], **part, **present(readOnly=self.maybe(0.3, True, False))))
        return result

    def environment(self):
        def key(kind, name):
            source = self.reference(name)
            keys = [key for key in KEYS[name] if key != "binary"] + ["absent"] * bool(source.get("optional"))
            return {"valueFrom": {kind: {**source, "key": self.choice(keys)}}}

        makers = [
            lambda: {
                "value": self.choice(
                    ["", "x", "$(A)", "$$(A)", "$(B)-$(MODE)", "$(A", "$$$(POD)", "é $", "$(KUBERNETES_PORT)", "$()"]
                )
            },
            lambda: {
                "valueFrom": field(
                    self.choice(FIELDS + ["spec.nodeName", "spec.serviceAccountName", "status.podIPs", "status.hostIP"])
                )
            },
            lambda: {"valueFrom": self.resource_field()},
            lambda: key("configMapKeyRef", "settings"),
            lambda: key("secretKeyRef", "keys"),
        ]
        names = self.some(["A", "B", "MODE", "HOME", "HOSTNAME", "WEB_APP_PORT", "my.name"], 4)
        return [{"name": "POD", "valueFrom": field("metadata.name")}] + [
            {"name": name, **self.choice(makers)()} for name in names
        ]

    def resources(self):
        requests = present(cpu=self.maybe(0.5, "1m", "15m"), memory=self.maybe(0.5, "20Mi", "30M"))
        limits = present(memory=self.maybe(0.4, "64Mi", "100M"), **{"ephemeral-storage": self.maybe(0.1, "100Mi")})
        if "cpu" in requests and self.chance(0.4):
            limits["cpu"] = self.choice(["500m", "1", "1500m"])
        return {"requests": requests, "limits": limits}

    def security(self):
        if self.chance(0.05):
            return {"privileged": True}
        return present(
            runAsUser=self.maybe(0.25, 0, 33, 1001),
            runAsGroup=self.maybe(0.2, 0, 3001),
            readOnlyRootFilesystem=self.maybe(0.2, True),
            allowPrivilegeEscalation=self.maybe(0.3, True, False),
            runAsNonRoot=self.maybe(0.03, True),
            seccompProfile=self.maybe(0.1, {"type": "RuntimeDefault"}, {"type": "Unconfined"}),
            capabilities=self.maybe(
                0.3,
                {"drop": ["ALL"]},
                {"add": ["NET_ADMIN"], "drop": ["CHOWN"]},
                {"drop": ["ALL"], "add": ["NET_BIND_SERVICE"]},
            ),
        )

    def container(self, name, volumes, policy, role):
        """Returns a container whose `role` is "main", "init" or "sidecar". It restarts at most once."""
        fields = present(
            env=self.environment(),
            volumeMounts=self.mounts(volumes),
            resources=self.resources(),
            securityContext=self.security(),
            workingDir=self.maybe(0.2, "/tmp", "/www"),
            image=self.maybe(0.1, f"{REGISTRY}/numeric/@-{name}:1", f"{REGISTRY}/named/@-{name}"),
            terminationMessagePolicy=self.maybe(0.3, "FallbackToLogsOnError"),
            envFrom=self.some(
                [{"configMapRef": self.reference("settings")}, {"prefix": "S_", "secretRef": self.reference("keys")}], 2
            ),
        )
        message = self.choice(["", "", "echo bye >/dev/termination-log; ", "seq 2000 >/dev/termination-log; "])
        # The last lines may become the termination message, so they are the same in every run.
        report = REPORT + FILES + "seq 90; "
        stays = role == "sidecar" or role == "main" and (policy == "Always" or self.chance(0.4))
        restarts = policy != "Never" or role == "sidecar"
        code = 0 if restarts or self.chance(0.7) else self.choice([1, 2, 137, 255])
        attempts = [report + IDLE if stays else f"{report}{message}exit {code}"]
        if stays:
            self.add_probes_and_hooks(name, fields, attempts, restarts and role == "main")
        if restarts and role != "sidecar" and len(attempts) == 1 and "lifecycle" not in fields and self.chance(0.25):
            attempts.insert(0, f"echo crash; {message}exit {self.choice([1, 3, 143])}")
        if role == "sidecar":
            fields["restartPolicy"] = "Always"
        return container(
            program(*attempts, on_term=f"seq 90; {message}exit {self.choice([0, 0, 1, 143])}"), name, **fields
        )

    def add_probes_and_hooks(self, name, fields, attempts, may_restart):
        mark = f"/state/{name}"
        if self.chance(0.2):
            fields["startupProbe"] = probe(run("true"))
        if self.chance(0.25):
            result = self.choice(["true", "true", "echo not yet; false"])
            fields["readinessProbe"] = probe(
                run(f"touch {mark}.probed; {result}"), periodSeconds=10, successThreshold=1
            )
            attempts[0] = after(f"{mark}.probed") + attempts[0]
        elif may_restart and self.chance(0.15):
            fields["livenessProbe"] = probe(
                run(f"test ! -e {mark}.sick"), periodSeconds=4, failureThreshold=self.choice([1, 2])
            )
            attempts[:] = [f"touch {mark}.sick; sleep 1d & wait", f"rm {mark}.sick; {attempts[0]}"]
        elif self.chance(0.25):
            fields["lifecycle"] = present(
                postStart=self.maybe(0.5, run("true"), {"sleep": {"seconds": 1}}),
                preStop=self.maybe(0.7, run("true"), run("exit 1"), {"sleep": {"seconds": 1}}),
            )

    def pod_fields(self):
        fields = present(
            hostname=self.maybe(0.2, "db-0"),
            subdomain=self.maybe(0.2, "headless"),
            setHostnameAsFQDN=self.maybe(0.15, True),
            enableServiceLinks=self.maybe(0.3, False),
            automountServiceAccountToken=self.maybe(0.5, False),
            shareProcessNamespace=self.maybe(0.1, True),
            hostNetwork=self.maybe(0.15, True),
            dnsPolicy=self.maybe(0.4, "Default", "ClusterFirstWithHostNet", "None"),
            hostAliases=self.maybe(
                0.2, [{"ip": "192.0.2.7", "hostnames": ["a", "b.example"]}, {"ip": "2001:db8::7", "hostnames": ["c"]}]
            ),
            securityContext=present(
                runAsUser=self.maybe(0.3, 0, 1000),
                runAsGroup=self.maybe(0.2, 3000),
                fsGroup=self.maybe(0.4, 0, 2000),
                supplementalGroups=self.maybe(0.2, [7, 8]),
                fsGroupChangePolicy=self.maybe(0.2, "OnRootMismatch"),
            ),
        )
        if "runAsGroup" in fields["securityContext"]:
            fields["securityContext"].setdefault("runAsUser", 1000)
        if fields.get("dnsPolicy") == "None" or self.chance(0.2):
            fields["dnsConfig"] = {
                "nameservers": ["192.0.2.53"],
                "searches": self.some(["corp.example", "cluster.local", "dot.example."], 2),
                "options": self.some(
                    [{"name": "ndots", "value": "1"}, {"name": "rotate"}, {"name": "timeout", "value": "2"}], 2
                ),
            }
        return fields


def generate(seed):
    random = Generator(seed)
    policy = random.choice(["Always", "OnFailure", "Never"])
    volumes = [{"name": f"v{index}", **random.volume()} for index in range(random.randint(0, 3))]
    containers = [random.container("main", volumes, policy, "main")]
    init = []
    role = random.choice([None, None, None, "main", "init", "sidecar"])
    if role:
        # Two containers that run at the same time would see each other's subPath directories only sometimes.
        own = [volume for volume in volumes if role == "init" or "emptyDir" not in volume]
        (containers if role == "main" else init).append(random.container("other", own, policy, role))
    edits = []
    if policy == "Always" and random.chance(0.15):
        edits.append([random.choice([patch({"metadata": {"labels": {"tier": "b"}}}), debug(script="id; exit 3")])])
    spec = pod(*containers, init=init, volumes=volumes, restartPolicy=policy, **random.pod_fields())
    return Case(f"seed-{seed}", spec, edits=edits, is_quick=False)
