import ChangeOwners
import ClusterChecks
import KubernetesCore
import LogTools
import UserText

extension Alert {
  /// The limit of Discord, in UTF-16 code units. Those of Slack and Mattermost are higher.
  static let chatLimit: Int = 2_000
  private static let summaryLimit: Int = 8

  var lines: [String] { facts + advice + summary }

  /// Returns the text for a chat. An undo appears with all its warnings, or not at all.
  func chatText(escapesMarkup: Bool) -> String {
    func text(width: Int, _ advice: [String]) -> String {
      let lines =
        facts.map { $0.cut(to: width) } + advice + summary.map { $0.cut(to: width) }
        + ["  Cluster: \(cluster)".cut(to: width)] + (link.map { ["  " + $0] } ?? [])
      // Slack's links and mentions are markup. The others mention by a plain word.
      let plain = lines.map(TerminalText.escaped).joined(separator: "\n")
        .replacing(/(?i)@(?=everyone|here|channel|all)/, with: "@\u{2009}")
      return escapesMarkup ? Escaping.markup.apply(to: plain) : plain
    }
    let pointer = advice.isEmpty ? [] : ["  For the undo and its warnings, run: \(whyCommand)"]
    let forms = [(1_000, advice), (300, advice), (300, pointer), (120, pointer), (40, [])]
    return forms.lazy.map(text).first { $0.utf16.count <= Self.chatLimit }
      ?? text(width: 40, []).cut(to: Self.chatLimit / 2)
  }

  private var facts: [String] {
    let subject = finding.map { "\($0.subject): \($0.message)" } ?? detail
    var lines =
      switch state {
      case .appeared: ["\(finding?.severity == .harm ? "Broken" : "Possibly broken"): \(subject)"]
      case .cleared: ["Cleared: \(subject)"]
      case .notice: ["Notice: \(subject)"]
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
    if let incident = incidents.first, let end = incident.end {
      lines.append("  From \(incident.start.timestamp.rfc3339()) to \(end.timestamp.rfc3339())")
    }
    return lines
  }

  private var advice: [String] {
    (undoCommand.map { ["  Undo: \($0)"] } ?? [])
      + (undoNotes.isEmpty ? [] : ["  " + undoNotes.joined(separator: " ")])
  }

  private var summary: [String] {
    let objects = others + (incidents.first?.subjects.dropFirst() ?? [])
    let (names, further) = (listed(objects.map(\.description)), incidents.dropFirst())
    var lines =
      objects.isEmpty ? [] : ["  With \(counted(objects.count, "other object")): \(names)"]
    guard !further.isEmpty else { return lines }
    lines.append(
      "\(counted(further.count, "other incident")) \(state == .cleared ? "cleared" : "open"):")
    lines += further.prefix(Self.summaryLimit).map {
      "  \($0.root.subject): \($0.root.disclosed.message)"
    }
    if further.count > Self.summaryLimit { lines.append("  …") }
    return lines + (state == .cleared ? [] : ["  `taffrail why` has the cause and undo of each."])
  }
}
