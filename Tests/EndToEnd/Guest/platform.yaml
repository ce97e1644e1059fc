apiVersion: v1
kind: Pod
metadata: {name: packaged}
spec:
  restartPolicy: Never
  tolerations: [{key: dedicated, operator: Exists}]
  containers:
  - {name: c, image: "taffrail/taffrail:VERSION", args: [--version]}
---
apiVersion: v1
kind: Pod
metadata: {name: confined, labels: {app: confined}}
spec:
  terminationGracePeriodSeconds: 1
  shareProcessNamespace: true
  securityContext: {seccompProfile: {type: RuntimeDefault}}
  tolerations: [{key: dedicated, operator: Exists}]
  containers:
  - {name: c, image: "taffrail/busybox:1", command: [sleep, "86400"]}
