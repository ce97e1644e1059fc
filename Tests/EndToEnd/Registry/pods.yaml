# What pods get from a registry, and what happens around the start and end of their containers.
# SERVER is the address of the registry's server, which also hears of the hooks.
apiVersion: v1
kind: Namespace
metadata: {name: images}
---
apiVersion: v1
kind: Secret
metadata: {name: robot, namespace: images}
type: kubernetes.io/dockerconfigjson
stringData:
  # The first that fits is wrong, the second is not.
  .dockerconfigjson: |
    {"auths": {"*.test/private": {"username": "robot", "password": "old"},
               "https://registry.test": {"auth": "cm9ib3Q6c2VjcmV0"}}}
---
apiVersion: v1
kind: Pod
metadata: {name: public, namespace: images}
spec:
  restartPolicy: Never
  terminationGracePeriodSeconds: 5
  securityContext: {runAsNonRoot: true, runAsGroup: 7}
  containers:
  - name: main
    image: registry.test/public:1.oci
    command: [sh, -c, 'cat /greeting; echo "$(id -u):$(id -g)" >/dev/end']
    terminationMessagePath: /dev/end
---
apiVersion: v1
kind: Pod
metadata: {name: private, namespace: images}
spec:
  restartPolicy: Never
  imagePullSecrets: [{name: robot}]
  containers:
  - name: main
    image: registry.test/private:1.oci
    command: [sh, -c, 'id -un; printf failed; exit 3']
    terminationMessagePolicy: FallbackToLogsOnError
---
apiVersion: v1
kind: Pod
metadata: {name: refused, namespace: images}
spec:
  terminationGracePeriodSeconds: 0
  containers:
  - {name: denied, image: "registry.test/private:1.oci", imagePullPolicy: Always}
  - {name: absent, image: "registry.test/absent:1.oci", imagePullPolicy: Never}
  - {name: nonsense, image: "registry.test/Public:1.oci"}
  - {name: root, image: "taffrail/busybox:1", securityContext: {runAsNonRoot: true}}
---
apiVersion: v1
kind: Pod
metadata: {name: sysctl, namespace: images}
spec:
  securityContext: {sysctls: [{name: kernel.msgmax, value: "1"}]}
  containers:
  - {name: main, image: "taffrail/busybox:1"}
---
apiVersion: v1
kind: Pod
metadata: {name: hooks, namespace: images}
spec:
  containers:
  - name: main
    image: taffrail/busybox:1
    command: [sh, -c, 'trap exit TERM; while :; do sleep 0.1; done']
    readinessProbe: {exec: {command: ["true"]}, periodSeconds: 1}
    lifecycle:
      postStart: {httpGet: {host: SERVER, port: 17500, path: /started}}
      preStop: {httpGet: {host: SERVER, port: 17500, path: /stopping}}
---
apiVersion: v1
kind: Pod
metadata: {name: stillborn, namespace: images}
spec:
  restartPolicy: Never
  terminationGracePeriodSeconds: 1
  containers:
  - name: main
    image: taffrail/busybox:1
    command: [sh, -c, 'trap "exit 9" TERM; while :; do sleep 0.1; done']
    lifecycle: {postStart: {exec: {command: ["false"]}}}
