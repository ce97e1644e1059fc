import Keyspace
import KubernetesCore

/// The limit on past versions of a sensitive resource for callers outside `system:masters`.
///
/// Upstream compacts its history every five minutes, so permission to list or watch Secrets does
/// not reach old values there. Taffrail retains history for days and enforces the same horizon on
/// reads. It also hides the versions of an earlier namespace with the same name.
struct HistoryRestriction: Sendable {
  static let horizonMilliseconds: UInt64 = 5 * 60 * 1000

  private let revision: Revision
  private let nowMilliseconds: UInt64
  private let namespaceCreation: @Sendable (_ name: String) -> Revision?

  /// - Parameters:
  ///   - revision: The current revision when the request began. Later events are live.
  ///   - namespaceCreation: The revision that created a namespace; `nil` if it does not exist.
  init(
    revision: Revision, nowMilliseconds: UInt64,
    namespaceCreation: @escaping @Sendable (_ name: String) -> Revision?
  ) {
    self.revision = revision
    self.nowMilliseconds = nowMilliseconds
    self.namespaceCreation = namespaceCreation
  }

  /// Whether the caller may see the version that `event` wrote and the one that it superseded.
  func permits(_ event: Event) -> Bool {
    if event.revision > revision { return true }
    let age = nowMilliseconds - min(nowMilliseconds, event.timeMilliseconds)
    guard age < Self.horizonMilliseconds else { return false }
    let parts = event.key.bytes.split(
      separator: UInt8(ascii: "/"), maxSplits: 2, omittingEmptySubsequences: false)
    guard parts.count == 3,
      let namespaceCreated = namespaceCreation(String(decoding: parts[1], as: UTF8.self))
    else { return false }
    return namespaceCreated < event.previous?.modRevision ?? event.revision
  }

  /// The 410 response for a read from `start` that reaches restricted history. Clients relist.
  func rejection(of start: Revision) -> APIStatus { .tooOld(start, oldest: revision) }
}
