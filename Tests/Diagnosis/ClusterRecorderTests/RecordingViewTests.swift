import ClusterChecks
import EventStore
import Foundation
import Keyspace
import LogHistory
import PastCluster
import Synchronization
import Testing

@testable import ClusterRecorder
@testable import FindingAlerts
@testable import RecordedLog

struct RecordingViewTests {
  /// Commits a value or a deletion, by default a minute after the last one, and waits until it is readable.
  @discardableResult
  private func write(_ key: Key, _ value: [UInt8]?, to replica: Replica, at time: UInt64? = nil)
    async throws -> Revision
  {
    let revision = replica.current().revision + 1
    _ = try await replica.commit(
      Transaction(
        mutations: [
          value.map { .put(key: key, value: $0, revisionOffset: nil) } ?? .delete(key: key)
        ],
        provenance: Provenance(user: "alice", verb: "update"),
        timeMilliseconds: time ?? revision * 60_000))
    _ = try await replica.historyReader()
    return revision
  }

  /// Runs `body` on a running recording that holds only the record of its source.
  private func withRecording(
    _ body: (RecordingFiles, Replica, RecordedCluster) async throws -> Void
  ) async throws {
    let path = NSTemporaryDirectory() + "recording-\(UUID().uuidString)"
    defer { try? FileManager.default.removeItem(atPath: path) }
    let directory = try await RecordingDirectory(Recorder.Options(directory: path))
    await #expect(throws: Never.self) {
      var cluster = RecordedCluster()
      (cluster.gitVersion, cluster.minor) = ("v1.34.0", 34)
      cluster.served = ["/v1/configmaps", "apps/v1/deployments"]
      try await write(RecordedCluster.key, cluster.stored(), to: directory.replica)
      try await body(directory.files, directory.replica, cluster)
    }
    await directory.replica.shutdown()
  }

  @Test func aLongReplayRenewsItsViewAndKeepsItsEnd() async throws {
    try await withRecording { files, replica, _ in
      var follower = FindingFollower(FindingFollower.Options(namespace: nil, gate: FindingGate()))
      try await follower.advance(in: Recording.open(files, showsSecrets: false), now: 60_000)
      let (key, value) = (Key("configmaps/a/settings"), Array("{}".utf8))
      for _ in 0..<3 { try await write(key, value, to: replica) }
      var later: Revision?
      let source = try await follower.advance(
        opening: {
          let view = try await Recording.open(files, showsSecrets: false)
          if later == nil { later = try await write(key, value, to: replica) }
          return view
        }, every: .zero, now: 600_000)
      #expect(follower.position?.revision == later.map { $0 - 1 })
      #expect(follower.completeSince == 60_000)
      #expect(try await source.moment(.latest).revision == later)
    }
  }

  @Test func aBurstOfSeveralPagesIsJudgedOnceAndWithoutAView() async throws {
    struct View { weak var session: RecordingSession? }
    try await withRecording { files, replica, _ in
      var follower = FindingFollower(FindingFollower.Options(namespace: nil, gate: FindingGate()))
      try await follower.advance(in: Recording.open(files, showsSecrets: false), now: 60_000)
      for index in 1...600 {
        let deployment = """
          {"metadata":{"name":"web","namespace":"a"},"spec":{"template":{"spec":{"containers":
          [{"name":"web","image":"web","envFrom":[{"configMapRef":{"name":"v\(index)"}}]}]}}}}
          """
        try await write(
          Key("deployments.apps/a/web"), Array(deployment.utf8), to: replica, at: 60_000)
      }
      let views = Mutex<[View]>([])
      let judged = Mutex<[(missing: String, hasView: Bool)]>([])
      follower.counts = { finding in
        guard let name = finding.missing?.object.name else { return false }
        let hasView = views.withLock { $0.contains { $0.session != nil } }
        judged.withLock { $0.append((name, hasView)) }
        return false
      }
      _ = try await follower.advance(
        opening: {
          let view = try await Recording.open(files, showsSecrets: false)
          views.withLock { $0.append(View(session: view.session)) }
          return view
        }, every: .zero, now: 61_000)
      // The step, and then the present.
      #expect(judged.withLock { $0.map(\.missing) } == ["v600", "v600"])
      #expect(judged.withLock { $0.map(\.hasView) } == [false, true])
    }
  }

  @Test(
    arguments: ["v1.34.0", "v1.36.0+taffrail"],
    [("the conversion webhook failed", true), ("", false), (RecordedCluster.excluded, false)])
  func aFailedListLeavesTheVerdictOpenForEverySource(
    version: String, omission: (error: String, hasFailed: Bool)
  ) async throws {
    try await withRecording { files, replica, recorded in
      var cluster = recorded
      cluster.gitVersion = version
      #expect((cluster.foreign == nil) == version.hasSuffix("taffrail"))
      cluster.setError(omission.error, of: "nodes", in: nil)
      let loss = try await write(RecordedCluster.key, cluster.stored(), to: replica)
      let source = try await Recording.open(files, showsSecrets: false)
      let state = try await PastState(reading: source, at: loss, namespace: nil)
      let gap = Checks.findings(in: state.checked).first { $0.subject.resource == "nodes" }
      #expect(gap?.severity == (omission.hasFailed ? .unknown : .warning))
    }
  }

  @Test(arguments: [
    ("configmaps", false), ("deployments.apps", false), ("old.example.com", false),
    ("new.example.com", false), ("emptied.example.com", true), ("unused.example.com", true),
  ])
  func onlyTheLossOfAnEmptyCustomResourceWaits(resource: String, waits: Bool) async throws {
    try await withRecording { files, replica, recorded in
      let value = Array("{}".utf8)
      try await write(Key("old.example.com/a/b"), value, to: replica)
      let start = try await write(Key("emptied.example.com/a/b"), value, to: replica)
      let before = try await Recording.open(files, showsSecrets: false)
      let state = try await PastState(reading: before, at: start, namespace: nil)
      var view = try await SourceView(of: state, scope: nil, in: before)
      try await write(Key("new.example.com/a/b"), value, to: replica)
      try await write(Key("emptied.example.com/a/b"), nil, to: replica)
      var cluster = recorded
      cluster.setError("status 404", of: resource, in: nil)
      let loss = try await write(RecordedCluster.key, cluster.stored(), to: replica)
      let after = try await before.reopened()
      for event in try await after.nextWrites(after: start, through: loss).events {
        _ = view.value(of: event)
      }
      #expect(try await view.isUnchanged(at: loss, in: after, checksPermissions: false) == waits)
      #expect(try await !view.isUnchanged(at: loss, in: after, checksPermissions: true))
    }
  }
}
