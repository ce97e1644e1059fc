import JSONDocument

// Kinds whose versions have other fields: each manager owns those of the version that it wrote in, and what
// a write changes of them shows only there.
extension FieldManager {
  /// The same objects in another version.
  public struct OtherVersion: Sendable {
    let schema: ApplySchema
    /// From the version of the field manager.
    let convert: @Sendable (JSONValue) -> JSONValue
    /// Back to it.
    let restore: @Sendable (JSONValue) -> JSONValue

    public init(
      schema: ApplySchema, convert: @escaping @Sendable (JSONValue) -> JSONValue,
      restore: @escaping @Sendable (JSONValue) -> JSONValue
    ) {
      self.schema = schema
      self.convert = convert
      self.restore = restore
    }
  }

  /// What a write changed, as each version shows it.
  struct Changes {
    let own: FieldComparison
    var others: [String: FieldComparison] = [:]

    subscript(apiVersion: String) -> FieldComparison { others[apiVersion] ?? own }
  }

  /// - Parameter own: what differs in the version of the field manager.
  func changes(
    from old: JSONValue, to new: JSONValue, _ own: FieldComparison, for managed: ManagedFields
  ) -> Changes {
    var changes = Changes(own: own)
    guard !others.isEmpty else { return changes }
    for entry in managed.entries.values where changes.others[entry.apiVersion] == nil {
      guard let other = others[entry.apiVersion] else { continue }
      changes.others[entry.apiVersion] =
        other.schema.compare(other.convert(old), other.convert(new)).subtractingTrees(ignored)
    }
    return changes
  }

  /// An object in one of the versions.
  private struct Versioned {
    var apiVersion: String
    var object: JSONValue
  }

  private func converted(_ value: Versioned, to apiVersion: String) -> JSONValue {
    if value.apiVersion == apiVersion { return value.object }
    let own = others[value.apiVersion]?.restore(value.object) ?? value.object
    return others[apiVersion]?.convert(own) ?? own
  }

  /// As `pruned`, where managers wrote in several versions.
  ///
  /// - Parameter last: what the manager applied before, in whichever version.
  func prunedInVersions(_ merged: JSONValue, _ last: ManagedFields.Entry, _ managed: ManagedFields)
    -> JSONValue
  {
    func schema(_ apiVersion: String) -> ApplySchema { others[apiVersion]?.schema ?? self.schema }
    func named(_ set: FieldSet, _ apiVersion: String) -> FieldSet {
      set.withNamedFields(schema(apiVersion), schema(apiVersion).root)
    }
    func fields(_ object: JSONValue, _ apiVersion: String) -> FieldSet {
      named(schema(apiVersion).fields(of: object), apiVersion)
    }
    let version = others[last.apiVersion] == nil ? apiVersion : last.apiVersion
    let lastFields = named(last.fields, version)
    let full = Versioned(
      apiVersion: version,
      object: converted(Versioned(apiVersion: apiVersion, object: merged), to: version))
    var pruned = full
    pruned.object = schema(version).removing(lastFields, from: full.object)
    // What anybody owns comes back, in the version in which it is owned.
    var owned: [String: FieldSet] = [:]
    for entry in managed.entries.values {
      owned[entry.apiVersion] = owned[entry.apiVersion]?.union(entry.fields) ?? entry.fields
    }
    let order = owned.keys.sorted { ($0 == version ? 0 : 1, $0) < ($1 == version ? 0 : 1, $1) }
    for other in order {
      let object = converted(full, to: other)
      let rest = fields(converted(pruned, to: other), other)
      let kept = rest.union(named(owned[other] ?? FieldSet(), other))
      pruned = Versioned(
        apiVersion: other,
        object: schema(other).removing(fields(object, other).subtracting(kept), from: object))
    }
    // Only what was applied before may go.
    let left = fields(converted(pruned, to: version), version)
    let gone = fields(full.object, version).subtracting(left).intersection(lastFields)
    if gone.isEmpty { return merged }
    let result = schema(version).removing(gone, from: full.object)
    guard version != apiVersion else { return result }
    var own = converted(Versioned(apiVersion: version, object: result), to: apiVersion)
    // What such writes don't reach is as it was.
    for child in ignored.list where child.node.isMember {
      if case .field(let name) = child.element { own[name] = merged[name] }
    }
    return own
  }
}
