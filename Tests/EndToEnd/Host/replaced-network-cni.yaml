# A pod network for hosts on one subnet, installed the way flannel is: the reference `bridge` plugin,
# chained with `portmap` and `bandwidth`, and a route to each other node's pod range.
apiVersion: v1
kind: ServiceAccount
metadata: {name: bridge-cni, namespace: kube-system}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: bridge-cni}
rules:
- {apiGroups: [""], resources: [nodes], verbs: [get, list, watch]}
- {apiGroups: [""], resources: [nodes/status], verbs: [get, patch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: bridge-cni}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: bridge-cni}
subjects: [{kind: ServiceAccount, name: bridge-cni, namespace: kube-system}]
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: bridge-cni, namespace: kube-system}
spec:
  selector: {matchLabels: {k8s-app: bridge-cni}}
  template:
    metadata: {labels: {k8s-app: bridge-cni}}
    spec:
      hostNetwork: true
      priorityClassName: system-node-critical
      serviceAccountName: bridge-cni
      terminationGracePeriodSeconds: 0
      tolerations: [{operator: Exists}]
      initContainers:
      - name: install
        image: example.test/bridge-cni:1
        command: [sh, -ec, cp /plugins/* /host/opt/cni/bin]
        volumeMounts: [{name: plugins, mountPath: /host/opt/cni/bin}]
      containers:
      - name: routes
        image: example.test/bridge-cni:1
        command:
        - sh
        - -ec
        - |
          # kubectl uses the `kubernetes` Service, and so depends on kube-proxy.
          kubectl get nodes --watch --no-headers -o \
            'custom-columns=:metadata.name,:spec.podCIDR,:status.addresses[?(@.type=="InternalIP")].address' |
          while read -r name range address; do
            if [ "$range" = "<none>" ] || [ "$address" = "<none>" ]; then continue; fi
            if [ "$name" != "$NODE_NAME" ]; then ip route replace "$range" via "$address"; continue; fi
            [ ! -e /configuration ] || continue
            cat >/configuration <<END
          {"cniVersion": "1.0.0", "name": "pods", "plugins": [
            {"type": "bridge", "isDefaultGateway": true, "hairpinMode": true,
             "ipam": {"type": "host-local", "subnet": "$range"}},
            {"type": "portmap", "capabilities": {"portMappings": true}},
            {"type": "bandwidth", "capabilities": {"bandwidth": true}}]}
          END
            cp /configuration /host/etc/cni/net.d/new
            mv /host/etc/cni/net.d/new /host/etc/cni/net.d/10-bridge.conflist
            kubectl patch node "$name" --subresource status --patch '{"status": {"conditions":
              [{"type": "NetworkUnavailable", "status": "False", "reason": "BridgeIsUp"}]}}'
          done
        env:
        - name: NODE_NAME
          valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
        securityContext: {capabilities: {add: [NET_ADMIN, SYS_ADMIN]}}
        volumeMounts:
        - {name: configuration, mountPath: /host/etc/cni/net.d}
        # Cilium and Istio enter the pods' network namespaces through such a mount.
        - {name: namespaces, mountPath: /host/netns, mountPropagation: HostToContainer}
      volumes:
      - {name: plugins, hostPath: {path: /opt/cni/bin}}
      - {name: configuration, hostPath: {path: /etc/cni/net.d}}
      - {name: namespaces, hostPath: {path: /var/run/netns, type: DirectoryOrCreate}}
