# kube-proxy in nftables mode, for a cluster with `--disable service-proxy`.
apiVersion: v1
kind: ServiceAccount
metadata: {name: kube-proxy, namespace: kube-system}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: kube-proxy}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "system:node-proxier"}
subjects: [{kind: ServiceAccount, name: kube-proxy, namespace: kube-system}]
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: kube-proxy, namespace: kube-system}
spec:
  selector: {matchLabels: {k8s-app: kube-proxy}}
  template:
    metadata: {labels: {k8s-app: kube-proxy}}
    spec:
      hostNetwork: true
      priorityClassName: system-node-critical
      serviceAccountName: kube-proxy
      tolerations: [{operator: Exists}]
      containers:
      - name: kube-proxy
        image: registry.k8s.io/kube-proxy:v1.36.2
        command:
        - /usr/local/bin/kube-proxy
        - --proxy-mode=nftables
        - --hostname-override=$(NODE_NAME)
        # The cluster's pod range.
        - --cluster-cidr=10.244.0.0/16
        # These keep the host's conntrack settings. Without them, the container must be privileged.
        - --conntrack-max-per-core=0
        - --conntrack-tcp-timeout-established=0
        - --conntrack-tcp-timeout-close-wait=0
        env:
        - name: NODE_NAME
          valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
        # The host's API proxy. The `kubernetes` Service works only once kube-proxy runs.
        - {name: KUBERNETES_SERVICE_HOST, value: 127.0.0.1}
        - {name: KUBERNETES_SERVICE_PORT, value: "6443"}
        securityContext: {capabilities: {add: [NET_ADMIN]}}
