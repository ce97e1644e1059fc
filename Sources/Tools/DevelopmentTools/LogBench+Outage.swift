import EventStore
import Foundation
import JSONDocument
import Keyspace
import KubernetesCore

/// Times `why` for a crash, with and without unrelated writes between its cause and its trigger.
extension LogBench {
  func measureOutage(into report: inout BenchReport) async throws {
    let counts = [0, shortEvents]
    var servers: [BenchedServer] = []
    defer { for server in servers { server.stop() } }
    var guilty: Revision = 0
    for count in counts {
      let data = "\(directory)/outage-\(count)"
      try FileManager.default.createDirectory(atPath: data, withIntermediateDirectories: true)
      guilty = try await Self.withReplica(data + "/store") {
        try await Self.writeOutage(unrelated: count, to: $0)
      }
      servers.append(try await BenchedServer.start(binary: binary, data: data))
    }
    var times = counts.map { _ in [Double]() }
    for _ in 0..<runs {
      for (index, count) in counts.enumerated() {
        let source = ["--kubeconfig", "\(directory)/outage-\(count)/kubeconfig"]
        times[index].append(
          try time(
            ["why", "deployments/shop/web"] + source, printing: "revert --change \(guilty) "))
      }
    }
    let medians = times.map { $0.sorted()[runs / 2] }
    for (count, median) in zip(counts, medians) {
      report.add(Self.part, "why of a crash, \(count) unrelated writes", median, "ms")
    }
    report.add(Self.part, "why of a crash, ratio", medians[1] / medians[0], "x")
  }

  /// Returns the revision of the guilty change, which does not depend on `unrelated`.
  private static func writeOutage(unrelated: Int, to replica: Replica) async throws -> Revision {
    @discardableResult
    func put(_ resource: String, _ name: String, _ object: JSONValue, by user: String = "bench")
      async throws -> Revision
    {
      var object = object
      (object.meta.namespace, object.meta.name) = ("shop", name)
      let key = Key("\(resource)/shop/\(name)")
      return try await commit(
        .put(key: key, value: object.serialized(), revisionOffset: nil), 0, by: user, to: replica)
    }
    let spec: JSONValue = [
      "nodeName": "node",
      "containers": [
        ["name": "app", "image": "app", "envFrom": [["configMapRef": ["name": "settings"]]]]
      ],
    ]
    func pod(isReady: Bool) -> JSONValue {
      let owner: JSONValue = [
        "apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "web-1", "controller": true,
      ]
      let state: JSONValue = isReady ? ["running": [:]] : ["terminated": ["exitCode": 1]]
      return [
        "kind": "Pod", "metadata": ["ownerReferences": [owner]], "spec": spec,
        "status": [
          "phase": "Running",
          "conditions": [["type": "Ready", "status": isReady ? "True" : "False"]],
          "containerStatuses": [["name": "app", "state": state]],
        ],
      ]
    }
    try await writeOthers(otherPods, to: replica)
    try await put("serviceaccounts", "default", ["kind": "ServiceAccount"])
    try await put("configmaps", "settings", ["kind": "ConfigMap", "data": ["pool": "5"]])
    try await put(
      "deployments.apps", "web", ["kind": "Deployment", "spec": ["template": ["spec": spec]]])
    try await put("pods", "web-1-old", pod(isReady: true), by: "system:node:node")
    let guilty = try await put(
      "configmaps", "settings", ["kind": "ConfigMap", "data": ["pool": "auto"]], by: "editor")
    try await writeOthers(unrelated, to: replica)
    try await put("pods", "web-1-new", pod(isReady: false), by: "system:node:node")
    return guilty
  }
}
