import Foundation
import TestSupport
import Testing

@testable import ClusterHarness

/// What pods use is measured, and an autoscaler goes by it.
enum Scaling {
  static let manifest = """
    apiVersion: v1
    kind: Namespace
    metadata: {name: scaling}
    ---
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: busy, namespace: scaling}
    spec:
      selector: {matchLabels: {app: busy}}
      template:
        metadata: {labels: {app: busy}}
        spec:
          terminationGracePeriodSeconds: 0
          containers:
          - name: busy
            image: taffrail/busybox:1
            command: [sh, -c, "while :; do :; done"]
            resources: {requests: {cpu: 20m}, limits: {cpu: 100m}}
    """

  static func run(_ cluster: TestCluster) throws {
    cluster.kubectl("apply", "-f", "-", input: manifest).expect("deployment.apps/busy created")
    cluster.kubectl(
      "rollout", "status", "deployment/busy", "-n", "scaling", Wait.flag
    ).expect("successfully rolled out")
    cluster.kubectl("top", "nodes").expect("worker-1", "worker-2", "%")
    cluster.kubectlUntil("top", "pods", "-n", "scaling", "--containers") {
      $0.output.contains("busy")
    }.expect("CPU(cores)", "busy", "Mi")
    cluster.kubectl(
      "autoscale", "deployment", "busy", "-n", "scaling", "--min=1", "--max=3", "--cpu-percent=50"
    ).expect("busy autoscaled")
    cluster.kubectlUntil(
      "get", "deployment", "busy", "-n", "scaling", "-o", "jsonpath={.spec.replicas}"
    ) { $0.output == "3" }.expect("3")
    cluster.kubectlUntil("describe", "hpa", "busy", "-n", "scaling") {
      $0.output.contains("SuccessfulRescale")
    }.expect("SuccessfulRescale", "ValidMetricFound", "New size: 3")
    cluster.kubectl("delete", "namespace", "scaling").expect("deleted")
  }
}
