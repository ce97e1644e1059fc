import JSONDocument
import Keyspace
import KubernetesCore
import Testing

@testable import CauseSearch

struct BindingCauseTests {
  private static let spec: JSONValue = [
    "containers": [["name": "app", "image": "app", "resources": ["requests": ["cpu": "1"]]]]
  ]

  @Test func thePodThatTakesTheRoomIsBlamedAndNotWhatMadeIt() async throws {
    try await Story.run { story in
      let creation = try await crowd(story)
      let answer = try await story.why().answer
      #expect(answer.failure?.contains("Insufficient cpu") == true)
      #expect(answer.change?.event.revision == creation, "\(answer.text)")
    }
  }

  @Test func aPodThatHasLeftTheRoomToAnotherIsNotBlamed() async throws {
    try await Story.run { story in
      let creation = try await crowd(story)
      var heir = CoreV1.Pod(["kind": "Pod", "spec": Self.spec])
      heir.spec.nodeName = "node"
      try await story.write("pods/a/heir", heir.json, by: "system:kube-controller-manager")
      try await story.write("pods/a/rival", nil)
      let answer = try await story.why().answer
      #expect(answer.failure?.contains("Insufficient cpu") == true)
      #expect(answer.change?.event.revision != creation, "\(answer.text)")
    }
  }

  @Test func whatMadeTheRoomIsNotBlamedOnceThePodsCreationIsCompacted() async throws {
    try await Story.run { story in
      let creation = try await crowd(story)
      try await story.compact(to: creation + 1)
      let answer = try await story.why().answer
      #expect(answer.failure?.contains("Insufficient cpu") == true)
      #expect(answer.change?.event.key != Key("namespaces//b"), "\(answer.text)")
      #expect(answer.limits.contains("The history begins at revision \(creation + 1)."))
    }
  }

  /// Binds a pod on the only node after an unrelated deletion there, and returns its creation.
  private func crowd(_ story: Story) async throws -> Revision {
    let status: JSONValue = [
      "allocatable": ["cpu": "1", "pods": "9"],
      "conditions": [["type": "Ready", "status": "True"]],
    ]
    try await story.write("nodes//node", ["status": status], by: "system:node:node")
    try await story.write("namespaces//b", [:])
    try await story.write("pods/b/other", ["spec": ["nodeName": "node"]])
    try await story.write(
      "deployments.apps/a/web", ["kind": "Deployment", "spec": ["template": ["spec": Self.spec]]])
    var rival = CoreV1.Pod(["kind": "Pod", "spec": Self.spec])
    let creation = try await story.write("pods/a/rival", rival.json)
    try await story.write("configmaps/b/meanwhile", [:])
    let unrelated = try await story.write("namespaces//b", nil)
    let room = try await story.write(
      "pods/b/other", nil, by: "system:kube-controller-manager", cause: unrelated)
    rival.spec.nodeName = "node"
    try await story.write(
      "pods/a/rival", rival.json, by: "system:kube-scheduler", cause: room, subresource: "binding")
    return creation
  }
}
