# The application of ../operate/public-site.md, which responds with the client's address. Apply traefik.yaml first.
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: hello, namespace: site}
spec:
  selector: {matchLabels: {app: hello}}
  template:
    metadata: {labels: {app: hello}}
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 5
      securityContext: {runAsNonRoot: true, runAsUser: 65532, runAsGroup: 65532, seccompProfile: {type: RuntimeDefault}}
      containers:
      - name: hello
        image: taffrail/busybox:1
        command: [httpd, -f, -p, "8080", -h, /www]
        readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 3}
        volumeMounts: [{name: page, mountPath: /www/cgi-bin}]
        resources: {requests: {cpu: 10m, memory: 16Mi}}
        securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
      volumes: [{name: page, configMap: {name: hello, defaultMode: 0555}}]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: hello, namespace: site}
data:
  index.cgi: |
    #!/bin/sh
    printf 'Content-Type: text/plain\r\n\r\nhello %s\n' "$HTTP_X_FORWARDED_FOR"
---
apiVersion: v1
kind: Service
metadata: {name: hello, namespace: site}
spec:
  # A lost node's pods remain endpoints until it is NotReady. This keeps requests away from them.
  trafficDistribution: PreferSameNode
  selector: {app: hello}
  ports: [{port: 80, targetPort: 8080}]
