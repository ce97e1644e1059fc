apiVersion: v1
kind: Pod
metadata: {name: loaded, labels: {app: loaded}}
spec:
  terminationGracePeriodSeconds: 1
  tolerations: [{key: dedicated, operator: Exists}]
  containers:
  - {name: c, image: "taffrail/fromtar:1", imagePullPolicy: Never, command: [sleep, "86400"]}
