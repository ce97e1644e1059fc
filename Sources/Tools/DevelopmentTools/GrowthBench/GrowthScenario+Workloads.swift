import JSONDocument

extension GrowthScenario {
  /// Pods and their controllers, all in one namespace.
  static let workloads: [GrowthScenario] = [
    GrowthScenario("pods", usualCount: 100, podsPerItem: 1, item: runningPod),
    GrowthScenario(
      "pods-among-deployments", usualCount: 50, podsPerItem: 1, item: runningPod,
      filler: deployment),
    GrowthScenario("deployments", usualCount: 50, podsPerItem: 1, item: deployment),
    GrowthScenario(
      "deployments-among-pods", usualCount: 100, podsPerItem: 1, item: deployment,
      filler: runningPod),
    GrowthScenario(
      "replicasets", usualCount: 50, podsPerItem: 1, item: { controller("ReplicaSet", $0) }),
    GrowthScenario(
      "replicationcontrollers", usualCount: 50, podsPerItem: 1,
      item: {
        let controllers = GrowthKind("v1", "ReplicationController", "replicationcontrollers")
        return [
          controllers.create($0, #""spec": {\#(template($0))}"#),
          controllers.expect($0, status: "readyReplicas", 1),
        ]
      }),
    GrowthScenario(
      "statefulsets", usualCount: 50, podsPerItem: 1, item: { controller("StatefulSet", $0) }),
    GrowthScenario(
      "daemonsets", usualCount: 8, nodes: 3,
      item: { controller("DaemonSet", $0, status: "numberReady", 3) }),
    GrowthScenario(
      "jobs", usualCount: 50, podsPerItem: 1,
      item: {
        let jobs = GrowthKind("batch/v1", "Job", "jobs")
        return [jobs.create($0, jobSpec($0)), jobs.expect($0, status: "succeeded", 1)]
      }),
    GrowthScenario(
      "cronjobs", usualCount: 100,
      item: {
        [
          GrowthKind("batch/v1", "CronJob", "cronjobs").create(
            $0, #""spec": {"schedule": "0 0 29 2 *", "jobTemplate": {\#(jobSpec($0))}}"#)
        ]
      }),
    // A target without replicas needs no metrics, which hollow nodes do not have.
    GrowthScenario(
      "hpas", usualCount: 30,
      item: { name in
        let autoscalers = GrowthKind(
          "autoscaling/v2", "HorizontalPodAutoscaler", "horizontalpodautoscalers")
        let target = #"{"apiVersion": "apps/v1", "kind": "Deployment", "name": "\#(name)"}"#
        return [
          GrowthKind("apps/v1", "Deployment", "deployments").create(
            name, #""spec": {"replicas": 0, \#(selector(name)), \#(template(name))}"#),
          autoscalers.create(name, #""spec": {"maxReplicas": 3, "scaleTargetRef": \#(target)}"#),
          autoscalers.expect(name, condition: "AbleToScale"),
        ]
      }),
    GrowthScenario(
      "pdbs", usualCount: 50, podsPerItem: 1,
      item: {
        let budgets = GrowthKind("policy/v1", "PodDisruptionBudget", "poddisruptionbudgets")
        return [
          budgets.create($0, #""spec": {"minAvailable": 1, \#(selector($0))}"#), pod($0),
          budgets.expect($0, status: "currentHealthy", 1),
        ]
      }),
    GrowthScenario(
      "podgroups", usualCount: 50, podsPerItem: 1,
      item: {
        [
          GrowthKind("scheduling.k8s.io/v1alpha2", "PodGroup", "podgroups").create(
            $0, #""spec": {"schedulingPolicy": {"gang": {"minCount": 1}}}"#),
          pod($0, spec: #""schedulingGroup": {"podGroupName": "\#($0)"}"#), running($0),
        ]
      }),
  ]

  private static let containers: String = #""containers": [{"name": "app", "image": "app:1"}]"#

  /// A pod with the label `app: NAME`.
  ///
  /// - Parameter spec: Further JSON members of its spec.
  static func pod(_ name: String, spec: String = #""restartPolicy": "Always""#) -> GrowthStep {
    GrowthKind.pods.create(
      name, #""spec": {\#(containers), \#(spec)}"#, metadata: #""labels": {"app": "\#(name)"}"#)
  }

  static func running(_ pod: String) -> GrowthStep {
    GrowthKind.pods.expect(pod, condition: "Ready")
  }

  @Sendable private static func runningPod(_ name: String) -> [GrowthStep] {
    [pod(name), running(name)]
  }

  private static func selector(_ name: String) -> String {
    #""selector": {"matchLabels": {"app": "\#(name)"}}"#
  }

  private static func template(_ name: String, restartPolicy: String = "Always") -> String {
    """
    "template": {"metadata": {"labels": {"app": "\(name)"}},
      "spec": {\(containers), "restartPolicy": "\(restartPolicy)"}}
    """
  }

  private static func jobSpec(_ name: String) -> String {
    #""spec": {\#(template(name, restartPolicy: "Never"))}"#
  }

  @Sendable private static func deployment(_ name: String) -> [GrowthStep] {
    controller("Deployment", name)
  }

  /// An object of `apps/v1`, until a field of its status counts all of its pods.
  private static func controller(
    _ kind: String, _ name: String, status: String = "readyReplicas", _ pods: JSONValue = 1
  ) -> [GrowthStep] {
    let objects = GrowthKind("apps/v1", kind, kind.lowercased() + "s")
    return [
      objects.create(name, #""spec": {\#(selector(name)), \#(template(name))}"#),
      objects.expect(name, status: status, pods),
    ]
  }
}
