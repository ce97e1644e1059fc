import Foundation
import NIOConcurrencyHelpers
import TestSupport
import Testing

@testable import EventStore

@Suite struct SnapshotShutdownTests {
  @Test func aCopyThatEndsAfterTheShutdownFailsItsStream() async throws {
    let root = try TemporaryDirectory()
    let files = try TestAuthority(folder: root.path).issue("peer-1")
    let directory = try DataDirectory.open(path: root.path + "/1", clusterID: 77, id: 1)
    defer { directory.release() }
    let mayCopy = DispatchSemaphore(value: 0)
    let results = NIOLockedValueBox<[Bool]>([])
    let snapshots = SnapshotExchange(
      directory: directory, logger: quietLogger(),
      makeCopy: { path in
        mayCopy.wait()
        try Data([1]).write(to: URL(fileURLWithPath: path))
        return .init(index: 1, term: 1)
      },
      report: { input in
        guard case .snapshotSent(_, _, let succeeded) = input else { return }
        results.withLockedValue { $0.append(succeeded) }
      })
    let transport = PeerTransport(
      configuration: ReplicaConfiguration(
        clusterID: 77, id: 1, dataDirectory: directory.path,
        peers: [.init(id: 2, host: "127.0.0.1", port: 0)], tls: files),
      tls: try PeerTLS(files), snapshots: snapshots, logger: quietLogger(), report: { _ in })

    transport.sendSnapshot(to: 2, leaderTerm: 1, oldest: 0)
    await transport.shutdown()
    await transport.shutdown()
    mayCopy.signal()

    try await eventually("the stream's end") { results.withLockedValue { !$0.isEmpty } }
    #expect(results.withLockedValue { $0 } == [false])
    withExtendedLifetime(root) {}
  }
}
