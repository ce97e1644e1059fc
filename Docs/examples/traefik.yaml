# Traefik on every node, for the Ingresses of the namespace `site`. See ../operate/public-site.md.
#
# Instances of Traefik share no ACME state, so its own ACME client is off. The CronJob `acme` keeps the certificate
# in the Secret `certificate`, which all instances watch.
apiVersion: v1
kind: Namespace
metadata:
  name: site
  labels: {pod-security.kubernetes.io/enforce: baseline, pod-security.kubernetes.io/warn: restricted}
---
apiVersion: networking.k8s.io/v1
kind: IngressClass
metadata: {name: traefik}
spec: {controller: traefik.io/ingress-controller}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: traefik, namespace: site}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: site-traefik}
rules:
- {apiGroups: [""], resources: [nodes], verbs: [list, watch]}
- {apiGroups: [networking.k8s.io], resources: [ingressclasses], verbs: [list, watch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: site-traefik}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: site-traefik}
subjects: [{kind: ServiceAccount, name: traefik, namespace: site}]
---
# To serve another namespace, copy this Role and its binding there, and add it to `namespaces` below.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: traefik, namespace: site}
rules:
- {apiGroups: [""], resources: [services, secrets], verbs: [list, watch]}
- {apiGroups: [discovery.k8s.io], resources: [endpointslices], verbs: [list, watch]}
- {apiGroups: [networking.k8s.io], resources: [ingresses], verbs: [list, watch]}
- {apiGroups: [networking.k8s.io], resources: [ingresses/status], verbs: [update]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: traefik, namespace: site}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: traefik}
subjects: [{kind: ServiceAccount, name: traefik, namespace: site}]
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: traefik, namespace: site}
spec:
  selector: {matchLabels: {app: traefik}}
  # A node keeps serving while its pod is replaced.
  updateStrategy: {rollingUpdate: {maxSurge: 1, maxUnavailable: 0}}
  template:
    metadata: {labels: {app: traefik}}
    spec:
      serviceAccountName: traefik
      # The highest priority: no pod preempts Traefik, and the kubelet does not evict it under node pressure.
      priorityClassName: system-node-critical
      enableServiceLinks: false
      securityContext: {runAsNonRoot: true, runAsUser: 65532, runAsGroup: 65532, seccompProfile: {type: RuntimeDefault}}
      containers:
      - name: traefik
        image: docker.io/library/traefik:v3.7.11
        command:
        - traefik
        - --global.checkNewVersion=false
        - --global.sendAnonymousUsage=false
        - --ping
        - --entryPoints.web.address=:8000
        - --entryPoints.web.http.redirections.entryPoint.to=:443
        # Lower than the priority of the Ingress `acme`.
        - --entryPoints.web.http.redirections.entryPoint.priority=1
        - --entryPoints.websecure.address=:8443
        - --entryPoints.websecure.asDefault
        - --entryPoints.websecure.http.tls
        - --providers.kubernetesIngress.namespaces=site
        - --providers.kubernetesIngress.ingressEndpoint.publishedService=site/traefik
        # Connects to a Service's cluster IP, so that its trafficDistribution applies.
        - --providers.kubernetesIngress.nativeLBByDefault
        ports:
        - {name: web, containerPort: 8000}
        - {name: websecure, containerPort: 8443}
        - {name: ping, containerPort: 8080}
        # /ping responds before Traefik has read the Ingresses.
        readinessProbe: {httpGet: {path: /ping, port: ping}, initialDelaySeconds: 5, periodSeconds: 3}
        lifecycle: {preStop: {sleep: {seconds: 5}}}
        resources: {requests: {cpu: 100m, memory: 128Mi}}
        securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
---
apiVersion: v1
kind: Service
metadata: {name: traefik, namespace: site}
spec:
  type: LoadBalancer
  # Preserves the client's address.
  externalTrafficPolicy: Local
  # For keepalived: responds with 200 while this node forwards the site to a ready Traefik.
  healthCheckNodePort: 30080
  allocateLoadBalancerNodePorts: false
  selector: {app: traefik}
  ports:
  - {name: web, port: 80, targetPort: web}
  - {name: websecure, port: 443, targetPort: websecure}
---
# The CronJob writes tls.crt, tls.key, and lego.tgz with the ACME account. Applying this file again keeps them.
apiVersion: v1
kind: Secret
metadata: {name: certificate, namespace: site}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: acme, namespace: site}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: acme, namespace: site}
rules:
- {apiGroups: [""], resources: [secrets], resourceNames: [certificate], verbs: [patch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: acme, namespace: site}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: acme}
subjects: [{kind: ServiceAccount, name: acme, namespace: site}]
---
# Leads HTTP-01 challenges from every Traefik to the running Job. Between Jobs, the Service has no endpoints.
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: acme
  namespace: site
  annotations: {traefik.ingress.kubernetes.io/router.entrypoints: web, taffrail.dev/accept: routeBroken}
