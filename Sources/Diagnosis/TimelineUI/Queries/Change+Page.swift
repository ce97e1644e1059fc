import JSONDocument
import Keyspace
import KubernetesCore
import LogHistory
import LogTools
import YAMLDocument

extension Change {
  /// The write as a row of a list or a link of a tree.
  var row: JSONObject {
    var event = event
    // The user agent of a component only repeats its user.
    if event.provenance.user.hasPrefix("system:") { event.provenance.agent = "" }
    return [
      "revision": .unsigned(event.revision), "time": .unsigned(event.timeMilliseconds),
      "key": .string(event.key.description), "object": .string(event.objectName),
      "verb": .string(event.verb), "deleted": .bool(event.kind == .delete),
      "who": .string(event.who), "user": .string(event.provenance.user),
      "change": .string(summary), "reason": .string(event.provenance.reason),
      "isCauseInferred": .bool(event.hasInferredCause),
      "external": .bool(self.event.isExternal && !isRoutine),
    ]
  }

  /// The texts in which the search field looks.
  var searchTexts: [String] {
    [event.objectName, event.verb, event.who, summary, event.provenance.reason]
  }

  /// The write with the object's labels and its YAML diff. Each line starts with `+`, `-` or a space.
  func detail(isBrief: Bool = false) -> JSONValue {
    var (old, new) = (previous?.object, event.object)
    if isBrief {
      let copy = "kubectl.kubernetes.io/last-applied-configuration"
      if old?.meta.annotation(copy) != nil { old?.meta.annotations[copy] = "…" }
      if new?.meta.annotation(copy) != nil { new?.meta.annotations[copy] = "…" }
    }
    let lines = LineDiff.lines(from: Self.yaml(old), to: Self.yaml(new)).map { line -> JSONValue in
      switch line {
      case .same(let text): .string(" " + text)
      case .removed(let text): .string("-" + text)
      case .added(let text): .string("+" + text)
      }
    }
    let object = new ?? old ?? [:]
    var detail: JSONObject = [
      "write": .object(row), "lines": .array(lines), "kind": object["kind"] ?? "",
      "labels": .object(object.meta.labelObject ?? [:]),
    ]
    if object.at("spec", "template") != nil, object.at("spec", "selector", "matchLabels") != nil {
      let selector = LabelSelector(object: object.at("spec", "selector"))
      detail["podSelector"] = .string(selector.description)
    }
    if event.kind == .delete {
      detail["absence"] = .string("The object was deleted at revision \(event.revision).")
    }
    if previous == nil, event.previousRevision > 0 {
      detail["notice"] = "The previous version is compacted or hidden."
    } else if event.isRedacted {
      detail["notice"] = "Secret values are redacted."
    }
    return .object(detail)
  }

  /// Leaves out the bookkeeping fields, which would add a hunk to every diff.
  private static func yaml(_ object: JSONValue?) -> [String] {
    guard var object else { return [] }
    for field in ["managedFields", "resourceVersion", "generation"] {
      object.set(nil, at: "metadata", field)
    }
    return YAMLText.render(object).split(separator: "\n", omittingEmptySubsequences: false)
      .dropLast().map(String.init)
  }
}
