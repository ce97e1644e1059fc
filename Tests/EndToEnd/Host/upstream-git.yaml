# The manifests that a team keeps in Git, for the script `moving`. The resolver stands in for a DNS
# server: it serves its volume over HTTP on port 53, and /cgi-bin/lookup queries the cluster's DNS.
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: keep}
provisioner: rancher.io/local-path
reclaimPolicy: Retain
volumeBindingMode: WaitForFirstConsumer
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: zones, namespace: shop}
spec: {storageClassName: local-path, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: resolver, namespace: shop}
spec:
  selector: {matchLabels: {app: resolver}}
  template:
    metadata: {labels: {app: resolver}}
    spec:
      terminationGracePeriodSeconds: 0
      nodeSelector: {rack: b}
      containers:
      - name: c
        image: taffrail/busybox:1
        command:
        - sh
        - -ec
        - |
          mkdir -p /data/cgi-bin
          printf '#!/bin/sh\necho\ntimeout 2 nslookup -type=a kubernetes.default.svc.corp.example\n' >/data/cgi-bin/lookup
          chmod +x /data/cgi-bin/lookup
          exec httpd -f -p 8080 -h /data
        volumeMounts: [{name: data, mountPath: /data}]
      volumes: [{name: data, persistentVolumeClaim: {claimName: zones}}]
---
apiVersion: v1
kind: Service
metadata: {name: resolver, namespace: shop}
spec:
  type: LoadBalancer
  selector: {app: resolver}
  ports:
  - {name: tcp, port: 53, targetPort: 8080}
  - {name: udp, port: 53, protocol: UDP, targetPort: 8080}
  - {name: ssh, port: 22, targetPort: 8080}
---
# Every call fails, as while the webhook's host has not moved.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: guard}
webhooks:
- name: secrets.example.com
  admissionReviewVersions: [v1]
  sideEffects: None
  clientConfig: {service: {namespace: shop, name: resolver, port: 22}}
  namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}
  rules: [{apiGroups: [""], apiVersions: [v1], resources: [secrets], operations: [CREATE], scope: Namespaced}]
