import Foundation
import JSONDocument
import Keyspace
import KubernetesCore
import Synchronization

/// Where the next page of a list begins, and of which revision it is. Opaque to clients.
package struct ContinueToken: Hashable {
  /// Nil: of the newest one, though the pages before were of another.
  package var revision: Revision?
  /// The last key of the page before, without the list's prefix.
  package var after: Key
  /// When the revision was chosen, in seconds since 1970.
  var began: Int64

  /// As long as upstream keeps what a token refers to.
  package static let lifetimeSeconds: Int64 = 5 * 60

  package init(revision: Revision?, after: Key, began: Int64) {
    self.revision = revision
    self.after = after
    self.began = began
  }

  package init(parsing text: String) throws(APIStatus) {
    guard let bytes = Base64URL.decode(text), let value = try? JSONValue(parsing: bytes),
      value.objectValue != nil
    else { throw Self.invalid("it was not issued by this server") }
    let version = value["v"]?.stringValue ?? ""
    guard version == Self.version else {
      throw Self.invalid("server does not recognize this encoded version \(version)")
    }
    let revision = value["rv"]?.intValue ?? 0
    guard revision > 0 || revision == Self.newest else {
      throw Self.invalid("incorrect encoded start resourceVersion (version \(version))")
    }
    let start = value["start"]?.stringValue ?? ""
    guard !start.isEmpty else {
      throw Self.invalid("encoded start key empty (version \(version))")
    }
    // A key that leads out of the list.
    let parts = start.drop { $0 == "/" }.split(separator: "/", omittingEmptySubsequences: false)
    guard !parts.contains(where: { ["", ".", ".."].contains($0) }) else {
      throw Self.invalid(start)
    }
    self.revision = revision > 0 ? Revision(revision) : nil
    after = Key(start)
    // Anyone can write a token: what is no time since 1970 is one long ago.
    began = max(0, value["began"]?.intValue ?? 0)
  }

  private static func invalid(_ problem: String) -> APIStatus {
    .badRequest("invalid continue token: continue key is not valid: \(problem)")
  }

  private static let version = "meta.k8s.io/v1"
  private static let newest: Int64 = -1

  package var text: String {
    let value: JSONValue = [
      "v": .string(Self.version), "rv": .int(revision.map { Int64(clamping: $0) } ?? Self.newest),
      "start": .string(after.description), "began": .int(began),
    ]
    return Base64URL.encode(value.serialized())
  }
}

/// Keeps the views that pages of a list refer to, for a while.
final class SnapshotCache: Sendable {
  private struct Kept {
    var reader: any KeyspaceReader
    var untilMilliseconds: UInt64
  }

  static let lifetimeMilliseconds = UInt64(ContinueToken.lifetimeSeconds) * 1000
  static let capacity = 32

  private let kept = Mutex<[Kept]>([])
  private let isSweeping: Atomic<Bool> = Atomic(false)
  private let lifetime: UInt64

  init(lifetimeMilliseconds: UInt64 = SnapshotCache.lifetimeMilliseconds) {
    lifetime = lifetimeMilliseconds
  }

  func keep(_ reader: any KeyspaceReader) {
    defer { scheduleSweep() }
    let now = WallClock.milliseconds()
    kept.withLock { kept in
      kept.removeAll {
        $0.untilMilliseconds < now || $0.reader.revision == reader.revision
      }
      if kept.count >= Self.capacity { kept.removeFirst() }
      kept.append(Kept(reader: reader, untilMilliseconds: now + lifetime))
    }
  }

  /// Releases expired snapshots without a further list: each retains all objects replaced since.
  private func scheduleSweep() {
    guard !isSweeping.exchange(true, ordering: .sequentiallyConsistent) else { return }
    Task { [weak self, lifetime] in
      try? await Task.sleep(for: .milliseconds(lifetime / 10))
      self?.sweep()
    }
  }

  private func sweep() {
    isSweeping.store(false, ordering: .sequentiallyConsistent)
    let now = WallClock.milliseconds()
    let isEmpty = kept.withLock { kept in
      kept.removeAll { $0.untilMilliseconds < now }
      return kept.isEmpty
    }
    if !isEmpty { scheduleSweep() }
  }

  func reader(at revision: Revision) -> (any KeyspaceReader)? {
    kept.withLock { kept in kept.first { $0.reader.revision == revision }?.reader }
  }
}
