import JSONDocument
import KubernetesCore

// `kubectl apply` without `--server-side` keeps what it applied in an annotation. Who changes over to
// applying on the server, or back, goes on from there. As upstream, the manager `kubectl` alone is taken
// for the same client.
extension FieldManager {
  private static let lastApplied = "kubectl.kubernetes.io/last-applied-configuration"

  /// Applies as `apply` does, but doesn't hold against kubectl what it applied by itself before, and has its
  /// annotation say what was applied now.
  ///
  /// - Parameter sent: the configuration as it came.
  public func applyForClient(
    _ configuration: JSONValue, sent: JSONValue, to live: JSONValue, force: Bool,
    isCreation: Bool, _ write: Write
  ) throws(Conflicts) -> JSONValue? {
    guard write.manager == "kubectl" else {
      return try apply(configuration, to: live, force: force, isCreation: isCreation, write)
    }
    let applied: JSONValue?
    do throws(Conflicts) {
      applied = try apply(configuration, to: live, force: force, isCreation: isCreation, write)
    } catch {
      let own = pathsOfLastApplied(to: live)
      let others = error.conflicts.filter { !own.contains($0.path) }
      guard others.isEmpty else { throw Conflicts(conflicts: others) }
      applied = try apply(configuration, to: live, force: true, isCreation: isCreation, write)
    }
    guard var result = applied, !Self.lastApplied(in: result).isEmpty else { return applied }
    Self.note(sent, in: &result)
    return result
  }

  private static func lastApplied(in object: JSONValue) -> String {
    object.at("metadata", "annotations", lastApplied)?.stringValue ?? ""
  }

  /// The fields that the annotation names and that still have the value that it gives them.
  private func pathsOfLastApplied(to live: JSONValue) -> Set<String> {
    guard let configuration = try? JSONValue(parsing: Array(Self.lastApplied(in: live).utf8)),
      configuration["apiVersion"]?.stringValue == apiVersion,
      schema.mismatch(of: configuration) == nil
    else { return [] }
    let difference = schema.compare(configuration, Self.stripped(live))
    let fields = schema.fields(of: configuration).subtracting(difference.modified)
      .subtracting(difference.added).subtracting(difference.removed)
    return Set(fields.paths.map { $0.map(\.display).joined() })
  }

  private static func note(_ sent: JSONValue, in object: inout JSONValue) {
    var configuration = stripped(sent)
    if configuration.at("metadata", "annotations", lastApplied) != nil {
      configuration.set(nil, at: "metadata", "annotations", lastApplied)
    }
    let bytes = ProtobufFacts.escapingMarkup(sorted(configuration).serialized())
    let text = String(decoding: bytes, as: UTF8.self) + "\n"
    object.set(.string(text), at: "metadata", "annotations", lastApplied)
    let size = (object.at("metadata", "annotations")?.objectValue ?? [:]).reduce(0) {
      $0 + $1.0.utf8.count + ($1.1.stringValue?.utf8.count ?? 0)
    }
    // Without it the object is still what was asked for.
    if size > NameRules.maximumAnnotationBytes {
      object.set(nil, at: "metadata", "annotations", lastApplied)
    }
  }

  /// Members by name, as Go writes maps.
  private static func sorted(_ value: JSONValue) -> JSONValue {
    switch value {
    case .object(let object):
      let members = object.map { ($0, sorted($1)) }
      return .object(
        JSONObject(members.sorted { $0.0.utf8.lexicographicallyPrecedes($1.0.utf8) }))
    case .array(let elements): return .array(elements.map(sorted))
    default: return value
    }
  }
}
