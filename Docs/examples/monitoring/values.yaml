# Values for the kube-prometheus-stack chart; see Docs/operate/monitoring.md.
#
# The scheduler and the controllers run in the server, and the service proxy and DNS run in the
# kubelet. Each job scrapes /metrics of that process and selects its series with ?component=.

kubeApiServer:
  serviceMonitor:
    relabelings:
      - {targetLabel: __param_component, replacement: apiserver}
kubelet:
  serviceMonitor:
    relabelings:
      - {targetLabel: metrics_path, sourceLabels: [__metrics_path__]}  # The chart's default.
      - {targetLabel: __param_component, replacement: kubelet}

# These keep their alerts and dashboards. The chart's Services and ServiceMonitors for them select
# pods that do not exist, so additionalServiceMonitors replaces them.
kubeControllerManager:
  service: {enabled: false}
  serviceMonitor: {enabled: false}
kubeScheduler:
  service: {enabled: false}
  serviceMonitor: {enabled: false}
kubeProxy:
  service: {enabled: false}
  serviceMonitor: {enabled: false}
coreDns:
  service: {enabled: false}
  serviceMonitor: {enabled: false}

# rules.yaml and dashboard.json cover the store.
kubeEtcd:
  enabled: false

prometheus:
  additionalServiceMonitors:
    - name: taffrail-servers
      namespaceSelector: {matchNames: [default]}
      selector:
        matchLabels: {component: apiserver, provider: kubernetes}
      endpoints:
        - &server
          port: https
          scheme: https
          bearerTokenFile: /var/run/secrets/kubernetes.io/serviceaccount/token
          tlsConfig:
            caFile: /var/run/secrets/kubernetes.io/serviceaccount/ca.crt
            serverName: kubernetes
          params: {component: [kube-controller-manager]}
          relabelings:
            - {targetLabel: job, replacement: kube-controller-manager}
        - <<: *server
          params: {component: [kube-scheduler]}
          relabelings:
            - {targetLabel: job, replacement: kube-scheduler}
    - name: taffrail-nodes
      # The Prometheus operator maintains this Service.
      namespaceSelector: {matchNames: [kube-system]}
      selector:
        matchLabels: {app.kubernetes.io/name: kubelet, k8s-app: kubelet}
      endpoints:
        - &node
          port: https-metrics
          scheme: https
          bearerTokenFile: /var/run/secrets/kubernetes.io/serviceaccount/token
          tlsConfig:
            caFile: /var/run/secrets/kubernetes.io/serviceaccount/ca.crt
          params: {component: [kube-proxy]}
          relabelings:
            - {targetLabel: job, replacement: kube-proxy}
        - <<: *node
          params: {component: [coredns]}
          relabelings:
            - {targetLabel: job, replacement: coredns}

extraManifests:
  # From "--values rules.yaml", whose top-level key is "groups".
  taffrail-rules: |
    apiVersion: monitoring.coreos.com/v1
    kind: PrometheusRule
    metadata:
      name: taffrail
      namespace: {{ include "kube-prometheus-stack.namespace" . }}
      labels:
        release: {{ .Release.Name | quote }}
    spec:
      groups: {{ required "add --values rules.yaml" .Values.groups | toJson }}
  taffrail-dashboard: |
    apiVersion: v1
    kind: ConfigMap
    metadata:
      name: taffrail-dashboard
      namespace: {{ include "kube-prometheus-stack.namespace" . }}
      labels:
        grafana_dashboard: "1"
    data:
      taffrail.json: {{ required "add --set-file taffrailDashboard=dashboard.json" .Values.taffrailDashboard | toJson }}
