import JSONDocument
import Keyspace
import LogHistory
import RecordedLog

/// Renders chains of causes and trees of effects, each link indented below its parent.
public enum TraceText {
  /// The newest write first. A chain that began with a timer or the runtime ends with its reason.
  ///
  /// - Parameter margin: If set, the chain hangs below a line with this indentation.
  public static func causes(_ trace: CausalTrace, margin: String? = nil) -> String {
    let reason = trace.isTruncated ? "" : trace.links.last?.change?.event.provenance.reason ?? ""
    var lines = trace.links.enumerated().map { index, link in
      line(link, withReason: reason.isEmpty || index + 1 < trace.links.count)
    }
    if !reason.isEmpty { lines.append(TerminalText.escaped(reason)) }
    if trace.isTruncated, let last = trace.links.last {
      lines.append("(the chain continues; see taffrail log show \(last.revision))")
    }
    return lines.enumerated().map { index, line in
      let depth = margin == nil ? index : index + 1
      let branch = depth == 0 ? "" : String(repeating: "   ", count: depth - 1) + "└─ "
      return (margin ?? "") + branch + line + "\n"
    }.joined()
  }

  public static func effects(_ trace: CausalTrace) -> String {
    var children = Dictionary(grouping: trace.links, by: \.parent)
    var output = ""
    let roots = children.removeValue(forKey: 0) ?? []
    var pending = roots.reversed().map { (link: $0, lead: "", margin: "") }
    while let (link, lead, margin) = pending.popLast() {
      output += lead + line(link, withReason: true) + "\n"
      let effects = children.removeValue(forKey: link.revision) ?? []
      for (index, effect) in effects.sorted(by: { $0.revision < $1.revision }).reversed()
        .enumerated()
      {
        let (branch, indent) = index == 0 ? ("└─ ", "   ") : ("├─ ", "│  ")
        pending.append((effect, margin + branch, margin + indent))
      }
    }
    return output
  }

  /// One JSON object per link, in the format of `log list`.
  public static func jsonLines(_ trace: CausalTrace, withParents: Bool) -> String {
    json(trace, withParents: withParents).map { TerminalText.escaped($0.text) + "\n" }.joined()
  }

  public static func json(_ trace: CausalTrace, withParents: Bool) -> [JSONValue] {
    trace.links.filter { $0.content != .compacted }.map { link in
      var object =
        link.change.map { EventLine($0).json(includeObject: false) }
        ?? ["revision": .int(Int64(clamping: link.revision)), "hidden": true]
      if withParents { object["parent"] = .int(Int64(clamping: link.parent)) }
      return object
    }
  }

  private static func line(_ link: CausalTrace.Link, withReason: Bool) -> String {
    switch link.content {
    case .hidden: return "\(link.revision)  (hidden: you may not list this object)"
    case .compacted: return "\(link.revision)  (older than this log's history)"
    case .change(let change): return line(change, withReason: withReason)
    }
  }

  /// One write, with control characters escaped.
  package static func line(_ change: Change) -> String { line(change, withReason: true) }

  private static func line(_ change: Change, withReason: Bool) -> String {
    let event = change.event
    var text = "\(event.revision)  \(EventLine.clock(event.timeMilliseconds)) UTC  \(event.who)"
    text += "  \(event.verb)  \(event.objectName)"
    if !change.summary.isEmpty { text += ": \(change.summary)" }
    if event.hasInferredCause { text += " (cause inferred)" }
    if withReason, !event.provenance.reason.isEmpty { text += " (\(event.provenance.reason))" }
    return TerminalText.escaped(text)
  }
}

extension LogSource {
  /// Returns the chain behind an object's last change and, if that chain does not include the
  /// object's creation, the chain behind the creation.
  public func chains(of object: ObjectReference, at revision: Revision) async throws
    -> [CausalTrace]
  {
    let key = object.prefix
    let last = try await requireLastChange(of: object, at: revision).event
    let chain = try await causes(of: last.revision, key: key)
    guard !chain.links.contains(where: { $0.revision == last.createRevision }) else {
      return [chain]
    }
    do {
      return [chain, try await causes(of: last.createRevision, key: key)]
    } catch let error as LogToolError where error.kind == .notFound {
      // The creation has been compacted.
      return [chain]
    }
  }

  package func requireLastChange(of object: ObjectReference, at revision: Revision) async throws
    -> Change
  {
    if let change = try await lastChange(of: object.prefix, notAfter: revision) { return change }
    if let cluster = recording?.cluster, let scope = cluster.scope,
      object.namespace.map(cluster.includes) == false
    {
      throw LogToolError("this recording has only \(scope)", kind: .notFound)
    }
    guard recording?.cluster.error(of: object.resource, in: object.namespace) == nil else {
      throw LogToolError(
        "the recording lacks \(object.resource); `taffrail log stats` shows the cause",
        kind: .notFound)
    }
    throw LogToolError(
      "the log has no event for \(object) that you may see; check the name and the namespace",
      kind: .notFound)
  }
}
