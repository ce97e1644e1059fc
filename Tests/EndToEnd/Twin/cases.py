"""Building blocks of the twin test's pods.

A container's program is a shell script whose behaviour depends only on its attempt number, so that each pod reaches
a state in which it stays. A program that keeps running prints "idle" when it has nothing more to report.
In any string of a case, @ stands for the pod's name.
"""

import base64
import dataclasses
import json

IMAGE = "taffrail/busybox:1"
REGISTRY = "127.0.0.1:5000"
LOGIN_REGISTRY = "127.0.0.1:5001"

REPORT = r"""
echo '## identity'; id; hostname; pwd; umask
echo '## env'; env
echo '## hosts'; cat /etc/hosts
echo '## resolv.conf'; cat /etc/resolv.conf
echo '## process'; grep -E '^(Cap|NoNewPrivs|Seccomp:)' /proc/self/status; cat /proc/self/oom_score_adj
echo '## cgroup'; (cd /sys/fs/cgroup; cat cpu.weight cpu.max memory.max cpu/cpu.shares cpu/cpu.cfs_quota_us \
  memory/memory.limit_in_bytes 2>/dev/null)
echo '## mounts'; awk '$2 ~ "^/($|mnt|etc|dev/(term|shm)|(var/)?run/secrets|proc/|sys$|sys/firm)" {
  print $2, $3, substr($4, 1, 2) }' /proc/mounts | sort
"""
FILES = r"""
echo '## file'
find /mnt /var/run/secrets /etc/hosts /etc/resolv.conf /dev/termination-log -exec stat -c '%N %A %u:%g' {} + 2>/dev/null
find /mnt /var/run/secrets -type f ! -name '*token' ! -name ca.crt -exec grep -H '' {} + 2>/dev/null
echo '## output'
"""
IDLE = "echo idle; sleep 1d & wait"


@dataclasses.dataclass
class Case:
    name: str
    spec: dict
    objects: list = dataclasses.field(default_factory=list)
    # Each edit is a list of requests (method, path, body). The sides are compared before and after each.
    edits: list = dataclasses.field(default_factory=list)
    # Seconds that the kubelets must have run. Until then, upstream delays a pod's first probes by a random time.
    uptime: int = 0
    # Whether the pod must end before the sides are compared.
    ends: bool = False
    is_quick: bool = True
    # Whether the pod measures time, which other pods on its node would distort.
    runs_alone: bool = False

    def named(self, name):
        """Returns the objects to create, the pod last, and the edits."""
        metadata = {
            "name": "@",
            "labels": {"app": "twin", "tier": "a"},
            "annotations": {"note": 'two\n"lines" é'},
            "finalizers": ["example.com/twin"],
        }
        pod = {
            "kind": "Pod",
            "metadata": metadata,
            "spec": {"nodeName": "one", "terminationGracePeriodSeconds": 20, **self.spec},
        }
        return json.loads(json.dumps([self.objects + [pod], self.edits]).replace("@", name))


def program(*attempts, on_term="exit 0"):
    """Returns a script that runs one command line per attempt, and the last in all later ones."""
    script = f"trap '{on_term}' TERM\n"
    if len(attempts) > 1:
        script += "echo >>/state/$0; attempt=`wc -l </state/$0`; echo attempt $attempt\n"
        for number, line in enumerate(attempts[:-1], 1):
            script += f"if [ $attempt = {number} ]; then {line}\nfi\n"
    return script + attempts[-1]


def container(script=None, name="main", **fields):
    result = {"name": name, "image": IMAGE, "command": ["sh", "-c", script or program(IDLE), name], **fields}
    if "/state" in json.dumps(result):
        result["volumeMounts"] = result.get("volumeMounts", []) + [{"name": "state", "mountPath": "/state"}]
    return {key: value for key, value in result.items() if value is not None}


def pod(*containers, init=(), volumes=(), **fields):
    spec = {"containers": list(containers), "initContainers": list(init), "volumes": list(volumes), **fields}
    if "/state" in json.dumps(spec):
        spec["volumes"].append({"name": "state", "emptyDir": {}})
    return spec


def run(script):
    return {"exec": {"command": ["sh", "-c", script]}}


def probe(action, **fields):
    # A long timeout, because a loaded machine must not fail a probe.
    return {**action, "periodSeconds": 2, "timeoutSeconds": 30, **fields}


def mount(name, path=None, **fields):
    return {"name": name, "mountPath": path or f"/mnt/{name}", **fields}


def encoded(data):
    return base64.b64encode(data if isinstance(data, bytes) else data.encode()).decode()


def pull_secret(password, name="@"):
    login = {"auths": {LOGIN_REGISTRY: {"username": "robot", "password": password}}}
    return {
        "kind": "Secret",
        "metadata": {"name": name},
        "type": "kubernetes.io/dockerconfigjson",
        "data": {".dockerconfigjson": encoded(json.dumps(login))},
    }


def service(name, address, *ports):
    return {"kind": "Service", "metadata": {"name": name}, "spec": {"clusterIP": address, "ports": list(ports)}}


# Objects that all pods share.
SHARED = [
    {
        "kind": "ConfigMap",
        "metadata": {"name": "settings"},
        "binaryData": {"binary": encoded(b"\x01\xff")},
        "data": {"MODE": "fast", "app.conf": "a = 1\nb = $(MODE)", "empty": "", "1st-key": "é", ".hidden": "h"},
    },
    {
        "kind": "Secret",
        "metadata": {"name": "keys"},
        "data": {"MODE": encoded("secret"), "tls.key": encoded("line 1\nline 2\n"), "empty": ""},
    },
    service("web-app", "10.96.0.80", {"name": "http-alt", "port": 80}, {"name": "dns", "port": 53, "protocol": "UDP"}),
    service("headless", "None", {"port": 80}),
]
