# A Deployment that keeps two ready replicas throughout a rolling update.
# It serves the value of VERSION. Changing PORT makes the readiness probe fail.
apiVersion: v1
kind: Namespace
metadata:
  name: example-rollout
---
apiVersion: v1
kind: Service
metadata:
  name: app
  namespace: example-rollout
spec:
  selector:
    app: app
  ports:
  - port: 80
    targetPort: 8080
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: app
  namespace: example-rollout
spec:
  replicas: 2
  strategy:
    rollingUpdate:
      maxSurge: 1
      maxUnavailable: 0 # An old pod stops only after its replacement is ready.
  selector:
    matchLabels:
      app: app
  template:
    metadata:
      labels:
        app: app
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: app
        image: taffrail/busybox:1
        env:
        - name: VERSION
          value: v1
        - name: PORT
          value: "8080"
        command:
        - sh
        - -c
        - |
          echo "$VERSION" > /www/index.html
          exec httpd -f -p "$PORT" -h /www
        readinessProbe:
          httpGet:
            port: 8080
          periodSeconds: 1
