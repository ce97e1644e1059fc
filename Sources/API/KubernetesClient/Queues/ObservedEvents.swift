import KubernetesCore

/// Matches the events that queue a key during its reconcile against the reads of that reconcile.
/// Pure.
///
/// An event is observed once its resource was read at the event's revision or later. The order in
/// which the event and the read are reported does not matter.
struct ObservedEvents: Sendable {
  private struct Source {
    /// Nil for keys that were queued outside of an informer's handler.
    var resource: GroupVersionResource?
    var readRevision: UInt64 = 0
    /// Events after `readRevision`, ascending.
    var unread: [QueuedCause] = []
  }

  /// The most unread events that are kept per resource: the oldest ones and the newest.
  static let maximumUnread: Int = 64

  /// The greatest observed cause.
  private(set) var cause: QueuedCause
  /// At most one per resource.
  private var sources: [Source] = []

  init(cause: QueuedCause) { self.cause = cause }

  mutating func queued(_ event: QueuedCause, by resource: GroupVersionResource?) {
    guard event > cause else { return }
    let index = index(of: resource)
    if event.revision <= sources[index].readRevision {
      cause = event
    } else if event > sources[index].unread.last ?? .unknown {
      if sources[index].unread.count == Self.maximumUnread { sources[index].unread.removeLast() }
      sources[index].unread.append(event)
    }
  }

  mutating func read(_ resource: GroupVersionResource, at revision: UInt64) {
    let index = index(of: resource)
    guard revision > sources[index].readRevision else { return }
    sources[index].readRevision = revision
    for event in sources[index].unread where event.revision <= revision {
      cause = max(cause, event)
    }
    sources[index].unread.removeAll { $0.revision <= revision }
  }

  /// Marks every event that has been queued so far as observed.
  mutating func readAllQueued() {
    for index in sources.indices {
      cause = max(cause, sources[index].unread.last ?? .unknown)
      sources[index].unread = []
    }
  }

  private mutating func index(of resource: GroupVersionResource?) -> Int {
    if let index = sources.firstIndex(where: { $0.resource == resource }) { return index }
    sources.append(Source(resource: resource))
    return sources.count - 1
  }
}
