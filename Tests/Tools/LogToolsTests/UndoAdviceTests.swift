import JSONDocument
import Keyspace
import Testing

@testable import LogTools

struct UndoAdviceTests {
  private static let controller: String = "system:kube-controller-manager"

  private func advice(_ revision: Revision, isSuspect: Bool = false, _ history: TestHistory)
    async throws -> UndoAdvice
  {
    let write = try #require(try await history.source().changes(at: revision).first?.event)
    return try await UndoAdvice(undoing: write, isSuspect: isSuspect, in: history.source())
  }

  @Test(
    arguments: [
      ("deployments.apps", "deployments.apps", ["status": ["readyReplicas": 1]]),
      ("daemonsets.apps", "daemonsets.apps", ["status": ["numberReady": 1]]),
      ("persistentvolumeclaims", "persistentvolumeclaims", ["status": ["phase": "Bound"]]),
      ("dbs.a.io", "dbs.a.io", ["status": ["conditions": [["type": "Ready", "status": "True"]]]]),
      ("services", "endpoints", ["subsets": [["addresses": [["ip": "10.0.0.1"]]]]]),
    ] as [(String, String, JSONValue)])
  func aCreationIsUndoneOnlyIfItNeverWorked(resource: String, reporter: String, healthy: JSONValue)
    async throws
  {
    try await TestHistory.run { history in
      let creation = try await history.write("\(resource)/a/web")
      try await history.write("\(reporter)/a/web", user: Self.controller)
      #expect(
        try await advice(creation, history) == .command("taffrail log revert --change \(creation)"))
      try await history.write("\(reporter)/a/web", value: healthy, user: Self.controller)
      try await history.write("\(reporter)/a/web", user: Self.controller)
      #expect("\(try await advice(creation, history))".contains("which has been healthy"))
    }
  }

  @Test func theHealthyRestOfAChangeStays() async throws {
    try await TestHistory.run { history in
      try await history.write("deployments.apps/a/web")
      let policy = try await history.write("networkpolicies.networking.k8s.io/a/closed")
      try await history.write(
        "deployments.apps/a/web", value: ["status": ["readyReplicas": 1]], user: Self.controller)
      #expect(try await advice(policy, history) == .command("taffrail log revert \(policy)"))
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
