import JSONDocument
import Testing

@testable import APIRegistry
@testable import APIServer

/// Who is said to manage what, beside server-side apply.
@Suite struct ManagerTests {
  @Test(arguments: [
    ("kubectl/v1.36.2 (linux/amd64)", "", "kubectl"), ("", "", "unknown"), ("a/1", "b", "b"),
    ("kubelet/worker-1", "", "kubelet"), ("kube-scheduler", "", "kube-scheduler"),
    ("a\u{200B}é/1", "", "aé"),
    (
      String(repeating: "é", count: 65), "", String(repeating: "é", count: 64)
    ),
  ])
  func names(agent: String, given: String, name: String) {
    let context = RequestContext(user: UserInfo(name: "u"), agent: agent, fieldManager: given)
    #expect(context.managerName == name)
  }

  private static func entries(_ object: JSONValue) -> [String] {
    (object.at("metadata", "managedFields")?.arrayValue ?? []).map { entry in
      let fields = (entry["fieldsV1"]?.objectValue ?? [:]).map(\.0).sorted()
      return "\(entry["manager"]?.stringValue ?? "")/\(entry["subresource"]?.stringValue ?? "") "
        + fields.joined(separator: ",")
    }.sorted()
  }

  @Test func writesThroughSubresourcesAreNoted() async throws {
    try await TestServer.run { server in
      let pods = "/api/v1/namespaces/default/pods"
      let made = try await server.admin.send(
        .POST, pods + "?fieldManager=maker", KindTests.pod("a"))
      #expect(Self.entries(made.json) == ["maker/ f:spec"])
      let debugged = try await server.admin.send(
        .PATCH, pods + "/a/ephemeralcontainers?fieldManager=debugger",
        ["spec": ["ephemeralContainers": [["name": "e", "image": "example.com/e:1"]]]],
        contentType: "application/strategic-merge-patch+json")
      #expect(debugged.status == 200, "\(debugged.text)")
      #expect(
        Self.entries(debugged.json) == ["debugger/ephemeralcontainers f:spec", "maker/ f:spec"])
      // Who sends more than such a subresource keeps owns it all the same.
      let more = try await server.admin.send(
        .PATCH, pods + "/a/resize?fieldManager=sizer",
        ["metadata": ["labels": ["a": "b"]], "status": ["message": "m"]],
        contentType: "application/merge-patch+json")
      #expect(more.json.labels["a"] == nil)
      #expect(Self.entries(more.json).contains("sizer/resize f:metadata,f:status"))
      let told = try await server.admin.send(
        .PATCH, pods + "/a/status?fieldManager=teller", ["status": ["message": "m"]],
        contentType: "application/merge-patch+json")
      #expect(Self.entries(told.json).contains("teller/status f:status"))
    }
  }

  /// Whoever applies a configuration without replicas leaves them to anybody who scales.
  @Test(arguments: [true, false]) func replicasHaveAnOwnerWhereTheyHadOne(isOwned: Bool)
    async throws
  {
    try await TestServer.run { server in
      let path = "/apis/apps/v1/namespaces/default/deployments/d"
      var deployment: JSONValue = [
        "apiVersion": "apps/v1", "kind": "Deployment", "metadata": ["name": "d"],
        "spec": [
          "selector": ["matchLabels": ["a": "b"]],
          "template": [
            "metadata": ["labels": ["a": "b"]],
            "spec": ["containers": [["name": "c", "image": "example.com/c:1"]]],
          ],
        ],
      ]
      if isOwned { deployment.set(2, at: "spec", "replicas") }
      let made = try await server.admin.send(
        .PATCH, path + "?fieldManager=maker", deployment,
        contentType: "application/apply-patch+yaml")
      #expect(made.status == 201, "\(made.text)")
      let scaled = try await server.admin.send(
        .PATCH, path + "/scale?fieldManager=scaler", ["spec": ["replicas": 3]],
        contentType: "application/merge-patch+json")
      #expect(scaled.status == 200, "\(scaled.text)")
      let entries = Self.entries(try await server.admin.get(path).json)
      #expect(entries == ["maker/ f:spec"] + (isOwned ? ["scaler/scale f:spec"] : []))
    }
  }

  /// The annotation for a DaemonSet's generation is a field to upstream: whoever leaves it out has changed
  /// it, and it stays.
  @Test func theGenerationOfADaemonSetsTemplateStays() async throws {
    try await TestServer.run { server in
      let path = "/apis/apps/v1/namespaces/default/daemonsets"
      var set: JSONValue = [
        "metadata": ["name": "d"],
        "spec": [
          "selector": ["matchLabels": ["a": "b"]],
          "template": [
            "metadata": ["labels": ["a": "b"]],
            "spec": ["containers": [["name": "c", "image": "example.com/c:1"]]],
          ],
        ],
      ]
      let made = try await server.admin.send(.POST, path + "?fieldManager=maker", set)
      #expect(made.status == 201, "\(made.text)")
      set["status"] = [
        "currentNumberScheduled": 1, "desiredNumberScheduled": 1, "numberMisscheduled": 0,
        "numberReady": 0,
      ]
      let told = try await server.admin.send(
        .PUT, path + "/d/status?fieldManager=teller", set)
      #expect(told.json.annotations["deprecated.daemonset.template.generation"] == "1")
      #expect(
        Self.entries(told.json) == [
          "maker/ f:metadata,f:spec", "teller/status f:metadata,f:status",
        ])
    }
  }

  /// An empty list forgets who manages what; one that is missing does not.
  @Test func managersAreForgottenOnRequest() async throws {
    try await TestServer.run { server in
      let path = ObjectTests.path + "/a"
      _ = try await server.admin.send(
        .POST, ObjectTests.path, ObjectTests.configMap("a", data: ["k": "v"]))
      for (managers, isForgotten) in [(JSONValue.null, false), ([], true)] {
        let patched = try await server.admin.send(
          .PATCH, path + "?dryRun=All", ["metadata": ["managedFields": managers]],
          contentType: "application/merge-patch+json")
        #expect(Self.entries(patched.json).isEmpty == isForgotten, "\(patched.text)")
      }
    }
  }

  @Test func managersOfCustomObjectsAreForgottenWhereOneIsNobody() async throws {
    try await TestServer.run { server in
      try await CustomResourceTests.define(server.admin)
      let path = CustomResourceTests.path
      #expect(
        try await server.admin.send(.POST, path, CustomResourceTests.widget("a")).status == 201)
      for (managers, isForgotten) in [([], false), ([[:]], true)] as [(JSONValue, Bool)] {
        let patched = try await server.admin.send(
          .PATCH, path + "/a?dryRun=All", ["metadata": ["managedFields": managers]],
          contentType: "application/merge-patch+json")
        #expect(patched.status == 200, "\(patched.text)")
        #expect(Self.entries(patched.json).isEmpty == isForgotten, "\(patched.text)")
      }
    }
  }

  /// Whoever writes such an object writes its status too.
  @Test func whoAppliesAServiceCIDROwnsItsStatus() async throws {
    try await TestServer.run { server in
      let applied = try await server.admin.send(
        .PATCH, "/apis/networking.k8s.io/v1/servicecidrs/a?fieldManager=m",
        [
          "apiVersion": "networking.k8s.io/v1", "kind": "ServiceCIDR", "metadata": ["name": "a"],
          "spec": ["cidrs": ["198.51.100.16/28"]], "status": [:],
        ], contentType: "application/apply-patch+yaml")
      #expect(applied.status == 201, "\(applied.text)")
      #expect(Self.entries(applied.json) == ["m/ f:spec,f:status"])
    }
  }

  /// What a client says of others is kept, so it has to be what they could have said themselves.
  @Test func namesOfManagersThatAreSentAreChecked() async throws {
    let cases: [(member: String, value: String, problem: String?)] = [
      ("manager", String(repeating: "m", count: 128), nil),
      (
        "manager", String(repeating: "é", count: 65), "Too long: may not be more than 128 bytes"
      ),
      (
        "manager", "é\tb",
        #"Invalid value: "é\tb": invalid character U+0009 (at position 2)"#
      ), ("subresource", String(repeating: "s", count: 256), nil),
      (
        "subresource", String(repeating: "s", count: 257),
        "Too long: may not be more than 256 bytes"
      ),
    ]
    try await TestServer.run { server in
      let made = try await server.admin.send(
        .POST, ObjectTests.path, ObjectTests.configMap("a", data: ["k": "v"]))
      for (member, value, problem) in cases {
        var entry: JSONValue = [
          "manager": "m", "operation": "Update", "apiVersion": "v1", "fieldsType": "FieldsV1",
          "fieldsV1": ["f:data": ["f:k": [:]]],
        ]
        entry[member] = .string(value)
        var object = made.json
        object.set([entry], at: "metadata", "managedFields")
        let answer = try await server.admin.send(
          .PUT, ObjectTests.path + "/a?dryRun=All", object)
        #expect(answer.status == (problem == nil ? 200 : 422), "\(answer.text)")
        guard let problem else { continue }
        let cause = answer.json.at("details", "causes")?[0]
        #expect(cause?["field"] == .string("metadata.managedFields[0].\(member)"))
        #expect(cause?["message"] == .string(problem))
      }
    }
  }
}
