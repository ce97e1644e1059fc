import ChangeOwners
import JSONDocument
import Keyspace
import KubernetesCore
import LogHistory
import YAMLDocument

/// One event in full: who, when, why, and what it made different.
public enum EventReport {
  /// - Parameter whole: print the object too, not only how it differs.
  public static func text(_ change: Change, origin: Origin? = nil, whole: Bool, color: Bool)
    -> String
  {
    let (event, previous) = (change.event, change.previous)
    let time = Timestamp(milliseconds: Int64(clamping: event.timeMilliseconds)).rfc3339Milli()
    var output = ""
    func field(_ name: String, _ value: String) {
      guard !value.isEmpty else { return }
      let label = name + ":"
      output += label + String(repeating: " ", count: max(1, 11 - label.count))
      output += TerminalText.escaped(value) + "\n"
    }
    field("Revision", String(event.revision))
    field("Time", time)
    if event.evidence != nil { field("Author", event.who) }
    field("User", event.provenance.user)
    field("Impersonated by", event.provenance.impersonator)
    if event.evidence?.isAudited != false { field("Agent", event.provenance.agent) }
    field("Command", event.session?.command ?? "")
    field("Verb", event.verb)
    field("Object", event.objectName)
    field("Owner", origin?.text ?? "")
    field("Before", event.previousRevision == 0 ? "absent" : "revision \(event.previousRevision)")
    let cause = event.provenance.cause == 0 ? "none" : "revision \(event.provenance.cause)"
    field("Cause", cause + (event.evidence == nil ? "" : " (inferred)"))
    field("Reason", event.provenance.reason)
    field("Change", change.summary)
    output += "\n"
    let before = yamlLines(previous)
    let after = yamlLines(event)
    if event.previousRevision > 0, previous == nil {
      output += "(the previous version has been compacted)\n"
      output += after.map { "  \($0)\n" }.joined()
    } else {
      output += LineDiff.render(LineDiff.lines(from: before, to: after), color: color)
    }
    if whole, event.kind == .put, event.previousRevision > 0 {
      output += "\n" + after.map { "\($0)\n" }.joined()
    }
    return output
  }

  /// The object as YAML, without what no reader looks for in a difference.
  static func yamlLines(_ event: LoggedEvent?) -> [String] {
    guard let event, event.kind == .put else { return [] }
    guard var object = event.object else {
      return ["(\(event.value.count) bytes that are not JSON)"]
    }
    object.set(nil, at: "metadata", "managedFields")
    return YAMLText.render(object).split(separator: "\n", omittingEmptySubsequences: false)
      .dropLast().map(String.init)
  }
}
