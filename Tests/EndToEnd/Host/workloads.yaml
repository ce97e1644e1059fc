# Each pod serves its client's address at /cgi-bin/client and one megabyte at /large.
apiVersion: v1
kind: List
items:
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: web}
  spec:
    replicas: 4
    selector: {matchLabels: {app: web}}
    template:
      metadata: {labels: {app: web}}
      spec:
        terminationGracePeriodSeconds: 1
        topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          labelSelector: {matchLabels: {app: web}}
        containers:
        - name: server
          image: docker.io/taffrail/busybox:1
          command: &server
          - sh
          - -ec
          - |
            mkdir -p /www/cgi-bin
            head -c 1000000 /dev/zero >/www/large
            printf '#!/bin/sh\necho\necho $REMOTE_ADDR\n' >/www/cgi-bin/client
            chmod +x /www/cgi-bin/client
            exec httpd -f -p 0.0.0.0:8080 -h /www
- apiVersion: apps/v1
  kind: StatefulSet
  metadata: {name: db}
  spec:
    serviceName: db
    selector: {matchLabels: {app: db}}
    template:
      metadata: {labels: {app: db}}
      spec:
        terminationGracePeriodSeconds: 1
        nodeSelector: {kubernetes.io/hostname: four}
        containers:
        - name: server
          image: docker.io/taffrail/busybox:1
          command: *server
          volumeMounts: [{name: data, mountPath: /www/data}]
    volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
- apiVersion: v1
  kind: Service
  metadata: {name: db}
  spec: {clusterIP: None, selector: {app: db}}
- apiVersion: v1
  kind: Service
  metadata: {name: everywhere}
  spec: {type: LoadBalancer, selector: {app: db}, ports: [{port: 80, targetPort: 8080}]}
- apiVersion: v1
  kind: Service
  metadata: {name: local}
  spec:
    type: LoadBalancer
    externalTrafficPolicy: Local
    loadBalancerSourceRanges: [198.51.100.1/32]
    selector: {app: db}
    ports: [{port: 81, targetPort: 8080}]
- apiVersion: v1
  kind: Service
  metadata: {name: conflicting}
  spec: {type: LoadBalancer, selector: {app: db}, ports: [{port: 6443, targetPort: 8080}]}
