import JSONDocument
import KubernetesCore

/// The event that made a write necessary: an earlier write, a timer or runtime event, or both.
///
/// A pod's eviction has both: the revision of the taint, and the toleration that ran out.
/// `taffrail log why` follows the revisions and prints the reasons.
public struct WriteCause: Sendable, Hashable {
  /// The revision of the earlier write; 0 ends the chain.
  public var revision: UInt64
  /// A lower-case phrase without a period, such as `no heartbeat for 40 s`; empty if there is none.
  /// The log keeps the first 256 bytes.
  public var reason: String

  public init(revision: UInt64 = 0, reason: String = "") {
    self.revision = revision
    self.reason = reason
  }

  /// Creates a cause from the write that produced this version of `object`.
  public init(versionOf object: JSONValue, reason: String = "") {
    self.init(revision: UInt64(object.meta.resourceVersion) ?? 0, reason: reason)
  }
}

extension WriteContext {
  /// The reason of the current task's writes; sent over HTTPS as the header `Taffrail-Reason`.
  @TaskLocal public static var reason: String = ""

  /// The revision that `with` has set, which overrides that of the reconcile.
  @TaskLocal static var explicitCause: UInt64?

  /// The cause of the current task's writes.
  public static var current: WriteCause { WriteCause(revision: cause, reason: reason) }

  /// Returns `current` once it covers every event that the running reconcile has read.
  ///
  /// Clients call this before each write.
  @discardableResult
  public static func resolve() async -> WriteCause {
    if explicitCause == nil { await Reconciliation.current?.waitForHandlers() }
    return current
  }

  /// Runs `body` with `cause` as the cause of its writes and events; nil keeps the current cause.
  public static func with<Result>(
    _ cause: WriteCause?, isolation: isolated (any Actor)? = #isolation,
    _ body: () async throws -> Result
  ) async rethrows -> Result {
    guard let cause else { return try await body() }
    return try await $explicitCause.withValue(cause.revision) {
      if cause.reason == reason { return try await body() }
      return try await $reason.withValue(cause.reason) { try await body() }
    }
  }
}
