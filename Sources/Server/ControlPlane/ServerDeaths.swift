import Synchronization

/// Carries reports of dead server processes from the replica to the leader elections, which start
/// later. A report without an observer is dropped.
final class ServerDeaths: Sendable {
  private let observer: Mutex<(@Sendable (String) -> Void)?> = Mutex(nil)

  /// Returns the identity under which a server holds Leases.
  static func identity(ofServer id: some BinaryInteger) -> String { "server-\(id)" }

  /// Sets the observer, which receives the dead server's identity and must not block.
  func observe(_ body: @escaping @Sendable (String) -> Void) { observer.withLock { $0 = body } }

  func report(server id: UInt64) { observer.withLock { $0 }?(Self.identity(ofServer: id)) }
}
