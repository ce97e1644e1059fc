apiVersion: v1
kind: PersistentVolume
metadata: {name: shared}
spec:
  capacity: {storage: 1Mi}
  accessModes: [ReadWriteMany]
  mountOptions: [nfsvers=4.1]
  nfs: {server: 192.0.2.11, path: /srv/nfs}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: shared}
spec: {storageClassName: "", accessModes: [ReadWriteMany], resources: {requests: {storage: 1Mi}}}
---
# Also mounts the kubelet's directory and the host's root, as drivers do.
apiVersion: apps/v1
kind: Deployment
metadata: {name: nfs-writer}
spec:
  selector: {matchLabels: {app: nfs-writer}}
  template:
    metadata: {labels: {app: nfs-writer}}
    spec:
      terminationGracePeriodSeconds: 1
      tolerations: [{operator: Exists}]
      containers:
      - name: c
        image: taffrail/busybox:1
        command: [sleep, "86400"]
        securityContext: {privileged: true}
        volumeMounts:
        - {name: data, mountPath: /data}
        - {name: kubelet, mountPath: /kubelet, mountPropagation: Bidirectional}
        - {name: host, mountPath: /host, mountPropagation: HostToContainer}
      volumes:
      - {name: data, persistentVolumeClaim: {claimName: shared}}
      - {name: kubelet, hostPath: {path: /var/lib/kubelet, type: Directory}}
      - {name: host, hostPath: {path: /}}
---
apiVersion: v1
kind: Pod
metadata: {name: nfs-reader, labels: {app: nfs-reader}}
spec:
  terminationGracePeriodSeconds: 1
  tolerations: [{operator: Exists}]
  containers:
  - name: c
    image: taffrail/busybox:1
    command: [sleep, "86400"]
    volumeMounts: [{name: data, mountPath: /data}, {name: inline, mountPath: /inline}]
  volumes:
  - {name: data, persistentVolumeClaim: {claimName: shared}}
  - {name: inline, nfs: {server: "::1", path: /srv/nfs, readOnly: true}}
