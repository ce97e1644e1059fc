# Records the cluster that it runs in, and serves the timeline page on the pod's loopback address.
apiVersion: v1
kind: Namespace
metadata:
  name: taffrail
  labels:
    pod-security.kubernetes.io/enforce: restricted
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: recorder, namespace: taffrail}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: taffrail-recorder}
rules:
# This includes Secrets. It leaves out `get`, which on all resources would also grant nodes/proxy.
- {apiGroups: ["*"], resources: ["*"], verbs: [list, watch]}
- {apiGroups: [""], resources: [namespaces], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: taffrail-recorder}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: taffrail-recorder}
subjects:
- {kind: ServiceAccount, name: recorder, namespace: taffrail}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: recorder, namespace: taffrail}
spec:
  serviceName: recorder
  selector:
    matchLabels: {app: recorder}
  template:
    metadata:
      labels: {app: recorder}
      annotations:
        kubectl.kubernetes.io/default-container: ui
    spec:
      serviceAccountName: recorder
      securityContext:
        runAsNonRoot: true
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
      - name: record
        image: taffrail/taffrail:0.6.0
        args: [record, --data, /data/log]
        resources:
          requests: {cpu: 50m, memory: 300Mi}
        securityContext: &unprivileged
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
        volumeMounts: &mounts
        - {name: data, mountPath: /data}
        - {name: tmp, mountPath: /tmp}
      - name: ui
        image: taffrail/taffrail:0.6.0
        args: [ui, --data, /data/log, --port, "8080", --token-file, /data/ui-token]
        resources:
          requests: {cpu: 10m, memory: 100Mi}
        securityContext: *unprivileged
        volumeMounts: *mounts
      volumes:
      - {name: tmp, emptyDir: {}}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec:
      accessModes: [ReadWriteOnce]
      resources:
        requests: {storage: 10Gi}
