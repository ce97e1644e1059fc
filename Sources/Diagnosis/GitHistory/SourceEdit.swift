import JSONDocument
import KubernetesCore
import YAMLDocument

/// The kind and name with which a manifest declares an object.
package struct ManifestName: Sendable, Hashable, CustomStringConvertible {
  let kind: String
  let name: String

  package var description: String { "\(kind) \(name)" }

  package init?(_ object: JSONValue?) {
    guard let object else { return nil }
    (kind, name) = (CoreV1.Pod(object).kind, object.meta.name)
    // Kustomize's own files have a kind, and may have a name.
    if kind.isEmpty || name.isEmpty
      || object["apiVersion"]?.stringValue?.hasPrefix("kustomize.config.k8s.io/") == true
    {
      return nil
    }
  }

  /// Whether the manifest can become an object, whose name may have gained a prefix or a suffix.
  func mayDeclare(_ object: ManifestName) -> Bool {
    kind == object.kind && "-\(object.name)-".contains("-\(name)-")
  }
}

/// The change of one value in one file of a commit. Pure.
package struct SourceEdit: Sendable, Hashable {
  /// The relation of a file to the application that is rehearsed.
  enum Scope: Sendable {
    case own
    /// The application reads it, and others may.
    case shared
    /// Only other applications read it.
    case foreign
  }

  private struct Place: Hashable {
    var file: String
    var object: ManifestName?
    /// Tells apart the documents of a file that have the same `object`.
    var index: Int
  }

  package var file: String
  /// Nil in a file that is no manifest, such as a chart's values or templates.
  package var object: ManifestName?
  package var field: FieldEdit

  /// Whether it adds a whole manifest, which its revert would remove.
  package var addsManifest: Bool { object != nil && field.path.isEmpty && field.old == nil }

  /// Whether it changes the parts that Kustomize or Helm includes.
  var changesParts: Bool {
    object == nil
      && ["bases", "components", "dependencies", "resources"].contains(field.path.first)
  }

  private var isInInput: Bool {
    [".json", ".yaml", ".yml", "Kustomization"].contains(where: file.hasSuffix)
      && !file.hasPrefix(".")
  }

  /// Whether its revert can delete objects that the rehearsal of one application does not show.
  ///
  /// - Parameter objects: Those of the rehearsed application.
  func mayAffectOtherData(in scope: Scope, besides objects: [ManifestName]) -> Bool {
    switch scope {
    case .own: return addsManifest && !objects.contains { object?.mayDeclare($0) == true }
    case .shared: return mayAddObjects
    case .foreign:
      if mayAddObjects { return true }
      guard isInInput, !field.path.contains(where: ["image", "images", "tag"].contains) else {
        return false
      }
      // A value can become a name, a controller can prune, and a scale-down can release claims.
      guard let object else { return true }
      return !BuiltInResources.all.contains { $0.kind == object.kind }
        || field.path == ["spec", "replicas"] && object.kind != "Deployment"
    }
  }

  /// Whether its revert can remove objects from the application that reads the file.
  var mayAddObjects: Bool {
    guard object == nil else { return addsManifest }
    // An object with another name is a new one.
    if ["namePrefix", "nameSuffix", "namespace"].contains(field.path.first) { return true }
    return isInInput && (changesParts || field.old == nil || field.new?.boolValue != nil)
  }

  /// - Parameter files: The contents before and after a commit; nil if the file is absent.
  package static func all(in files: [(path: String, old: String?, new: String?)]) -> [SourceEdit] {
    var before = documents(of: files.map { ($0.path, $0.old) })
    let after = documents(of: files.map { ($0.path, $0.new) })
    let places = Set(after.map(\.place))
    var edits: [SourceEdit] = []
    func add(_ place: Place, _ old: JSONValue?, _ new: JSONValue?) {
      edits += FieldEdit.all(from: old, to: new).map {
        SourceEdit(file: place.file, object: place.object, field: $0)
      }
    }
    for (place, value) in after {
      // A manifest may have moved to another file.
      let index =
        before.firstIndex { $0.place == place }
        ?? before.firstIndex {
          place.object != nil && $0.place.object == place.object && !places.contains($0.place)
        }
      add(place, index.map { before.remove(at: $0).value }, value)
    }
    for (place, value) in before { add(place, value, nil) }
    return edits
  }

  private static func documents(of files: [(path: String, text: String?)])
    -> [(place: Place, value: JSONValue)]
  {
    files.flatMap { path, text in
      var counts: [ManifestName?: Int] = [:]
      return (text.map { values(in: $0, at: path) } ?? []).map { value in
        let name = ManifestName(value)
        counts[name, default: 0] += 1
        return (Place(file: path, object: name, index: counts[name] ?? 0), value)
      }
    }
  }

  private static func values(in text: String, at path: String) -> [JSONValue] {
    let isTemplate = text.contains("{{") && "/\(path)".contains("/templates/")
    if !isTemplate, let documents = try? YAMLReader.readStream(text.utf8) {
      let values = documents.map(\.value).filter { !$0.isNull }
      if values.allSatisfy({ $0.objectValue != nil || $0.arrayValue != nil }) {
        return values.flatMap { $0["kind"] == "List" ? $0["items"]?.arrayValue ?? [] : [$0] }
      }
    }
    // Any other text becomes the values of its lines, by the word before their colon or equals sign.
    var lines: JSONValue = [:]
    for line in text.split(whereSeparator: \.isNewline) {
      let parts = line.drop { " \t-".contains($0) }.split(maxSplits: 1) { ":=".contains($0) }
      let key = parts.count == 2 ? "line " + parts[0] : "line"
      lines[key] = .string((lines[key]?.stringValue ?? "") + (parts.last ?? "") + "\n")
    }
    return [lines]
  }
}
