# The policy denies all traffic, so every check also shows that nothing enforces it.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: deny-all}
spec: {podSelector: {}, policyTypes: [Ingress, Egress]}
---
# Bound at creation, so that it is the kubelet that holds it back while there is no network.
apiVersion: v1
kind: Pod
metadata: {name: client}
spec:
  nodeName: one
  terminationGracePeriodSeconds: 0
  containers: [{name: client, image: "docker.io/taffrail/busybox:1", command: [sleep, "3600"]}]
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
---
# Serves its client's address at /cgi-bin/client, and its volume at /data.
apiVersion: v1
kind: Pod
metadata:
  name: web
  labels: {app: web}
  annotations: {kubernetes.io/ingress-bandwidth: 10M}
spec:
  nodeSelector: {kubernetes.io/hostname: two}
  terminationGracePeriodSeconds: 0
  containers:
  - name: server
    image: docker.io/taffrail/busybox:1
    command:
    - sh
    - -ec
    - |
      mkdir -p /www/cgi-bin
      printf '#!/bin/sh\necho\necho $REMOTE_ADDR\n' >/www/cgi-bin/client
      chmod +x /www/cgi-bin/client
      exec httpd -f -p 0.0.0.0:8080 -h /www
    ports: [{containerPort: 8080, hostPort: 8088}]
    volumeMounts: [{name: data, mountPath: /www/data}]
  volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {type: NodePort, selector: {app: web}, ports: [{port: 80, targetPort: 8080, nodePort: 30080}]}
