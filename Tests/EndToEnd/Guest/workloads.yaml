# Burstable, and throttled by its CPU limit.
apiVersion: v1
kind: Pod
metadata: {name: busy, labels: {app: busy}}
spec:
  terminationGracePeriodSeconds: 1
  tolerations: [{key: dedicated, operator: Exists}]
  containers:
  - name: c
    image: taffrail/busybox:1
    command: [sh, -c, "dd if=/dev/zero of=/written bs=1M count=4 conv=fsync; while :; do :; done"]
    resources:
      requests: {cpu: 50m, memory: 32Mi}
      limits: {cpu: 100m, memory: 64Mi}
---
apiVersion: v1
kind: Pod
metadata: {name: guaranteed, labels: {app: guaranteed}}
spec:
  terminationGracePeriodSeconds: 1
  tolerations: [{key: dedicated, operator: Exists}]
  containers:
  - name: c
    image: taffrail/busybox:1
    command: [sleep, "86400"]
    resources: {limits: {cpu: 250m, memory: 48Mi}}
---
apiVersion: v1
kind: Pod
metadata: {name: besteffort, labels: {app: besteffort}}
spec:
  terminationGracePeriodSeconds: 1
  tolerations: [{key: dedicated, operator: Exists}]
  containers:
  - {name: c, image: "taffrail/busybox:1", command: [sleep, "86400"]}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
---
# Records its termination in the claim. The memory request keeps it from being evicted.
apiVersion: apps/v1
kind: Deployment
metadata: {name: db}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      tolerations:
      - {key: dedicated, operator: Exists}
      - {key: node.kubernetes.io/memory-pressure, operator: Exists}
      containers:
      - name: c
        image: taffrail/busybox:1
        command: [sh, -c, "trap 'sleep 3; echo TERM >>/data/signals; exit' TERM; sleep 86400 & wait"]
        lifecycle: {preStop: {exec: {command: [sh, -c, "echo preStop >>/data/signals"]}}}
        resources: {requests: {memory: 64Mi}}
        volumeMounts: [{name: data, mountPath: /data}]
      volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
