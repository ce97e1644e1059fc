apiVersion: v1
kind: Pod
metadata: {name: profiled, labels: {app: profiled}}
spec:
  terminationGracePeriodSeconds: 1
  securityContext: {appArmorProfile: {type: Localhost, localhostProfile: no-secret}}
  tolerations: [{key: dedicated, operator: Exists}]
  containers:
  - {name: c, image: "taffrail/busybox:1", command: [sleep, "86400"]}
