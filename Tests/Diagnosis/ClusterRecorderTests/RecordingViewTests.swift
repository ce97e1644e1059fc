import ClusterChecks
import EventStore
import Foundation
import Keyspace
import LogHistory
import RecordedLog
import Testing

@testable import ClusterRecorder
@testable import FindingAlerts

struct RecordingViewTests {
  /// Commits a value that is a minute later than the last one, and waits until it is readable.
  @discardableResult
  private func write(_ key: Key, _ value: [UInt8], to replica: Replica) async throws -> Revision {
    let revision = replica.current().revision + 1
    _ = try await replica.commit(
      Transaction(
        mutations: [.put(key: key, value: value, revisionOffset: nil)],
        provenance: Provenance(user: "alice", verb: "update"), timeMilliseconds: revision * 60_000))
    _ = try await replica.historyReader()
    return revision
  }

  @Test func aLongReplayRenewsItsViewAndKeepsItsEnd() async throws {
    let path = NSTemporaryDirectory() + "recording-\(UUID().uuidString)"
    defer { try? FileManager.default.removeItem(atPath: path) }
    let directory = try await RecordingDirectory(Recorder.Options(directory: path))
    let (files, replica) = (directory.files, directory.replica)
    await #expect(throws: Never.self) {
      var cluster = RecordedCluster()
      (cluster.gitVersion, cluster.minor, cluster.served) = ("v1.34.0", 34, ["/v1/configmaps"])
      try await write(RecordedCluster.key, cluster.stored(), to: replica)
      var follower = FindingFollower(FindingFollower.Options(namespace: nil, gate: FindingGate()))
      try await follower.advance(in: Recording.open(files, showsSecrets: false), now: 60_000)
      let (key, value) = (Key("configmaps/a/settings"), Array("{}".utf8))
      for _ in 0..<3 { try await write(key, value, to: replica) }
      var source: any LogSource = try await Recording.open(files, showsSecrets: false)
      let later = try await write(key, value, to: replica)
      try await follower.advance(renewing: &source, every: .zero, now: 600_000)
      #expect(follower.position?.revision == later - 1)
      #expect(follower.completeSince == 60_000)
      #expect(try await source.moment(.latest).revision == later)
    }
    await replica.shutdown()
  }
}
