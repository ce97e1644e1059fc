import JSONDocument
import KubernetesCore
import Testing

@testable import APIRegistry
@testable import APIServer

@Suite struct DeletionOptionTests {
  /// Of a ConfigMap, by dry run where the status is 200.
  static let requests: [(query: String, body: String, status: Int)] = [
    ("dryRun=All&uid=1", "", 409), ("dryRun=All&resourceVersion=1", "", 409),
    ("dryRun=All&gracePeriodSeconds=x", "", 400), ("dryRun=All&orphanDependents=x", "", 200),
    ("dryRun=All&propagationPolicy=Sideways", "", 422),
    // What the body says counts, and only that.
    ("propagationPolicy=Sideways", #"{"dryRun":["All"]}"#, 200),
    ("", #"{"dryRun":["All"],"preconditions":{"uid":"1"}}"#, 409),
    ("dryRun=All", "{", 400), ("dryRun=All", "[]", 400),
    ("dryRun=All", #"{"kind":"Pod","apiVersion":"v1"}"#, 400),
    ("dryRun=All", #"{"gracePeriodSeconds":"5"}"#, 400),
    ("dryRun=All", #"{"preconditions":{"uid":1}}"#, 400),
    ("", #"{"propagationPolicy":"Orphan","orphanDependents":true}"#, 422),
  ]

  @Test func optionsOfDeletions() async throws {
    try await TestServer.run { server in
      _ = try await server.admin.send(.POST, ObjectTests.path, ObjectTests.configMap("a"))
      for (query, body, status) in Self.requests {
        let answer = try await server.admin.send(
          .DELETE, "\(ObjectTests.path)/a?\(query)", bytes: Array(body.utf8),
          contentType: body.isEmpty ? nil : "application/json")
        #expect(answer.status == status, "\(query) \(body): \(answer.text)")
      }
      #expect(try await server.admin.get(ObjectTests.path + "/a").status == 200)
    }
  }

  @Test func thePrioritiesOfTheSystemStay() async throws {
    try await TestServer.run { server in
      let path = "/apis/scheduling.k8s.io/v1/priorityclasses"
      let own = try await server.admin.send(.POST, path, ["metadata": ["name": "own"], "value": 1])
      #expect(own.status == 201)
      for (name, status) in [("system-node-critical", 403), ("own", 200)] {
        #expect(try await server.admin.send(.DELETE, "\(path)/\(name)").status == status)
      }
    }
  }

  @Test func namespacesGoAsWasSaidFirst() async throws {
    try await TestServer.run { server in
      let path = "/api/v1/namespaces"
      _ = try await server.admin.send(.POST, path, ["metadata": ["name": "n"]])
      let first = try await server.admin.send(.DELETE, path + "/n")
      #expect(first.json.at("status", "phase") == "Terminating")
      let second = try await server.admin.send(.DELETE, path + "/n?propagationPolicy=Orphan")
      #expect(second.status == 200)
      #expect(second.json == first.json)
    }
  }

  private static func deletionTime(_ pod: JSONValue) -> Timestamp? {
    pod.at("metadata", "deletionTimestamp")?.stringValue.flatMap { Timestamp(parsing: $0) }
  }

  /// A pod that ends is deleted by whoever ends it, and by others only sooner, not otherwise.
  @Test func deletionsOfPodsAreNotSaidAnew() async throws {
    try await TestServer.run { server in
      let path = "/api/v1/namespaces/default/pods"
      #expect(try await server.admin.send(.POST, path, KindTests.pod("p", node: "n")).status == 201)
      let first = try await server.admin.send(
        .DELETE, path + "/p?propagationPolicy=Foreground"
      ).json
      let begun = try #require(Self.deletionTime(first)).adding(seconds: -30)
      let ended = try await server.admin.send(
        .PATCH, path + "/p/status", ["status": ["phase": "Succeeded"]],
        contentType: "application/merge-patch+json")
      #expect(ended.status == 200, "\(ended.text)")
      for (query, seconds, finalizer) in [
        ("", 30, "foregroundDeletion"), ("propagationPolicy=Background", 30, "foregroundDeletion"),
        ("propagationPolicy=Orphan&gracePeriodSeconds=40", 30, "foregroundDeletion"),
        ("propagationPolicy=Orphan&gracePeriodSeconds=10", 10, "orphan"),
      ] as [(String, JSONValue, JSONValue)] {
        let pod = try await server.admin.send(.DELETE, path + "/p?" + query).json
        #expect(pod.at("metadata", "deletionGracePeriodSeconds") == seconds, "\(query)")
        #expect(pod.at("metadata", "finalizers") == [finalizer], "\(query)")
        // Whatever is said later counts from the first deletion.
        let grace = try #require(seconds.intValue)
        #expect(Self.deletionTime(pod) == begun.adding(seconds: grace), "\(query)")
      }
      let gone = try await server.admin.send(
        .DELETE, path + "/p?propagationPolicy=Background&gracePeriodSeconds=0")
      #expect(gone.status == 200)
      #expect(try await server.admin.get(path + "/p").status == 404)
    }
  }

  /// What is deleted is shown with the version at which it went.
  @Test func deletionsAreVersions() async throws {
    try await TestServer.run { server in
      let path = "/api/v1/namespaces/default/serviceaccounts"
      let made = try await server.admin.send(.POST, path, ["metadata": ["name": "s"]]).json
      let tried = try await server.admin.send(.DELETE, path + "/s?dryRun=All").json
      #expect(tried.resourceVersion == made.resourceVersion)
      let gone = try await server.admin.send(.DELETE, path + "/s").json
      let versions = try [made, gone].map { try #require(Int($0.resourceVersion)) }
      #expect(versions[0] < versions[1])
    }
  }

  /// Nothing depends on an event, so that nothing need be waited for.
  @Test func eventsGoAtOnce() async throws {
    try await TestServer.run { server in
      let path = "/api/v1/namespaces/default/events"
      let event: JSONValue = [
        "metadata": ["name": "e"], "involvedObject": ["namespace": "default"],
      ]
      #expect(try await server.admin.send(.POST, path, event).status == 201)
      let gone = try await server.admin.send(.DELETE, path + "/e?propagationPolicy=Foreground")
      #expect(gone.json["kind"] == "Status")
      #expect(try await server.admin.get(path + "/e").status == 404)
    }
  }
  /// Kinds that are deleted in a way of their own say so in words of their own.
  @Test(arguments: [
    ("/api/v1/namespaces/n", "Precondition failed: UID in precondition: 1, ", "namespaces"),
    (ObjectTests.path + "/a", "the UID in the precondition (1) does not match", "ConfigMap"),
  ])
  func conditionsThatFail(path: String, message: String, kind: String) async throws {
    try await TestServer.run { server in
      _ = try await server.admin.send(.POST, ObjectTests.path, ObjectTests.configMap("a"))
      _ = try await server.admin.send(.POST, "/api/v1/namespaces", ["metadata": ["name": "n"]])
      let refused = try await server.admin.send(
        .DELETE, path, ["preconditions": ["uid": "1"]])
      #expect(refused.status == 409)
      #expect(refused.message.contains(message), "\(refused.text)")
      #expect(refused.json.at("details", "kind")?.stringValue == kind)
    }
  }

  /// What is orphaned by default is not where somebody wanted it to wait.
  @Test func theFirstWordOnDependentsCounts() async throws {
    try await TestServer.run { server in
      let path = "/api/v1/namespaces/default/replicationcontrollers"
      let template: JSONValue = [
        "metadata": ["labels": ["a": "b"]],
        "spec": ["containers": [["name": "c", "image": "example.com/app:1"]]],
      ]
      let made = try await server.admin.send(
        .POST, path, ["metadata": ["name": "a"], "spec": ["template": template]])
      #expect(made.status == 201, "\(made.text)")
      for query in ["?propagationPolicy=Foreground", ""] {
        let answer = try await server.admin.send(.DELETE, path + "/a" + query)
        #expect(answer.json.at("metadata", "finalizers") == ["foregroundDeletion"], "\(query)")
      }
    }
  }

  @Test func anObjectThatIsGoingIsShownInTheVersionAskedFor() async throws {
    try await TestServer.run { server in
      let path = "/apis/autoscaling/v1/namespaces/default/horizontalpodautoscalers"
      let autoscaler: JSONValue = [
        "metadata": ["name": "a", "finalizers": ["example.com/keep"]],
        "spec": [
          "scaleTargetRef": ["apiVersion": "apps/v1", "kind": "Deployment", "name": "d"],
          "maxReplicas": 3,
          "targetCPUUtilizationPercentage": 50,
        ],
      ]
      let made = try await server.admin.send(.POST, path, autoscaler)
      #expect(made.status == 201, "\(made.message)")
      for _ in 0..<2 {
        let answer = try await server.admin.send(.DELETE, path + "/a")
        #expect(answer.json["apiVersion"] == "autoscaling/v1")
        #expect(answer.json.at("spec", "targetCPUUtilizationPercentage") == 50)
      }
    }
  }
}
