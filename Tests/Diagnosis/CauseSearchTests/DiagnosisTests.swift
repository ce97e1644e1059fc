import CauseSearch
import JSONDocument
import Keyspace
import LogTools
import Testing

@testable import HistoryFixtures

@Suite struct DiagnosisTests {
  private static func object(_ uid: String, owner: String? = nil, _ members: String) throws
    -> JSONValue
  {
    var object = try JSONValue(parsing: "{\(members)}")
    object["metadata"] = ["name": .string(uid), "uid": .string(uid), "labels": ["app": "web"]]
    if let owner {
      object.set([["uid": .string(owner), "controller": true]], at: "metadata", "ownerReferences")
    }
    return object
  }

  private static func event(about uid: String, _ type: String, _ reason: String) -> JSONValue {
    [
      "involvedObject": ["uid": .string(uid)], "type": .string(type), "reason": .string(reason),
      "message": "m",
    ]
  }

  private func lines(_ history: TestHistory, _ key: String, at revision: Revision = .max)
    async throws -> [String]
  {
    let reference = try #require(ObjectReference(key: Key(key)))
    let text = try await history.source().diagnosis(of: reference, at: revision).text
    return text.split(separator: "\n").dropFirst().filter { !$0.contains("└─") }
      .map { String($0.dropFirst(2)) }
  }

  @Test func aWorkloadShowsItsPodsReasonsOnceAndWhoRemovedTheirConfiguration() async throws {
    try await TestHistory.run { history in
      let spec = """
        "spec":{"schedulerName":"other","containers":[{"name":"app","image":"app","envFrom":[{"configMapRef":{"name":"gone"}},
          {"configMapRef":{"name":"extra","optional":true}}],
          "env":[{"name":"P","valueFrom":{"secretKeyRef":{"name":"login","key":"password"}}}]}],
          "volumes":[{"name":"v","persistentVolumeClaim":{"claimName":"never"}}]}
        """
      let failing = """
        \(spec),"status":{"containerStatuses":[{"name":"app","state":{"waiting":
          {"reason":"CreateContainerConfigError","message":"bad\\u001b"}}}]}
        """
      try await history.write(
        "configmaps/a/gone", "secrets/a/login", value: ["data": ["password": "eA=="]])
      let before = try await history.write(
        "deployments.apps/a/web",
        value: try Self.object(
          "web", #""spec":{"selector":{"matchLabels":{"app":"web"}},"template":{\#(spec)}}"#))
      try await history.write(
        "replicasets.apps/a/rs",
        value: try Self.object("rs", owner: "web", #""spec":{"replicas":3}"#))
      for (name, owner) in [("p1", "rs"), ("p2", "rs"), ("p3", "rs"), ("foreign", "other")] {
        try await history.write(
          "pods/a/\(name)", value: try Self.object(name, owner: owner, failing))
      }
      let deletion = try await history.write("configmaps/a/gone", value: nil, user: "bob")
      try await history.write("secrets/a/login", value: ["data": ["other": "eA=="]], user: "carol")
      try await history.write("secrets/a/login", value: ["data": ["other": "eQ=="]], user: "dave")
      #expect(
        try await lines(history, "deployments.apps/a/web") == [
          #"pods/a/p3 and 2 more: CreateContainerConfigError (container app): bad\u001b"#,
          "configmaps/a/gone: Missing: deleted by bob",
          "secrets/a/login: MissingKey (password): removed by carol",
          "persistentvolumeclaims/a/never: Missing: deployments/a/web needs it",
        ])
      #expect(try await lines(history, "deployments.apps/a/web", at: deletion - 1).count == 2)
      #expect(try await lines(history, "deployments.apps/a/web", at: before).count == 1)
    }
  }

  @Test func warningEventsCountUntilTheyAreResolved() async throws {
    try await TestHistory.run { history in
      let key = "statefulsets.apps/a/db"
      try await history.write(key, value: try Self.object("db", #""spec":{"replicas":1}"#))
      try await history.write(
        "events/a/e0", value: Self.event(about: "earlier", "Warning", "Other"))
      try await history.write(
        "events/a/e1", value: Self.event(about: "db", "Warning", "FailedCreate"))
      #expect(try await lines(history, key) == ["statefulsets/a/db: FailedCreate (Event): m"])
      try await history.write(
        "events/a/e2", value: Self.event(about: "db", "Normal", "SuccessfulCreate"))
      #expect(try await lines(history, key).isEmpty)

      // Without a status to judge by, only warnings after the last write count.
      let service = try Self.object("lb", #""spec":{}"#)
      try await history.write("services/a/lb", value: service)
      try await history.write(
        "events/a/lb.1", value: Self.event(about: "lb", "Warning", "NoAddress"))
      #expect(try await lines(history, "services/a/lb") == ["services/a/lb: NoAddress (Event): m"])
      try await history.write("services/a/lb", value: service)
      #expect(try await lines(history, "services/a/lb").isEmpty)
    }
  }
}
