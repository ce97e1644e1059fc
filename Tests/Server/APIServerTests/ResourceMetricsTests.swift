import JSONDocument
import Testing

@testable import APIRegistry
@testable import APIServer

/// What nodes and pods use, as their kubelets measure it.
@Suite struct ResourceMetricsTests {
  private static let root = "/apis/metrics.k8s.io/v1beta1"

  private static func summary(podUID: String) -> JSONValue {
    let cpu: JSONValue = [
      "time": "2026-01-01T12:00:00Z", "usageNanoCores": 250_000_000, "windowSeconds": 15,
    ]
    let memory: JSONValue = ["workingSetBytes": 2_097_152]
    return [
      "node": ["nodeName": "n1", "cpu": cpu, "memory": memory],
      "pods": [
        [
          "podRef": ["name": "web", "namespace": "default", "uid": .string(podUID)],
          "cpu": cpu, "memory": memory,
          "containers": [["name": "c", "cpu": cpu, "memory": memory]],
        ]
      ],
    ]
  }

  @Test func servedUnlessAnotherServerRegisters() async throws {
    try await TestServer.run(adjust: { $0.servesResourceMetrics = true }) { server in
      let admin = server.admin
      let pod = try await admin.send(
        .POST, "/api/v1/namespaces/default/pods",
        [
          "apiVersion": "v1", "kind": "Pod",
          "metadata": ["name": "web", "labels": ["app": "web"]],
          "spec": ["nodeName": "n1", "containers": [["name": "c", "image": "i"]]],
        ])
      #expect(pod.status == 201, "\(pod.message)")
      let summary = Self.summary(podUID: pod.json.uid).serialized()
      try await TestBackend.run(
        keys: (server.keys.api.certificate, server.keys.api.key),
        { head, _ in
          head.hasPrefix("GET /stats/summary?only_cpu_and_memory=true ")
            ? TestBackend.response(String(decoding: summary, as: UTF8.self))
            : TestBackend.response("no", status: "404 Not Found")
        }
      ) { kubelet in
        try await ProxyTests.makeNode(kubelet, server)
        let begun = ContinuousClock.now
        try await read(admin)
        // Those in the same process get the same.
        let list = try await server.api.inProcess(as: UserInfo(name: "a", groups: ["system:masters"]))
          .read(path: Self.root + "/namespaces/default/pods?labelSelector=app%3Dweb")
        #expect(list["items"]?.arrayValue?.count == 1)
        // All who ask within some seconds make one request.
        let spans = (ContinuousClock.now - begun) / NodeSummaries.lifetime
        #expect(kubelet.requests.count <= 1 + Int(spans))

        // Another server takes over while its APIService exists, and no object is in its way.
        let services = "/apis/apiregistration.k8s.io/v1/apiservices"
        let made = try await admin.send(
          .POST, services,
          [
            "apiVersion": "apiregistration.k8s.io/v1", "kind": "APIService",
            "metadata": ["name": "v1beta1.metrics.k8s.io"],
            "spec": [
              "group": "metrics.k8s.io", "version": "v1beta1", "groupPriorityMinimum": 100,
              "versionPriority": 100, "service": ["namespace": "default", "name": "absent"],
            ],
          ])
        try #require(made.status == 201, "\(made.message)")
        while try await admin.get(Self.root).status != 503 { await Task.yield() }
        _ = try await admin.send(.DELETE, services + "/v1beta1.metrics.k8s.io")
        while try await admin.get(Self.root).status != 200 { await Task.yield() }
      }
    }
  }

  private func read(_ admin: TestClient) async throws {
    let nodes = try await admin.get(Self.root + "/nodes")
    let node = try #require(nodes.json["items"]?.arrayValue?.first, "\(nodes.text)")
    #expect(node["usage"] == ["cpu": "250000000n", "memory": "2048Ki"])
    #expect(node["window"] == "15s")
    let pod = try await admin.get(Self.root + "/namespaces/default/pods/web").json
    #expect(pod["kind"] == "PodMetrics")
    #expect(pod["containers"]?[0]?["usage"]?["cpu"] == "250000000n")
    #expect(pod.at("metadata", "labels", "app") == "web")
    let others = try await admin.get(Self.root + "/pods?labelSelector=app%3Dother").json
    #expect(others["items"]?.arrayValue?.isEmpty == true)
    #expect(try await admin.get(Self.root + "/namespaces/default/pods/gone").status == 404)
    #expect(try await admin.send(.DELETE, Self.root + "/nodes/n1").status == 405)
    let groups = try await admin.get("/apis").json["groups"]?.arrayValue ?? []
    #expect(groups.contains { $0["name"] == "metrics.k8s.io" })
    #expect(try await admin.get(Self.root).json["resources"]?.arrayValue?.count == 2)
  }
}
