apiVersion: node.k8s.io/v1
kind: RuntimeClass
metadata: {name: crun}
handler: crun
---
apiVersion: v1
kind: Pod
metadata: {name: crun, labels: {app: crun}}
spec:
  runtimeClassName: crun
  terminationGracePeriodSeconds: 1
  tolerations: [{key: dedicated, operator: Exists}]
  containers:
  - {name: c, image: "taffrail/busybox:1", command: [sleep, "86400"]}
