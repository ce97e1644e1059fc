import JSONDocument
import Keyspace
import Testing

@testable import CauseSearch
@testable import HistoryFixtures

struct UndoAdviceTests {
  private static let controller: String = "system:kube-controller-manager"

  private func advice(_ revision: Revision, isSuspect: Bool = false, _ history: TestHistory)
    async throws -> UndoAdvice
  {
    let write = try #require(try await history.source().changes(at: revision).first)
    return try await UndoAdvice(undoing: write, isSuspect: isSuspect, in: history.source())
  }

  @Test(
    arguments: [
      ("deployments.apps", "deployments.apps", ["status": ["readyReplicas": 1]]),
      ("daemonsets.apps", "daemonsets.apps", ["status": ["numberReady": 1]]),
      ("persistentvolumeclaims", "persistentvolumeclaims", ["status": ["phase": "Bound"]]),
      ("dbs.a.io", "dbs.a.io", ["status": ["conditions": [["type": "Ready", "status": "True"]]]]),
      (
        "ingresses.networking.k8s.io", "ingresses.networking.k8s.io",
        ["status": ["loadBalancer": ["ingress": [["ip": "10.0.0.1"]]]]]
      ),
      ("services", "endpoints", ["subsets": [["addresses": [["ip": "10.0.0.1"]]]]]),
    ] as [(String, String, JSONValue)])
  func aCreationIsUndoneOnlyIfItNeverWorked(resource: String, reporter: String, healthy: JSONValue)
    async throws
  {
    try await TestHistory.run { history in
      let creation = try await history.write("\(resource)/a/web")
      try await history.write("\(reporter)/a/web", user: Self.controller)
      #expect(
        try await advice(creation, history) == .command("taffrail revert --change \(creation)"))
      try await history.write("\(reporter)/a/web", value: healthy, user: Self.controller)
      try await history.write("\(reporter)/a/web", user: Self.controller)
      #expect("\(try await advice(creation, history))".contains("which has been healthy"))
    }
  }

  @Test(
    arguments: [
      (["state": "up"], false), (["conditions": [["type": "Ready", "status": "False"]]], true),
    ] as [(JSONValue, Bool)])
  func aStatusOfAnUnknownFormIsNoFailure(status: JSONValue, isOffered: Bool) async throws {
    try await TestHistory.run { history in
      let creation = try await history.write("dbs.a.io/a/db")
      try await history.write("dbs.a.io/a/db", value: ["status": status], user: Self.controller)
      #expect((try await advice(creation, history).command != nil) == isOffered)
    }
  }

  @Test func aServicesPastOutlastsItsEndpoints() async throws {
    try await TestHistory.run { history in
      let creation = try await history.write("services/a/web")
      let versions: [JSONValue?] = [["subsets": [["addresses": [["ip": "10.0.0.1"]]]]], nil, [:]]
      for version in versions {
        try await history.write("endpoints/a/web", value: version, user: Self.controller)
        #expect("\(try await advice(creation, history))".contains("which has been healthy"))
      }
    }
  }

  @Test func aReplacementIsUndoneByRestoringItsPredecessor() async throws {
    try await TestHistory.run { history in
      let first = try await history.write("services/a/web")
      try await history.write("services/a/web", value: nil)
      let second = try await history.write("services/a/web")
      #expect(
        try await advice(second, history).command
          == "taffrail revert services/a/web --overwrite --to \(first)")
    }
  }

  @Test func theHealthyRestOfAChangeStays() async throws {
    try await TestHistory.run { history in
      try await history.write("deployments.apps/a/web")
      let policy = try await history.write("networkpolicies.networking.k8s.io/a/closed")
      try await history.write(
        "deployments.apps/a/web", value: ["status": ["readyReplicas": 1]], user: Self.controller)
      #expect(
        try await advice(policy, history)
          == .command("taffrail revert \(policy)", isWholeChange: false))
    }
  }

  @Test func noNodeIsRecreatedAndNothingIsDeletedOnAGuess() async throws {
    try await TestHistory.run { history in
      try await history.write("nodes//one", user: "system:node:one")
      let deletion = try await history.write("nodes//one", value: nil)
      #expect(try await advice(deletion, history).command == nil)
      let secret = try await history.write("secrets/a/login", user: "bob")
      #expect(try await advice(secret, isSuspect: true, history).command == nil)
      let withoutEndpoints = try await history.write(
        "ipaddresses.networking.k8s.io//10.0.0.1", "services/a/web", user: "carol")
      #expect(try await advice(withoutEndpoints, history).command == nil)
    }
  }
}
