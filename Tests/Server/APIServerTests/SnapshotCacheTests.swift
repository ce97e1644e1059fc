import Keyspace
import Testing

@testable import APIRegistry

@Suite struct SnapshotCacheTests {
  @Test(.timeLimit(.minutes(1))) func aSnapshotExpiresWithoutAnotherList() async throws {
    let snapshot = KeyspaceState().snapshot
    let (lasting, brief) = (SnapshotCache(), SnapshotCache(lifetimeMilliseconds: 20))
    lasting.keep(snapshot)
    brief.keep(snapshot)
    while brief.reader(at: snapshot.revision) != nil {
      try await Task.sleep(for: .milliseconds(5))
    }
    #expect(lasting.reader(at: snapshot.revision) != nil)
  }
}
