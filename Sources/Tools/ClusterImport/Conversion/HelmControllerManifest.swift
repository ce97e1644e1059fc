import JSONDocument
import KubernetesCore

/// The objects that run k3s-io/helm-controller by itself.
struct HelmControllerManifest {
  private var version: String = "v0.17.3"
  private var jobImage: String = "ghcr.io/k3s-io/klipper-helm:v0.9.10-build20251111"
  /// The controller ignores charts that another name has claimed.
  private let name: String

  /// - Parameter jobs: The Jobs with which the source has installed charts.
  init(charts: [HelmChart], jobs: [BatchV1.Job]) {
    let own = charts.filter { $0.json.meta.namespace == systemNamespace }
    name = (own + charts).compactMap(\.controller).first ?? "helm-controller"
    // Later controllers pass this variable, and need a job image that understands it.
    let containers = jobs.flatMap(\.spec.template.spec.containers)
    if let newer = containers.first(where: { $0.env.contains { $0.name == "CONFIG_HASH" } }) {
      (version, jobImage) = ("v0.17.7", newer.image)
    }
  }

  var text: String {
    """
    # Runs the controller of HelmChart and HelmChartConfig. It binds each chart's Job to
    # cluster-admin, as in k3s, and so needs that role itself.
    apiVersion: v1
    kind: ServiceAccount
    metadata: {name: k3s-helm-controller, namespace: kube-system}
    ---
    apiVersion: rbac.authorization.k8s.io/v1
    kind: ClusterRoleBinding
    metadata: {name: k3s-helm-controller}
    roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: cluster-admin}
    subjects: [{kind: ServiceAccount, name: k3s-helm-controller, namespace: kube-system}]
    ---
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: k3s-helm-controller, namespace: kube-system}
    spec:
      selector:
        matchLabels: {app: k3s-helm-controller}
      template:
        metadata:
          labels: {app: k3s-helm-controller}
        spec:
          serviceAccountName: k3s-helm-controller
          tolerations:
          - {key: CriticalAddonsOnly, operator: Exists}
          - {key: node-role.kubernetes.io/control-plane, operator: Exists}
          containers:
          - name: controller
            image: rancher/helm-controller:\(version)
            command: [helm-controller, --controller-name, \(JSONValue.string(name).text)]
            env:
            - {name: DEFAULT_JOB_IMAGE, value: \(JSONValue.string(jobImage).text)}
            - name: NODE_NAME
              valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
            securityContext:
              runAsUser: 65532
              allowPrivilegeEscalation: false
              capabilities: {drop: [ALL]}

    """
  }
}
