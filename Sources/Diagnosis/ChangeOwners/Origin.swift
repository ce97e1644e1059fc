import JSONDocument
import Keyspace
import LogHistory
import UserText

/// An application, a release or a custom resource that manages objects.
public struct OwnerName: Sendable, Hashable, CustomStringConvertible {
  /// Nil for an operator, whose name is unknown.
  var tool: String?
  var kind: String
  /// Empty if it has none, or if its marks leave it out.
  var namespace: String
  var name: String
  /// The storage name of its object; empty if that is unknown.
  var resource: String = ""

  var key: Key { Key("\(resource)/\(namespace)/\(name)") }
  public var description: String {
    (tool.map { $0 + " " } ?? "") + kind + " " + (namespace.isEmpty ? name : "\(namespace)/\(name)")
  }

  /// Returns a command with the owner's object as its target.
  func kubectl(on cluster: CommandTarget, _ verb: String, _ arguments: String...) -> String {
    (["kubectl", verb, "\(resource)/\(name)", "--namespace", namespace] + arguments)
      .map(ShellWord.quoted).joined(separator: " ") + cluster.flags
  }
}

/// The step that an owner was taking at a write.
struct OwnerRevision: Sendable, Hashable {
  var owner: OwnerName
  /// Without credentials.
  var repository: String?
  /// Commits, chart versions or release numbers.
  var from: String?
  var to: String?
  /// The charts of releases that `from` and `to` number.
  var fromChart: String?
  var toChart: String?
  /// The edit of the owner, or of its settings, that led to the step. Without its values.
  var edit: Change?
  /// A sentence on a second change that the same step applied.
  var rival: String?
  /// Tells the step from the owner's others; nil if only time does.
  var run: String?
  /// Whether the owner was writing objects.
  var isActive: Bool = false

  fileprivate var text: String {
    func step(_ noun: String, _ from: String?, _ to: String?) -> String? {
      to.map { to in
        let ends = (from == to ? [to] : [from, to].compactMap(\.self)).map(GitSource.abbreviated)
        return "\(GitSource.isCommit(to) ? "commit" : noun) \(ends.joined(separator: "→"))"
          + (from == to ? " (unchanged)" : "")
      }
    }
    return [
      owner.description, repository, step("revision", from, to), step("chart", fromChart, toChart),
    ]
    .compactMap(\.self).joined(separator: ", ")
  }

  fileprivate var json: JSONValue {
    var json: JSONValue = [:]
    let members: KeyValuePairs<String, String?> = [
      "tool": owner.tool ?? "operator", "kind": owner.kind, "namespace": owner.namespace,
      "name": owner.name,
      "repository": repository, "from": from, "to": to, "fromChart": fromChart, "toChart": toChart,
    ]
    for (name, value) in members where value != "" { json[name] = value.map(JSONValue.string) }
    json["edit"] = edit.map { .int(Int64(clamping: $0.event.revision)) }
    return json
  }
}

/// The relation of a write to the owners of its object. It quotes no other value of an object.
public struct Origin: Sendable, Hashable {
  public enum Author: Sendable {
    case owner
    /// A manual edit.
    case drift
    /// A revert, another program, or an author that a recording cannot tell.
    case other
  }

  public var author: Author
  var nearest: OwnerRevision
  /// The owners that made the edit of the one before.
  var further: [OwnerRevision] = []

  var chain: [OwnerRevision] { [nearest] + further }

  /// One line. Contains users' text; escape it for terminals.
  public var text: String {
    guard author == .owner else {
      return "\(author == .drift ? "drift from" : "managed by") \(nearest.owner)"
    }
    let links = chain.map { link in
      guard let edit = link.edit?.event else { return link.text }
      let object = edit.key == link.owner.key ? "" : " of \(edit.objectName)"
      return "\(link.text), after edit \(edit.revision)\(object) by "
    }
    return links.joined() + (chain.last?.edit?.event.who ?? "")
  }

  public var json: JSONValue {
    ["drift": .bool(author == .drift), "text": .string(text), "chain": .array(chain.map(\.json))]
  }
}
