import Keyspace
import TestSupport
import Testing

@testable import APIRegistry

@Suite struct SnapshotCacheTests {
  @Test func aSnapshotExpiresWithoutAnotherList() async throws {
    let snapshot = KeyspaceState().snapshot
    let (lasting, brief) = (SnapshotCache(), SnapshotCache(lifetimeMilliseconds: 20))
    lasting.keep(snapshot)
    brief.keep(snapshot)
    try await eventually { brief.reader(at: snapshot.revision) == nil }
    #expect(lasting.reader(at: snapshot.revision) != nil)
  }
}
