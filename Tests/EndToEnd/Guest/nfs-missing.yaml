apiVersion: v1
kind: Pod
metadata: {name: nfs-missing}
spec:
  tolerations: [{operator: Exists}]
  containers:
  - {name: c, image: "taffrail/busybox:1", command: ["true"], volumeMounts: [{name: data, mountPath: /data}]}
  volumes: [{name: data, nfs: {server: 192.0.2.11, path: /srv/missing}}]
