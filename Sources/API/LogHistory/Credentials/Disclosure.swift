import JSONDocument
import KubernetesCore

/// Decides which values a summary or an alert shows. Pure.
public enum Disclosure: Sendable {
  /// For a reader who may read the object: every value but those that look like credentials.
  case masked
  /// For a reader outside the cluster: only the values of a few harmless fields.
  case harmless

  private static let harmlessFields: Set<String> = [
    "image", "replicas", "port", "targetPort", "containerPort", "suspend", "unschedulable",
  ]
  private static let harmlessMaps: Set<String> = [
    "selector", "podSelector", "nodeSelector", "limits", "requests",
  ]
  /// Their keys are the user's own, so a harmless name among them means nothing.
  private static let freeFormFields: Set<String> = [
    "annotations", "config", "data", "env", "parameters", "set", "values", "valuesObject",
  ]

  private static let outlinedCount: Int = 20

  /// Returns free text, such as a status message, without the credentials that it recognizes.
  public static func masking(_ text: String) -> String { CredentialScanner.masked(text) }

  /// Returns a change with the values that may be shown; nil if only its path may.
  ///
  /// - Parameter versions: The whole objects, in which a flag can mark the next argument.
  public func presenting(_ change: ObjectChange, in versions: [JSONValue]) -> ObjectChange? {
    let path = Self.components(of: change.path)
    guard self == .masked || Self.isHarmless(change, at: path, in: versions) else { return nil }
    let names = path.filter { Int($0.name) == nil }
    var parent = names.dropLast().last
    if parent?.isBracketed == true, names.last?.name != "value" { parent = nil }
    let isElement = path.suffix(2).contains { Int($0.name) != nil || $0.name == "args" }
    let arguments = isElement ? versions.flatMap(Self.credentialArguments) : []
    func masked(_ value: JSONValue) -> JSONValue {
      guard
        !(value.arrayValue ?? [value]).prefix(Self.outlinedCount).contains(
          where: arguments.contains)
      else { return .string(SecretRedaction.marker) }
      return Self.masking(value, name: names.last?.name ?? "", parent: parent?.name ?? "")
    }
    let near =
      arguments.contains { $0 == change.old || $0 == change.new } ? change : Self.narrowed(change)
    var shown = ObjectChange(
      path: change.path, old: near.old.map(masked), new: near.new.map(masked))
    if shown.old == shown.new {
      shown.old = .string(SecretRedaction.changedMarker)
      shown.new = .string(SecretRedaction.marker)
    }
    return shown
  }

  /// Drops the common start of two long texts, so that their difference is in the scanned part.
  private static func narrowed(_ change: ObjectChange) -> ObjectChange {
    guard let old = change.old?.stringValue?.utf8, let new = change.new?.stringValue?.utf8 else {
      return change
    }
    let common = zip(old, new).lazy.prefix { $0 == $1 }.count { _ in true }
    let skipped = common - CredentialScanner.maximumBytes / 2
    guard skipped > 0 else { return change }
    let texts = [old, new].map { "…" + String(decoding: $0.dropFirst(skipped), as: UTF8.self) }
    return ObjectChange(path: change.path, old: .string(texts[0]), new: .string(texts[1]))
  }

  private typealias Component = (name: String, isBracketed: Bool)

  /// Divides the path of an `ObjectChange`.
  private static func components(of path: String) -> [Component] {
    path.utf8.split(omittingEmptySubsequences: false) { $0.isOne(of: "[]") }.enumerated()
      .flatMap { index, part -> [Component] in
        (index % 2 == 1 ? [part] : part.split(separator: 0x2E)).map {
          (String(decoding: $0, as: UTF8.self), index % 2 == 1)
        }
      }
  }

  private static func isHarmless(
    _ change: ObjectChange, at path: [Component], in versions: [JSONValue]
  ) -> Bool {
    let fields = path.filter { !$0.isBracketed }.map(\.name)
    guard fields.first == "spec", freeFormFields.isDisjoint(with: fields) else { return false }
    let isScalar = [change.old, change.new].allSatisfy {
      $0?.objectValue == nil && $0?.arrayValue == nil
    }
    // A custom resource can mean anything by these names.
    let maps = versions.contains(where: isCustom) ? ["matchLabels"] : harmlessMaps
    return !maps.isDisjoint(with: fields)
      || isScalar && harmlessFields.contains(path.last?.name ?? "")
  }

  private static func isCustom(_ object: JSONValue) -> Bool {
    let group = CoreV1.Pod(object).apiVersion.split(separator: "/").dropLast().joined()
    return !BuiltInResources.all.contains { $0.gvr.group == group }
  }

  /// Examines as much of a value as its outline shows, and masks the rest.
  private static func masking(_ value: JSONValue, name: String, parent: String, depth: Int = 2)
    -> JSONValue
  {
    guard depth >= 0 else { return .string(SecretRedaction.marker) }
    switch value {
    case .null, .bool: return value
    case .object(let members):
      let label = members["name"]?.stringValue ?? name
      let masked = members.enumerated().map { index, member in
        let parent = member.0 == "value" ? label : name
        return (
          member.0,
          masking(
            member.1, name: member.0, parent: parent, depth: index < outlinedCount ? depth - 1 : -1)
        )
      }
      return .object(JSONObject(masked))
    case .array(let elements):
      return .array(
        elements.indices.map { index in
          let isHidden = index >= outlinedCount || isCredential(at: index, in: elements)
          return masking(
            elements[index], name: name, parent: parent, depth: isHidden ? -1 : depth - 1)
        })
    default:
      let own = CredentialName(name.utf8)
      if own.isCredential || !own.isDescription && CredentialName(parent.utf8).isCredential {
        return .string(SecretRedaction.marker)
      }
      return value.stringValue.map { .string(masking($0)) } ?? value
    }
  }

  /// Returns the credentials that a path by position does not reveal: those of flags and variables.
  private static func credentialArguments(in value: JSONValue) -> [JSONValue] {
    if let own = value["value"], let name = value["name"]?.stringValue {
      return CredentialName(name.utf8).isCredential ? [own] : []
    }
    if let members = value.objectValue {
      // A container's command line has two parts.
      let line = ["command", "args"].flatMap { members[$0]?.arrayValue ?? [] }.filter {
        $0.stringValue != nil
      }
      return (members.values + [.array(line)]).flatMap(credentialArguments)
    }
    let elements = value.arrayValue ?? []
    return elements.indices.filter { isCredential(at: $0, in: elements) }.map { elements[$0] }
      + elements.flatMap(credentialArguments)
  }

  /// Whether the flag before an argument, or the program, shows that it is a credential.
  private static func isCredential(at index: Int, in arguments: [JSONValue]) -> Bool {
    guard index > 0, let flag = arguments[index - 1].stringValue?.utf8 else { return false }
    if let own = arguments[index].stringValue, own.hasPrefix("-p"),
      masking("\(arguments[0].stringValue ?? "") \(own)").contains(" -p" + SecretRedaction.marker)
    {
      return true
    }
    return flag.first == 0x2D && !flag.contains(0x3D) && CredentialName(flag).isCredential
  }
}
