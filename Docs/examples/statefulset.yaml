# A StatefulSet with a headless Service and one PersistentVolumeClaim per pod.
# Each pod counts its starts in its volume and serves the count over HTTP.
apiVersion: v1
kind: Namespace
metadata:
  name: example-statefulset
---
apiVersion: v1
kind: Service
metadata:
  name: counter
  namespace: example-statefulset
spec:
  clusterIP: None # Headless: each pod gets the DNS name POD.counter.
  selector:
    app: counter
  ports:
  - name: http
    port: 8080
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: counter
  namespace: example-statefulset
spec:
  serviceName: counter
  replicas: 2
  selector:
    matchLabels:
      app: counter
  template:
    metadata:
      labels:
        app: counter
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: counter
        image: taffrail/busybox:1
        command:
        - sh
        - -c
        - |
          date >> /data/starts
          echo "$(hostname) starts: $(wc -l < /data/starts)" > /data/index.html
          exec httpd -f -p 8080 -h /data
        readinessProbe:
          httpGet:
            port: 8080
          periodSeconds: 1
        volumeMounts:
        - name: data
          mountPath: /data
  volumeClaimTemplates:
  - metadata:
      name: data
    spec:
      accessModes: [ReadWriteOnce]
      resources:
        requests:
          storage: 1Mi
