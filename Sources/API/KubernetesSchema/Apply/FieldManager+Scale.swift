import JSONDocument

extension FieldManager {
  private static let replicas: FieldSet = {
    var fields = FieldSet()
    fields.insert([.field("spec"), .field("replicas")])
    return fields
  }()

  private static func ownsReplicas(_ fields: FieldSet) -> Bool {
    fields[.field("spec")].children[.field("replicas")].isMember
  }

  /// Whether somebody manages the field at a path of names.
  public static func isOwned(_ path: [String], in managedFields: JSONValue?) -> Bool {
    let owners = ManagedFields(encoded: managedFields) ?? ManagedFields()
    return owners.entries.values.contains { entry in
      var fields = entry.fields
      for name in path.dropLast() { fields = fields[.field(name)].children }
      return path.last.map { fields[.field($0)].isMember } ?? false
    }
  }

  /// `managedFields` where nobody manages the field at a path of names.
  public static func disowned(_ path: [String], in managedFields: JSONValue?) -> JSONValue? {
    guard var owners = ManagedFields(encoded: managedFields) else { return managedFields }
    var field = FieldSet()
    field.insert(path.map { .field($0) })
    for (manager, entry) in owners.entries {
      let rest = entry.fields.subtracting(field)
      if rest.isEmpty {
        owners.entries[manager] = nil
      } else {
        owners.entries[manager]?.fields = rest
      }
    }
    return owners.encoded
  }

  /// Of an object's `managedFields` what its Scale shows: who owns the replicas.
  ///
  /// - Parameter apiVersion: that of the Scale.
  public static func ownersOfReplicas(_ managedFields: JSONValue?, apiVersion: String)
    -> JSONValue?
  {
    shown(of: ManagedFields(encoded: managedFields) ?? ManagedFields(), apiVersion).encoded
  }

  private static func shown(of owners: ManagedFields, _ apiVersion: String) -> ManagedFields {
    var shown = ManagedFields()
    for (manager, entry) in owners.entries where ownsReplicas(entry.fields) {
      shown.entries[manager.inVersion(apiVersion)] = ManagedFields.Entry(
        apiVersion: apiVersion, time: entry.time, fields: replicas)
    }
    return shown
  }

  /// Applies to the `Scale` of an object, of whose `managedFields` a Scale shows who owns the
  /// replicas.
  ///
  /// - Parameter parent: the object's `managedFields` and version.
  /// - Returns: the Scale as it is then, and the object's new `managedFields`.
  public func applyScale(
    _ configuration: JSONValue, to scale: JSONValue,
    parent: (managedFields: JSONValue?, apiVersion: String), force: Bool, _ write: Write
  ) throws(Conflicts) -> (scale: JSONValue, managedFields: JSONValue?) {
    var owners = ManagedFields(encoded: parent.managedFields) ?? ManagedFields()
    let shown = Self.shown(of: owners, write.apiVersion)
    var live = scale
    live.set(shown.encoded, at: "metadata", "managedFields")
    guard
      var result = try apply(configuration, to: live, force: force, isCreation: false, write)
    else { return (scale, parent.managedFields) }
    var left =
      (ManagedFields(encoded: result.at("metadata", "managedFields")) ?? ManagedFields()).entries
      .filter { Self.ownsReplicas($0.value.fields) }
    result.set(nil, at: "metadata", "managedFields")
    for (manager, entry) in owners.entries where Self.ownsReplicas(entry.fields) {
      if left.removeValue(forKey: manager.inVersion(write.apiVersion)) != nil { continue }
      let rest = entry.fields.subtracting(Self.replicas)
      if rest.isEmpty {
        owners.entries[manager] = nil
      } else {
        owners.entries[manager]?.fields = rest
      }
    }
    for (manager, _) in left {
      owners.entries[manager.inVersion(parent.apiVersion)] = ManagedFields.Entry(
        apiVersion: parent.apiVersion, time: nil, fields: Self.replicas)
    }
    return (result, owners.encoded)
  }
}

extension ManagedFields.Manager {
  /// The same one in another version.
  fileprivate func inVersion(_ apiVersion: String) -> Self {
    var manager = self
    if !applies { manager.apiVersion = apiVersion }
    return manager
  }
}
