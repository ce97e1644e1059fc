import Keyspace

// A hidden link carries only a revision that a visible event already names as its cause.
// Consecutive hidden writes share one link, so their number stays hidden too.
extension HistoryQueries {
  public func causes(of revision: Revision, key: Key?) async throws -> CausalTrace {
    let events = try await visibleEvents(at: revision)
    guard var event = events.first(where: { key == nil || $0.key == key }) else {
      throw LogToolError("revision \(revision) did not change the given key", kind: .notFound)
    }
    var trace = CausalTrace(links: [], isTruncated: false)
    var bytes = 0
    try await append(event, parent: 0, to: &trace, bytes: &bytes)
    var steps = 1
    // A cause precedes its effect. Any other value, which a client can send, ends the chain.
    while (1..<max(1, event.revision)).contains(event.provenance.cause), let last = trace.links.last
    {
      let cause = event.provenance.cause
      let isAfterHidden = last.content == .hidden
      guard steps < limits.links, bytes < limits.traceBytes else {
        trace.isTruncated = !isAfterHidden
        break
      }
      steps += 1
      try Task.checkCancellation()
      // A transaction's first event is the request's object. One that binds a gang has many.
      let candidates = try await session.events(at: cause)
      guard let found = candidates.first(where: { $0.key == event.key }) ?? candidates.first else {
        if !isAfterHidden {
          trace.links.append(.init(revision: cause, parent: last.revision, content: .compacted))
        }
        break
      }
      event = found
      if access.permits(event.key, at: cause) {
        try await append(event, parent: last.revision, to: &trace, bytes: &bytes)
      } else if !isAfterHidden {
        trace.links.append(.init(revision: cause, parent: last.revision, content: .hidden))
      }
    }
    return trace
  }

  /// Hidden effects appear only where they lead to a visible one.
  public func effects(of revision: Revision) async throws -> CausalTrace {
    var trace = CausalTrace(links: [], isTruncated: false)
    var bytes = 0
    for root in try await visibleEvents(at: revision).prefix(limits.links)
    where trace.links.isEmpty || !root.isInternal {
      try await append(root, parent: 0, to: &trace, bytes: &bytes)
    }
    let end = min(session.newestRevision, revision + limits.effectRevisions)
    trace.isTruncated = end < session.newestRevision || revision < session.compactedRevision
    var shown: Set<Revision> = [revision]
    /// The nearest visible ancestor of each hidden effect.
    var hidden: [Revision: Revision] = [:]
    var position = max(revision, session.compactedRevision)
    while position < end {
      try Task.checkCancellation()
      var scan = EventScan(revisions: (position + 1)...end, limit: 4_096)
      scan.minimumCause = revision
      let headers = try await session.headers(scan)
      position = headers.count < scan.limit ? end : headers.last?.revision ?? end
      for header in headers {
        let cause = header.provenance.cause
        guard let ancestor = hidden[cause] ?? (shown.contains(cause) ? cause : nil) else {
          continue
        }
        guard !header.isInternal, access.permits(header.key, at: header.revision) else {
          if !shown.contains(header.revision) { hidden[header.revision] = ancestor }
          continue
        }
        guard trace.links.count < limits.links, bytes < limits.traceBytes else {
          trace.isTruncated = true
          return trace
        }
        if shown.insert(cause).inserted {
          trace.links.append(.init(revision: cause, parent: ancestor, content: .hidden))
        }
        let version = KeyVersion(key: header.key, revision: header.revision)
        for case let event? in try await session.events(of: [version]) {
          try await append(event, parent: cause, to: &trace, bytes: &bytes)
          shown.insert(event.revision)
          hidden[event.revision] = nil
        }
      }
    }
    return trace
  }

  private func append(
    _ event: LoggedEvent, parent: Revision, to trace: inout CausalTrace, bytes: inout Int
  ) async throws {
    for change in try await changes(of: [event]) {
      bytes += change.event.storedBytes + (change.previous?.storedBytes ?? 0)
      trace.links.append(
        .init(revision: event.revision, parent: parent, content: .change(change.withoutValues)))
    }
  }
}
