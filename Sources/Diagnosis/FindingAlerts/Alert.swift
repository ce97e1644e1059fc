import ChangeOwners
import ClusterChecks
import JSONDocument
import KubernetesCore
import LogTools
import UserText

/// One message of `check --follow`. Its readers may have no access to the cluster, so both of its
/// forms pass through `disclosed`.
public struct Alert: Sendable {
  enum State: String, Sendable {
    case appeared, cleared
    /// The checks cannot see the present, so silence means nothing.
    case interrupted, resumed
  }

  /// Slack cuts a longer text.
  private static let textLimit: Int = 4_000

  var state: State
  var cluster: String
  var time: Timestamp = .now
  var finding: Finding?
  /// The cause of an interruption, or the limits of the search for a cause.
  var detail: String = ""
  /// With its values, from which the summary is made.
  var change: Change?
  var isSuspect: Bool = false
  var revertCommand: String?
  var origin: Origin?
  /// The undo that lasts, which is the owner's if there is one.
  var undoCommand: String?
  var undoNotes: [String] = []

  private var disclosed: Alert {
    var alert = self
    (alert.cluster, alert.detail) = (Disclosure.masking(cluster), Disclosure.masking(detail))
    alert.finding = finding?.withoutValues
    alert.change?.summary = change?.harmlessSummary ?? ""
    alert.change?.event.provenance.reason = Disclosure.masking(
      change?.event.provenance.reason ?? "")
    return alert
  }

  /// Lines with control characters escaped.
  private var lines: [String] {
    let subject = finding.map { "\($0.subject): \($0.message)" } ?? detail
    var lines =
      switch state {
      case .appeared: ["\(finding?.severity == .harm ? "Broken" : "Possibly broken"): \(subject)"]
      case .cleared: ["Cleared: \(subject)"]
      case .interrupted: ["Not checking: \(subject)"]
      case .resumed: ["Checking again."]
      }
    if let change {
      let event = change.event
      lines.append(
        "  \(isSuspect ? "Suspect" : "Cause"): \(event.revision)  \(event.who)  \(event.verb)  "
          + "\(event.objectName): \(change.summary)")
      if let origin { lines.append("  Owner: \(origin.text)") }
      if !detail.isEmpty { lines.append("  " + detail) }
    } else if state == .appeared {
      lines.append("  " + (detail.isEmpty ? "No recorded change explains it." : detail))
    }
    if let undoCommand { lines.append("  Undo: \(undoCommand)") }
    if !undoNotes.isEmpty { lines.append("  " + undoNotes.joined(separator: " ")) }
    return lines.map(TerminalText.escaped)
  }

  public var text: String { "\(time.rfc3339()) " + disclosed.lines.joined(separator: "\n") }

  /// A message for Slack's incoming webhooks, which read `text`, with members for other receivers.
  public var json: JSONValue { disclosed.members }

  private var members: JSONValue {
    let shown = lines.map { String($0.unicodeScalars.prefix(Self.textLimit / 4)) }
    // Slack's links and mentions are markup.
    let text = Escaping.markup.apply(
      to: (shown + ["  Cluster: \(TerminalText.escaped(cluster))"]).joined(separator: "\n"))
    var json: JSONValue = [
      "text": .string(text), "mrkdwn": false, "unfurl_links": false,
      "state": .string(state.rawValue), "time": .string(time.rfc3339()),
      "cluster": .string(cluster),
    ]
    json["finding"] = finding?.json
    json["change"] = change.map { EventLine($0).json(includeObject: false) }
    if isSuspect { json["suspect"] = true }
    json["revert"] = revertCommand.map(JSONValue.string)
    json["owner"] = origin?.json
    json["undo"] = undoCommand.map(JSONValue.string)
    return json
  }
}
