import JSONDocument
import KubernetesCore

@testable import Kubelet

/// Short ways to write pods and what a runtime holds of them.
enum Sample {
  static let configuration: KubeletConfiguration = KubeletConfiguration(
    nodeName: "n", address: "192.0.2.1", kubeconfig: "", rootDirectory: "/", runtimeEndpoint: "",
    podRange: "", clusterPodRange: "", servingCertificate: "", servingKey: "", clientAuthority: "",
    resolverPath: "")

  static func at(_ seconds: Int64) -> Timestamp { Timestamp(milliseconds: seconds * 1000) }

  static func pod(_ spec: JSONValue, status: JSONValue = [:], deletedAt: String? = nil)
    -> PodSpecification
  {
    var pod: JSONValue = [
      "metadata": ["name": "web", "namespace": "default", "uid": "u", "generation": 1],
      "spec": spec, "status": status,
    ]
    if let deletedAt { pod.set(.string(deletedAt), at: "metadata", "deletionTimestamp") }
    return PodSpecification(pod)
  }

  static func observed(
    _ containers: ObservedPod.Container..., sandboxes: [ObservedPod.Sandbox] = [sandbox("s")]
  ) -> ObservedPod {
    ObservedPod(sandboxes: sandboxes, containers: containers)
  }

  static func sandbox(_ id: String, ready: Bool = true, attempt: Int = 0) -> ObservedPod.Sandbox {
    .init(id: id, isReady: ready, attempt: attempt, createdAt: at(0), addresses: ["10.0.0.2"])
  }

  static func running(
    _ name: String, attempt: Int = 0, created: Int64 = 1, image: String = "",
    resources: ContainerResources? = nil
  ) -> ObservedPod.Container {
    .init(
      id: "\(name)-\(attempt)", name: name, sandboxID: "s", attempt: attempt, state: .running,
      wantedImage: image, createdAt: at(created), startedAt: at(created), resources: resources)
  }

  static func exited(
    _ name: String, _ exitCode: Int, attempt: Int = 0, created: Int64 = 1, finished: Int64 = 2,
    sandbox: String = "s", isReplaced: Bool = false
  ) -> ObservedPod.Container {
    .init(
      id: "\(name)-\(attempt)", name: name, sandboxID: sandbox, attempt: attempt, state: .exited,
      exitCode: exitCode, createdAt: at(created), startedAt: at(created),
      finishedAt: at(finished), isReplaced: isReplaced)
  }
}
