import Dispatch
import Keyspace
import LogHistory
import Testing

@testable import APIRegistry
@testable import APIServer

@Suite struct HistoryFairnessTests {
  /// A chain of 40 writes, whose reader is cancelled when it loads the first values.
  private struct AbandonedSession: HistorySession {
    let compactedRevision: Revision = 0
    let newestRevision: Revision = 40
    let loads: LockedValue<Int> = LockedValue(0)

    func events(at revision: Revision) -> [LoggedEvent] {
      let provenance = Provenance(user: "u", verb: "create", cause: max(revision, 1) - 1)
      return [
        LoggedEvent(
          revision: revision, kind: .put, key: Key("pods/a/\(revision)"), value: Array("{}".utf8),
          previousRevision: 0, provenance: provenance, timeMilliseconds: 1)
      ]
    }

    func events(of versions: [KeyVersion]) -> [LoggedEvent?] {
      loads.set(loads.get() + 1)
      withUnsafeCurrentTask { $0?.cancel() }
      return versions.map { events(at: $0.revision).first }
    }

    func versions(at revision: Revision, from start: Key, to end: Key?, limit: Int) -> [KeyVersion]
    {
      (1...newestRevision).map { KeyVersion(key: Key("pods/a/\($0)"), revision: $0) }
    }

    func headers(_ scan: EventScan) -> [LoggedEvent] { scan.revisions.flatMap { events(at: $0) } }
    func lastEvent(of key: Key, notAfter revision: Revision) -> LoggedEvent? { nil }
    func keys(prefix: Key) -> [Key] { [] }
    func revision(atMilliseconds time: UInt64) -> Revision? { nil }
  }

  @Test(arguments: ["changes", "causes", "effects"])
  func anAbandonedQueryStopsWithinItsChunk(query: String) async {
    let session = AbandonedSession()
    let queries = HistoryQueries(session: session, access: UnrestrictedAccess(showsSecrets: false))
    let task = Task {
      switch query {
      case "changes": _ = try await queries.changes(ChangeQuery())
      case "causes": _ = try await queries.causes(of: 40, key: nil)
      default: _ = try await queries.effects(of: 1)
      }
    }
    await #expect(throws: CancellationError.self) { try await task.value }
    #expect(session.loads.get() <= 2)
  }

  @Test func aBusyTenantBlocksNoOther() async throws {
    let (threads, release) = (TenantThreads(), DispatchSemaphore(value: 0))
    let (starts, started) = AsyncStream.makeStream(of: Void.self)
    @Sendable func block() -> Bool {
      started.finish()
      return release.wait(timeout: .now() + 120) == .success
    }
    async let wasReleased = threads.run(for: "a") { block() }
    for await _ in starts {}
    _ = try await threads.run(for: "b") { release.signal() }
    #expect(try await wasReleased)
    #expect(threads.count == 0)
  }

  @Test func theServiceAccountsOfANamespaceAreOneTenant() {
    let tenants = ["a:x", "a:y", "b:x"].map {
      UserInfo(name: "system:serviceaccount:\($0)", groups: []).tenant
    }
    #expect(tenants[0] == tenants[1] && tenants[0] != tenants[2])
  }
}
