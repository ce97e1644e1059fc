"""Ordinary pods, one for each behaviour. Those that are not quick take more than about 30 seconds."""

from cases import (
    FILES,
    IDLE,
    LOGIN_REGISTRY,
    REGISTRY,
    REPORT,
    Case,
    container,
    mount,
    pod,
    probe,
    program,
    pull_secret,
    run,
)

REPORTER = program(REPORT + FILES + IDLE)
SERVER = "mkdir -p /tmp/www/sub; echo ok >/tmp/www/index.html; httpd -p 8080 -h /tmp/www; "
PORTS = [{"name": "http", "containerPort": 8080}]


def field(path):
    return {"fieldRef": {"fieldPath": path}}


def resource(name, **fields):
    return {"resourceFieldRef": {"resource": name, "containerName": "main", **fields}}


def limits(**amounts):
    return {"limits": {name.replace("_", "-"): amount for name, amount in amounts.items()}}


def patch(body, subresource=""):
    return ["PATCH", "pods/@" + subresource, body]


def debug(**fields):
    return patch({"spec": {"ephemeralContainers": [container(name="debug", **fields)]}}, "/ephemeralcontainers")


def after(path):
    return f"until [ -e {path} ]; do sleep 0.5; done; "


def hoarder(script, **fields):
    """Returns a container to be evicted. Upstream sometimes reports success if it exits with 0."""
    return container(program(script + "sleep 1d & wait", on_term="exit 1"), **fields)


VOLUMES = [
    {"name": "config", "configMap": {"name": "settings"}},
    {
        "name": "secret",
        "secret": {"secretName": "keys", "defaultMode": 0o400, "items": [{"key": "tls.key", "path": "a/b/key"}]},
    },
    {
        "name": "info",
        "downwardAPI": {
            "items": [
                {"path": "labels", **field("metadata.labels")},
                {"path": "annotations", "mode": 0o600, **field("metadata.annotations")},
            ]
        },
    },
    {
        "name": "all",
        "projected": {
            "sources": [
                {"configMap": {"name": "settings"}},
                {"secret": {"name": "absent", "optional": True}},
                {"serviceAccountToken": {"path": "token"}},
            ]
        },
    },
    {"name": "disk", "emptyDir": {}},
    {"name": "memory", "emptyDir": {"medium": "Memory", "sizeLimit": "8Mi"}},
]
MOUNTS = [mount(volume["name"]) for volume in VOLUMES] + [
    mount("config", "/mnt/single", subPath="app.conf"),
    mount("disk", "/mnt/part", subPath="x/y"),
]
ENVIRONMENT = [
    {"name": "A", "value": "$(MODE) $$(MODE) $(LATER) $(WEB_APP_SERVICE_HOST)"},
    {"name": "LATER", "value": "1"},
    {"name": "IP", "valueFrom": field("status.podIP")},
    {"name": "HOST", "valueFrom": field("status.hostIPs")},
    {"name": "CPU", "valueFrom": resource("limits.cpu", divisor="1m")},
    {"name": "MEMORY", "valueFrom": resource("requests.memory")},
    {"name": "KEY", "valueFrom": {"secretKeyRef": {"name": "keys", "key": "tls.key"}}},
]
CACHE = {"volumes": [{"name": "cache", "emptyDir": {"sizeLimit": "5Mi"}}]}
FILL = "cd /mnt/cache; head -c 3000000 /dev/zero >a; "