spec:
  ingressClassName: traefik
  rules:
  - http:
      paths:
      - {path: /.well-known/acme-challenge/, pathType: Prefix, backend: {service: {name: acme, port: {number: 80}}}}
---
apiVersion: v1
kind: Service
metadata: {name: acme, namespace: site, annotations: {taffrail.dev/accept: serviceWithoutEndpoints}}
spec:
  selector: {app: acme}
  ports: [{port: 80, targetPort: 8080}]
---
# Reads the ConfigMap `acme`: SERVER, EMAIL, DOMAINS (separated by spaces), and optionally RENEW_DAYS.
apiVersion: batch/v1
kind: CronJob
metadata: {name: acme, namespace: site}
spec:
  # Choose a time of your own, to spread the CA's load.
  schedule: 43 4 * * *
  # With Forbid, a Job on a lost node would block all later ones.
  concurrencyPolicy: Replace
  jobTemplate:
    spec:
      # CAs limit orders, so a Job makes at most one. The next day's Job is the retry.
      backoffLimit: 0
      activeDeadlineSeconds: 1800
      ttlSecondsAfterFinished: 172800
      template:
        metadata: {labels: {app: acme}}
        spec:
          serviceAccountName: acme
          # Runs on a full cluster, and is not evicted between the order and the write of the Secret.
          priorityClassName: system-cluster-critical
          restartPolicy: Never
          securityContext:
            {runAsNonRoot: true, runAsUser: 65532, runAsGroup: 65532, seccompProfile: {type: RuntimeDefault}}
          # lego is no init container, because only a ready pod receives the challenge.
          containers:
          - name: lego
            image: docker.io/goacme/lego:v5.3.1
            envFrom: [{configMapRef: {name: acme}}]
            workingDir: /work
            command:
            - sh
            - -ec
            - |
              trap 'touch finished' EXIT
              until [ -e started ]; do sleep 1; done
              sleep 10  # for the endpoint to reach all nodes
              # lego alone would keep a certificate of another CA or account, or one with a removed name.
              settings="$SERVER $EMAIL $DOMAINS"
              grep -qsxF "$settings" state/settings || rm -rf state/certificates
              echo "$settings" >state/settings
              set -- --path state --server "$SERVER" --email "$EMAIL" --accept-tos --http --http.address :8080
              for domain in $DOMAINS; do set -- "$@" --domains "$domain"; done
              [ -z "$RENEW_DAYS" ] || set -- "$@" --renew-days "$RENEW_DAYS"
              # Orders a certificate only if there is none, or if its renewal is due.
              PATH=$PATH:/ lego run --no-random-sleep "$@"
            volumeMounts: [{name: work, mountPath: /work}]
            resources: {requests: {cpu: 10m, memory: 32Mi}}
            securityContext:
              {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          - name: store
            image: docker.io/curlimages/curl:8.21.0
            workingDir: /work
            command:
            - sh
            - -ec
            - |
              account=/var/run/secrets/kubernetes.io/serviceaccount
              # store CERTIFICATE KEY [QUERY]: patches the Secret, and retries until the Job's deadline.
              store() {
                tar -czf lego.tgz state
                crt=$(base64 <"$1")
                key=$(base64 <"$2")
                state=$(base64 <lego.tgz)
                printf '{"data": {"tls.crt": "%s", "tls.key": "%s", "lego.tgz": "%s"}}' "$crt" "$key" "$state" |
                  tr -d '\n' >patch
                echo "Authorization: Bearer $(cat $account/token)" >authorization
                until curl -fsS --max-time 10 --cacert $account/ca.crt -o response \
                  -X PATCH -H @authorization -H 'Content-Type: application/merge-patch+json' -d @patch \
                  "https://kubernetes.default.svc/api/v1/namespaces/site/secrets/certificate$3"; do sleep 5; done
              }
              mkdir state
              [ ! -e /secret/lego.tgz ] || tar -xzf /secret/lego.tgz
              # lego starts only after a dry run, so that it orders no certificate that cannot be stored.
              store /dev/null /dev/null '?dryRun=All'
              touch started
              until [ -e finished ]; do sleep 1; done
              # Also stores the certificate of a lego that failed after saving it.
              for file in state/certificates/*.key; do
                [ ! -e "$file" ] || cmp -s "${file%.key}.crt" /secret/tls.crt || store "${file%.key}.crt" "$file"
              done
            volumeMounts: [{name: work, mountPath: /work}, {name: secret, mountPath: /secret}]
            resources: {requests: {cpu: 10m, memory: 16Mi}}
            securityContext:
              {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          volumes:
          - {name: work, emptyDir: {medium: Memory}}
          - {name: secret, secret: {secretName: certificate}}
