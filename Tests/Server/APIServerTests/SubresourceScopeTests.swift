import JSONDocument
import KubernetesCore
import KubernetesSchema
import NIOHTTP1
import Testing

@testable import APIRegistry
@testable import APIServer

/// The fields that a write through a subresource can change, as kube-apiserver 1.34 responds.
@Suite struct SubresourceScopeTests {
  private static let metadata: JSONObject = [
    "labels": ["l": "v"], "annotations": ["a": "v"], "finalizers": ["example.com/f"],
    "ownerReferences": [["apiVersion": "v1", "kind": "Node", "name": "n", "uid": "u"]],
    "generateName": "gen", "generation": 77, "creationTimestamp": "2001-01-01T00:00:00Z",
  ]
  private static let usual: Set<String> = [
    "labels", "annotations", "finalizers", "ownerReferences", "generateName",
  ]

  /// The metadata that a subresource writes, and whether it ignores `deletionTimestamp`. All others
  /// write `usual` and reject a `deletionTimestamp`.
  private static let exceptions: [String: (writes: Set<String>, ignoresDeletion: Bool)] = [
    "pods/status": (usual.subtracting(["ownerReferences"]), true),
    "deployments/status": (usual.subtracting(["labels"]), false),
    "apiservices/status": (["generateName"], false),
    "resourceclaims/status": (["generateName"], true),
    "servicecidrs/status": (["generateName"], true),
    "validatingadmissionpolicies/status": (["generateName"], true),
    "volumeattachments/status": (["generateName"], true),
    "flowschemas/status": ([], true), "prioritylevelconfigurations/status": ([], true),
    "widgets/status": ([], true),
    // Stricter than kube-apiserver, which lets these two write `generateName`.
    "pods/ephemeralcontainers": ([], true), "pods/resize": ([], true),
  ]

  @Test func everySubresourceWritesOnlyItsOwnFields() async throws {
    try await TestServer.run { server in
      try await CustomResourceTests.define(
        server.admin,
        try SampleObjects.crd("widgets", group: "example.com", kind: "Widget"))
      let status = SubresourceInfo(
        name: "status", kind: "Widget", group: "example.com", version: "v1",
        verbs: ["update", "patch"])
      let widgets = ResourceInfo(
        group: "example.com", version: "v1", resource: "widgets", kind: "Widget", namespaced: true,
        verbs: [], subresources: [status])
      var checked: Set<String> = []
      for info in Catalogue.shared.resources + [widgets] {
        let writable = info.subresources.filter {
          $0.kind == info.kind && $0.verbs.contains("update")
        }
        guard !writable.isEmpty else { continue }
        let stored = try await server.admin.create(
          SampleObjects.collection(info), try SampleObjects.object(info))
        for subresource in writable {
          try await Self.check(subresource, of: stored, info, server.admin)
          checked.insert("\(info.resource)/\(subresource.name)")
        }
      }
      #expect(checked.isSuperset(of: Self.exceptions.keys))
    }
  }

  private static func check(
    _ subresource: SubresourceInfo, of stored: JSONValue, _ info: ResourceInfo, _ client: TestClient
  ) async throws {
    let name = "\(info.resource)/\(subresource.name)"
    let expected = exceptions[name] ?? (usual, false)
    let path = "\(SampleObjects.collection(info))/\(stored.name)"
    let target = "\(path)/\(subresource.name)?dryRun=All"
    var patch: JSONValue = [
      "apiVersion": .string(info.apiVersion), "kind": .string(info.kind),
      "metadata": .object(metadata),
    ]
    patch.set(.string(stored.name), at: "metadata", "name")
    var responses = [("PUT", try await replace(path, through: target, metadata, client))]
    if subresource.verbs.contains("patch") {
      responses.append(("apply", try await client.apply(target, patch)))
      // The pod's other subresources write parts of the spec.
      if ["status", "approval"].contains(subresource.name) { patch["spec"] = .null }
      responses.append(("patch", try await client.merge(target, patch)))
    }
    for (method, response) in responses {
      #expect(response.status == 200, "\(method) \(name): \(response.message)")
      let result = response.json
      let changed = metadata.keys.filter { result.at("metadata", $0) != stored.at("metadata", $0) }
      #expect(Set(changed) == expected.writes, "\(method) \(name)")
      #expect(result["spec"] == stored["spec"], "\(method) \(name)")
    }
    let deletion = try await replace(
      path, through: target, ["deletionTimestamp": "2030-01-01T00:00:00Z"], client)
    #expect(deletion.status == (expected.ignoresDeletion ? 200 : 422), "\(name)")
    #expect(!deletion.json.isBeingDeleted, "\(name)")
  }

  /// Sends the current object with other metadata; retries if the server updated it meanwhile.
  private static func replace(
    _ path: String, through target: String, _ metadata: JSONObject, _ client: TestClient
  ) async throws -> TestResponse {
    var attempts = 0
    while true {
      var object = try await client.get(path).json
      for (field, value) in metadata { object.set(value, at: "metadata", field) }
      let response = try await client.send(.PUT, target, object)
      attempts += 1
      if response.status != 409 || attempts == 5 { return response }
    }
  }

  @Test func statusUpdatesValidateAnnotations() async throws {
    try await TestServer.run { server in
      let pods = "/api/v1/namespaces/default/pods"
      let appArmor = "container.apparmor.security.beta.kubernetes.io/"
      let containers: JSONValue = [["name": "a", "image": "i"], ["name": "b", "image": "i"]]
      var pod: JSONValue = [
        "metadata": ["name": "p"], "spec": ["nodeName": "n", "containers": containers],
      ]
      pod.set("runtime/default", at: "metadata", "annotations", appArmor + "a")
      try await server.admin.create(pods, pod)
      try await server.admin.create("/api/v1/nodes", ["metadata": ["name": "n"]])
      let cases: [(path: String, key: String, value: JSONValue, error: String)] = [
        (pods + "/p", appArmor + "b", "unconfined", "may not add AppArmor"),
        (pods + "/p", appArmor + "a", "unconfined", "may not remove or update AppArmor"),
        (pods + "/p", appArmor + "a", .null, "may not remove or update AppArmor"),
        (pods + "/p", "kubernetes.io/config.mirror", "x", "may not add mirror pod"),
        (pods + "/p", "seccomp.security.alpha.kubernetes.io/pod", "x", "valid seccomp profile"),
        (pods + "/p", "controller.kubernetes.io/pod-deletion-cost", "x", "32bit integer"),
        ("/api/v1/nodes/n", "scheduler.alpha.kubernetes.io/preferAvoidPods", "x", "AvoidPods"),
      ]
      for (path, key, value, error) in cases {
        let annotations = JSONValue.object([key: value])
        let response = try await server.admin.merge(
          path + "/status", ["metadata": ["annotations": annotations]])
        #expect(response.status == 422 && response.message.contains(error), "\(response.message)")
      }
    }
  }
}