TABLE = [
    # A program that needs less than one period to start is never probed before it is up.
    *(
        Case(
            f"slow-starter-{kind}",
            pod(
                container(
                    program("sleep 2; touch /tmp/up; " + after("/tmp/probed") + IDLE),
                    **{
                        kind + "Probe": probe(
                            run("test -e /tmp/up && touch /tmp/probed"), periodSeconds=15, failureThreshold=1
                        )
                    },
                ),
                restartPolicy="Never",
            ),
            uptime=15,
        )
        for kind in ("startup", "liveness")
    ),
    Case("defaults", pod(container(REPORTER))),
    Case("volumes", pod(container(REPORTER, volumeMounts=MOUNTS), volumes=VOLUMES)),
    Case(
        "volumes-with-fs-group",
        pod(
            container(REPORTER, volumeMounts=MOUNTS),
            volumes=VOLUMES,
            securityContext={"runAsUser": 1000, "runAsGroup": 3000, "fsGroup": 2000, "supplementalGroups": [7]},
        ),
    ),
    Case(
        "environment",
        pod(
            container(
                REPORTER,
                env=ENVIRONMENT,
                envFrom=[{"configMapRef": {"name": "settings"}}, {"prefix": "S_", "secretRef": {"name": "keys"}}],
                resources=limits(cpu="1500m", memory="64Mi") | {"requests": {"cpu": "10m"}},
            ),
            hostname="db-0",
            subdomain="headless",
            hostAliases=[{"ip": "192.0.2.7", "hostnames": ["a", "b.example"]}],
            dnsConfig={"searches": ["corp.example"], "options": [{"name": "ndots", "value": "2"}, {"name": "edns0"}]},
        ),
    ),
    Case(
        "job-fails",
        pod(
            container("echo 'no input' >/dev/termination-log; exit 3"),
            container("seq 100; exit 1", "other", terminationMessagePolicy="FallbackToLogsOnError"),
            restartPolicy="Never",
        ),
    ),
    Case("job-retries", pod(container(program("exit 2", "echo done")), restartPolicy="OnFailure")),
    Case("init-fails", pod(container(), init=[container("exit 4", "init")], restartPolicy="Never")),
    Case(
        "sidecar",
        pod(
            container(after("/state/up") + "echo done"),
            restartPolicy="Never",
            init=[container(program("touch /state/up; " + IDLE), "sidecar", restartPolicy="Always")],
        ),
    ),
    Case("missing-command", pod(container(command=["absent"]), restartPolicy="Never")),
    Case(
        "missing-key",
        pod(container(env=[{"name": "A", "valueFrom": {"configMapKeyRef": {"name": "settings", "key": "absent"}}}])),
    ),
    Case(
        "missing-volume",
        pod(container(volumeMounts=[mount("v")]), volumes=[{"name": "v", "secret": {"secretName": "absent"}}]),
    ),
    Case(
        "liveness-restarts",
        pod(
            container(
                program("touch /tmp/sick; sleep 1d & wait", "wc -l </state/failures; " + IDLE),
                livenessProbe=probe(
                    run("[ ! -e /tmp/sick ] || { echo >>/state/failures; echo sick; exit 1; }"), failureThreshold=2
                ),
            )
        ),
    ),
    Case(
        "never-ready",
        pod(
            container(
                program(after("/tmp/probed") + IDLE),
                readinessProbe=probe(run("touch /tmp/probed; seq 500; exit 1"), periodSeconds=5),
            )
        ),
    ),
    Case(
        "hooks",
        pod(
            container(
                program(after("/tmp/started") + IDLE, on_term="cat /tmp/stopping; exit 7"),
                lifecycle={"postStart": run("touch /tmp/started"), "preStop": run("echo hook >/tmp/stopping; exit 1")},
            )
        ),
    ),
    Case("out-of-memory-at-admission", pod(container(resources={"requests": {"memory": "100Ti"}}))),
    Case(
        "rotated-pull-secret",
        pod(container(image=f"{LOGIN_REGISTRY}/private/@:1"), imagePullSecrets=[{"name": "@"}]),
        objects=[pull_secret("first")],
        edits=[
            [["PUT", "secrets/@", {"apiVersion": "v1", **pull_secret("revoked")}]],
            [debug(image=f"{LOGIN_REGISTRY}/private/@:1")],
        ],
    ),
    # The volume with the links is checked first, so the message names it if they count more than once.
    Case(
        "hard-links",
        pod(
            hoarder(
                FILL + "ln a b; ln a c; cp a ../copies/a; cp a ../copies/b; ",
                volumeMounts=[mount("cache"), mount("copies")],
            ),
            volumes=CACHE["volumes"] + [{"name": "copies", "emptyDir": {"sizeLimit": "5Mi"}}],
        ),
        ends=True,
    ),
]

