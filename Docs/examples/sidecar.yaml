# A Job with an init container and a sidecar. The init container writes a page, the sidecar serves
# it, and the main container fetches it. The sidecar does not keep the Job from completing.
apiVersion: v1
kind: Namespace
metadata:
  name: example-sidecar
---
apiVersion: batch/v1
kind: Job
metadata:
  name: fetch
  namespace: example-sidecar
spec:
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      terminationGracePeriodSeconds: 1
      initContainers:
      - name: setup
        image: taffrail/busybox:1
        command: [sh, -c, echo "written by the init container" > /www/index.html]
        volumeMounts:
        - name: content
          mountPath: /www
      - name: server
        image: taffrail/busybox:1
        restartPolicy: Always # Makes this init container a sidecar.
        command: [httpd, -f, -p, "8080", -h, /www]
        startupProbe: # The main container starts after this probe succeeds.
          httpGet:
            port: 8080
          periodSeconds: 1
          failureThreshold: 30
        volumeMounts:
        - name: content
          mountPath: /www
          readOnly: true
      containers:
      - name: main
        image: taffrail/busybox:1
        command: [wget, -qO-, "http://127.0.0.1:8080/"]
      volumes:
      - name: content
        emptyDir: {}