SLOW = [
    # It prints the step of each back-off: 0, 10, 20 or 40 s. Upstream can restart more than 10 s after one has ended.
    Case(
        "crash-loop",
        pod(
            container(
                "cat /proc/uptime >>/state/starts\n"
                + program(
                    "exit 1",
                    "exit 0",
                    "exit 2",
                    "awk 'NR > 1 { s = $1 - last; print (s >= 10) + (s >= 20) + (s >= 40) } { last = $1 }' "
                    "/state/starts; " + IDLE,
                )
            )
        ),
        runs_alone=True,
    ),
    Case(
        "sidecar-restarts",
        pod(
            container(program(after("/state/up") + IDLE)),
            init=[
                container(
                    program("touch /tmp/sick; sleep 1d & wait", "touch /state/up; " + IDLE),
                    "sidecar",
                    restartPolicy="Always",
                    livenessProbe=probe(run("test ! -e /tmp/sick"), periodSeconds=4),
                )
            ],
        ),
    ),
    Case(
        "sidecar-never-ready",
        pod(
            container(readinessProbe=probe(run("false"))),
            container(name="app"),
            init=[container(name="sidecar", restartPolicy="Always", readinessProbe=probe(run("false")))],
        ),
    ),
    Case(
        "sidecar-stops-last",
        pod(
            container(program(IDLE, on_term="sleep 2; echo main >>/state/order; exit")),
            init=[
                container(
                    program(IDLE, on_term="cat /state/order >/dev/termination-log; exit"),
                    "first",
                    restartPolicy="Always",
                ),
                container(
                    program(IDLE, on_term="sleep 1; echo second >>/state/order; exit"), "second", restartPolicy="Always"
                ),
            ],
        ),
    ),
    Case(
        "sidecar-is-blocked",
        pod(
            container(),
            init=[container(name="sidecar", restartPolicy="Always", envFrom=[{"secretRef": {"name": "absent"}}])],
        ),
    ),
    Case(
        "blocked-behind-sidecar",
        pod(
            container(securityContext={"runAsNonRoot": True}), init=[container(name="sidecar", restartPolicy="Always")]
        ),
    ),
    Case(
        "deleted-during-init",
        pod(container(), init=[container("true", "first"), container(name="second"), container("true", "third")]),
    ),
    # The program ends by itself five seconds after SIGTERM, so its exit code shows which grace period applied.
    *(
        Case(
            f"probe-grace-period-{policy.lower()}",
            pod(
                container(
                    program("touch /tmp/sick; sleep 1d & wait", IDLE, on_term="sleep 5; exit 1"),
                    livenessProbe=probe(run("test ! -e /tmp/sick"), terminationGracePeriodSeconds=2),
                ),
                restartPolicy=policy,
            ),
        )
        for policy in ("Always", "Never")
    ),
    Case(
        "post-start-retries",
        pod(
            container(
                program("sleep 1d & wait", "touch /tmp/up; " + IDLE, on_term="exit 1"),
                lifecycle={"postStart": run("sleep 2; test -e /tmp/up")},
            )
        ),
    ),
    Case(
        "http-hook",
        pod(container(program(SERVER + IDLE), lifecycle={"preStop": {"httpGet": {"port": 8080, "path": "/absent"}}})),
    ),
    Case(
        "http-redirect",
        pod(
            container(
                program(SERVER + "echo ok >/tmp/www/sub/index.html; sleep 8; " + IDLE),
                readinessProbe=probe({"httpGet": {"port": 8080, "path": "/sub"}}, initialDelaySeconds=4),
            )
        ),
    ),
    Case(
        "nested-mounts",
        pod(
            container(
                REPORTER,
                terminationMessagePath="/mnt/message",
                tty=True,
                stdin=True,
                volumeMounts=[mount("config", "/mnt/disk/config"), mount("disk"), mount("secret", "mnt/relative")],
            ),
            volumes=VOLUMES,
        ),
    ),
    Case(
        "pod-resources",
        pod(
            container(REPORTER, env=[{"name": "MEMORY", "valueFrom": resource("limits.memory")}]),
            container(name="other"),
            resources=limits(cpu="1", memory="128Mi") | {"requests": {"cpu": "20m", "memory": "64Mi"}},
        ),
    ),
    Case("guaranteed", pod(container(REPORTER, resources=limits(cpu="200m", memory="64Mi")))),
    Case("hostname-override", pod(container(REPORTER), hostnameOverride="db.corp.example", subdomain="headless")),
    Case("working-directory-is-a-file", pod(container(workingDir="/etc/passwd"), restartPolicy="Never")),
    Case("missing-sub-path-variable", pod(container(volumeMounts=[mount("cache", subPathExpr="$(ABSENT)")]), **CACHE)),
    Case(
        "missing-projected-key",
        pod(
            container(volumeMounts=[mount("v")]),
            volumes=[
                {
                    "name": "v",
                    "projected": {"sources": [{"secret": {"name": "keys", "items": [{"key": "absent", "path": "a"}]}}]},
                }
            ],
        ),
    ),
    Case("init-retries", pod(container(), init=[container(program("exit 1", "exit 2", "true"), "init")])),
    Case(
        "startup-fails",
        pod(
            container(
                program("sleep 1d & wait", "touch /tmp/up; " + IDLE),
                startupProbe=probe(run("test -e /tmp/up"), failureThreshold=4),
            )
        ),
    ),
    Case(
        "probe-periods",
        pod(
            container(
                program(
                    "sleep 1d & wait",
                    on_term='awk "NR == 1 { first = \\$1 } '
                    'END { print NR, int((\\$1 - first) / 6 + 0.5) }" /tmp/probes; exit 1',
                ),
                livenessProbe=probe(run("cat /proc/uptime >>/tmp/probes; false"), periodSeconds=6, failureThreshold=3),
            ),
            restartPolicy="Never",
        ),
        uptime=6,
    ),
    Case(
        "liveness-waits-for-startup",
        pod(
            container(
                program(after("/tmp/started") + "sleep 3; touch /tmp/up; " + after("/tmp/probed") + IDLE),
                startupProbe=probe(run("touch /tmp/started"), periodSeconds=10),
                livenessProbe=probe(run("test -e /tmp/up && touch /tmp/probed"), periodSeconds=10, failureThreshold=1),
            ),
            restartPolicy="Never",
        ),
        uptime=10,
    ),
    Case(
        "probe-times-out",
        pod(
            container(
                program("sleep 5; " + IDLE),
                readinessProbe=probe({"exec": {"command": ["sleep", "3"]}}, timeoutSeconds=1, periodSeconds=5),
            )
        ),
    ),
    Case(
        "probe-command-is-missing",
        pod(
            container(
                program("sleep 5; " + IDLE), livenessProbe=probe({"exec": {"command": ["absent"]}}, periodSeconds=4)
            )
        ),
    ),
    Case(
        "http-probes",
        pod(
            container(
                program(SERVER + "sleep 8; " + IDLE),
                ports=PORTS,
                readinessProbe=probe({"httpGet": {"port": "http", "path": "/absent"}}, initialDelaySeconds=4),
                livenessProbe=probe({"tcpSocket": {"port": 8080}}, initialDelaySeconds=4),
            )
        ),
    ),
    Case(
        "unknown-probe-port",
        pod(container(program("sleep 5; " + IDLE), readinessProbe=probe({"httpGet": {"port": "absent"}}))),
    ),
    Case(
        "readiness-gate",
        pod(container(), readinessGates=[{"conditionType": "example.com/gate"}]),
        edits=[
            [patch({"status": {"conditions": [{"type": "example.com/gate", "status": status}]}}, "/status")]
            for status in ("False", "True")
        ],
    ),
    Case(
        "post-start-fails",
        pod(
            container(
                lifecycle={"postStart": run("sleep 1; echo out; exit 5")},
                script=program("sleep 1d & wait", on_term="exit 9"),
            ),
            restartPolicy="Never",
        ),
    ),
    Case(
        "ignores-term",
        pod(container(program(IDLE + "; sleep 1d", on_term="echo ignored")), terminationGracePeriodSeconds=3),
    ),
    Case("deadline", pod(container(program("sleep 1d & wait", on_term="exit 1")), activeDeadlineSeconds=25), ends=True),
    Case(
        "out-of-memory",
        pod(
            container(
                "exec dd if=/dev/zero of=/dev/null bs=200M count=1",
                resources=limits(memory="32Mi", cpu="1") | {"requests": {"cpu": "1m"}},
            ),
            restartPolicy="Never",
        ),
    ),
    Case(
        "container-storage",
        pod(
            hoarder("head -c 3000000 /dev/zero >/tmp/a; ", resources=limits(ephemeral_storage="2Mi")),
            container(name="other", resources=limits(ephemeral_storage="50Mi")),
        ),
        ends=True,
    ),
    Case(
        "pod-storage",
        pod(hoarder(FILL, volumeMounts=[mount("cache")], resources=limits(ephemeral_storage="2Mi")), **CACHE),
        ends=True,
    ),
    Case(
        "init-storage-limit",
        pod(
            hoarder(FILL, volumeMounts=[mount("cache")], resources=limits(ephemeral_storage="1Mi")),
            init=[container("true", "init", resources=limits(ephemeral_storage="2Mi"))],
            **CACHE,
        ),
        ends=True,
    ),
    Case(
        "image-change",
        pod(container()),
        edits=[[patch({"spec": {"containers": [{"name": "main", "image": f"{REGISTRY}/plain/@:2"}]}})]],
    ),
    Case(
        "debug",
        pod(container()),
        edits=[[debug(script=REPORT + FILES + "cat /proc/1/comm", targetContainerName="main")]],
    ),
    Case(
        "resize",
        pod(container(resources=limits(cpu="500m", memory="64Mi") | {"requests": {"cpu": "10m"}})),
        edits=[
            [
                patch(
                    {"spec": {"containers": [{"name": "main", "resources": limits(cpu="600m", memory="80Mi")}]}},
                    "/resize",
                )
            ]
        ],
    ),
    Case(
        "volume-update",
        pod(
            container(
                program(IDLE, on_term=FILES.replace("'", '"') + "exit"),
                volumeMounts=[mount("v"), mount("v", "/mnt/single", subPath="a"), mount("info")],
            ),
            volumes=[{"name": "v", "configMap": {"name": "@"}}, VOLUMES[2]],
        ),
        objects=[{"kind": "ConfigMap", "metadata": {"name": "@"}, "data": {"a": "1", "b": "2"}}],
        edits=[
            [["PATCH", "configmaps/@", {"data": {"a": "3", "b": None, "c": "4"}}]],
            [patch({"metadata": {"labels": {"tier": "b"}}})],
        ],
    ),
    Case("missing-image", pod(container(image=f"{REGISTRY}/absent/@:1"))),
    Case("missing-login", pod(container(image=f"{LOGIN_REGISTRY}/private/@:1"), imagePullSecrets=[{"name": "absent"}])),
    Case("missing-pull-secret", pod(container(), imagePullSecrets=[{"name": "absent"}])),
    Case("never-pull", pod(container(image="absent:1", imagePullPolicy="Never"))),
    Case("invalid-image", pod(container(image="Web:1"))),
    Case(
        "entrypoint",
        pod(
            container(
                image=f"{REGISTRY}/entrypoint/@:1", command=None, args=["$(A)"], env=[{"name": "A", "value": "b"}]
            ),
            restartPolicy="Never",
        ),
    ),
    Case(
        "image-user", pod(container(REPORTER, image=f"{REGISTRY}/numeric/@:1", securityContext={"runAsNonRoot": True}))
    ),
    Case("image-group", pod(container("id", image=f"{REGISTRY}/group/@:1"), restartPolicy="Never")),
    Case("named-image-user", pod(container(image=f"{REGISTRY}/named/@:1", securityContext={"runAsNonRoot": True}))),
    Case(
        "host-network",
        pod(container(REPORTER), hostNetwork=True, hostAliases=[{"ip": "192.0.2.7", "hostnames": ["a"]}]),
    ),
    Case(
        "host-path-type",
        pod(
            container(volumeMounts=[mount("v")]),
            volumes=[{"name": "v", "hostPath": {"path": "/absent", "type": "Directory"}}],
        ),
    ),
    Case(
        "missing-item",
        pod(
            container(volumeMounts=[mount("v")]),
            volumes=[{"name": "v", "configMap": {"name": "settings", "items": [{"key": "absent", "path": "a"}]}}],
        ),
    ),
    Case(
        "sub-path-leaves-volume",
        pod(
            container(volumeMounts=[mount("cache", subPath="link")]),
            init=[container("ln -s /etc /mnt/cache/link", "init", volumeMounts=[mount("cache")])],
            **CACHE,
        ),
    ),
    Case(
        "env-file",
        pod(
            container(
                REPORTER,
                env=[
                    {
                        "name": "A",
                        "valueFrom": {
                            "fileKeyRef": {"volumeName": "cache", "path": "env", "key": "absent", "optional": True}
                        },
                    }
                ],
            ),
            init=[container("echo \"B='1'\" >/mnt/cache/env", "init", volumeMounts=[mount("cache")])],
            **CACHE,
        ),
    ),
    Case(
        "restart-rule",
        pod(
            container(
                program("exit 42", "exit 1"),
                restartPolicy="Never",
                restartPolicyRules=[{"action": "Restart", "exitCodes": {"operator": "In", "values": [42]}}],
            ),
            restartPolicy="Never",
        ),
        ends=True,
    ),
    Case("node-selector", pod(container(), nodeSelector={"disk": "ssd"})),
    Case("unsafe-sysctl", pod(container(), securityContext={"sysctls": [{"name": "kernel.msgmax", "value": "1"}]})),
    Case("other-os", pod(container(), os={"name": "windows"})),
    Case("long-fqdn", pod(container(), hostname="a" * 50, subdomain="headless", setHostnameAsFQDN=True)),
    Case(
        "many-nameservers", pod(container(REPORTER), dnsConfig={"nameservers": ["192.0.2.2", "192.0.2.3", "192.0.2.4"]})
    ),
]
for case in SLOW:
    case.is_quick = False
TABLE += SLOW
