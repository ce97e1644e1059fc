import JSONDocument
import KubernetesCore
import KubernetesSchema

/// The custom resources of one state of the store, compiled: what the catalogue is to built-in ones.
///
/// The cost of changing one CRD does not depend on the number of CRDs.
public struct CustomCatalogue: Sendable {
  package struct GroupVersion: Sendable, Hashable {
    package let group: String
    package let version: String

    package init(group: String, version: String) {
      self.group = group
      self.version = version
    }
  }

  /// The consequences of changing one CRD.
  package struct Change: Sendable {
    /// Other CRDs that request a name which this one acquired or released.
    package var rivals: Set<String>
    /// Group versions that the CRD declared as served, before or after the change.
    package var groupVersions: Set<GroupVersion>
    /// Resources that the CRD served before the change.
    package var replaced: [GroupVersionResource]
  }

  /// One definition, and what it was compiled from.
  struct Compiled: Sendable {
    var object: JSONValue
    var revision: UInt64
    var schemaRevision: UInt64
    var definition: CustomResourceDefinition
    var schemas: [String: StructuralSchema]
    var rules: [String: RuleValidator]
    var resources: [ResourceInfo]
  }

  private(set) var compiled: [String: Compiled] = [:]
  /// CRDs by the names in their `spec.names` and `status.acceptedNames`.
  private(set) var requesters: NameIndex = NameIndex()
  private(set) var holders: NameIndex = NameIndex()
  /// Served resources by group, version and plural. No inner dictionary is empty.
  private var served: [String: [String: [String: ResourceInfo]]] = [:]
  /// The number of CRDs, established or not, that declare each group version as served.
  private var declarations: [GroupVersion: Int] = [:]
  /// Increases with every change; identifies the state that a cached document describes.
  package private(set) var generation: UInt64 = 0

  public init() {}

  /// Compiles what has changed since another state.
  ///
  /// - Parameter definitions: all that are stored, each with the revision of its last change.
  public init(
    definitions: [(object: JSONValue, revision: UInt64)], previous: CustomCatalogue,
    hash: (ResourceInfo) -> String = { _ in "" }
  ) {
    for (object, revision) in definitions {
      let name = object.meta.name
      replace(name, with: Self.compile(object, revision, previous.compiled[name], hash))
    }
  }

  /// Adds or replaces one CRD.
  package mutating func set(
    _ name: String, to object: JSONValue, revision: UInt64, hash: (ResourceInfo) -> String
  ) -> Change {
    replace(name, with: Self.compile(object, revision, compiled[name], hash))
  }

  package mutating func remove(_ name: String) -> Change { replace(name, with: nil) }

  @discardableResult
  private mutating func replace(_ name: String, with new: Compiled?) -> Change {
    let old = compiled[name]
    compiled[name] = new
    generation += 1
    for info in old?.resources ?? [] {
      served[info.group]?[info.version]?[info.resource] = nil
      if served[info.group]?[info.version]?.isEmpty == true {
        served[info.group]?[info.version] = nil
      }
      if served[info.group]?.isEmpty == true { served[info.group] = nil }
    }
    for info in new?.resources ?? [] {
      served[info.group, default: [:]][info.version, default: [:]][info.resource] = info
    }
    let (oldVersions, newVersions) = (Self.declaredVersions(old), Self.declaredVersions(new))
    for version in oldVersions {
      let remaining = (declarations[version] ?? 0) - 1
      declarations[version] = remaining > 0 ? remaining : nil
    }
    for version in newVersions { declarations[version, default: 0] += 1 }
    requesters.move(
      name, from: old?.definition.requestedClaims ?? [], to: new?.definition.requestedClaims ?? [])
    let (oldHeld, newHeld) = (old?.definition.heldClaims ?? [], new?.definition.heldClaims ?? [])
    holders.move(name, from: oldHeld, to: newHeld)
    return Change(
      rivals: requesters.definitions(with: oldHeld.symmetricDifference(newHeld))
        .subtracting([name]),
      groupVersions: oldVersions.union(newVersions), replaced: old?.resources.map(\.gvr) ?? [])
  }

  private static func declaredVersions(_ crd: Compiled?) -> Set<GroupVersion> {
    guard let definition = crd?.definition else { return [] }
    return Set(
      definition.versions.filter(\.isServed).map {
        GroupVersion(group: definition.group, version: $0.name)
      })
  }

  private static func compile(
    _ object: JSONValue, _ revision: UInt64, _ known: Compiled?,
    _ hash: (ResourceInfo) -> String
  ) -> Compiled {
    let definition = CustomResourceDefinition(object)
    // A status that changes leaves the schemas what they are.
    let isSame =
      known.map {
        $0.definition.uid == definition.uid && $0.definition.generation == definition.generation
      } ?? false
    var schemas: [String: StructuralSchema] = [:]
    var rules: [String: RuleValidator] = [:]
    if isSame, let known {
      schemas = known.schemas
      rules = known.rules
    } else {
      for version in definition.versions {
        guard let source = version.schema else { continue }
        let prunes =
          ApiextensionsV1.CustomResourceDefinition(object).spec.preserveUnknownFields != true
        let schema = StructuralSchema(prunes ? source : LegacySchema.withoutPruning(source))
        schemas[version.name] = schema
        rules[version.name] = RuleValidator(schema)
      }
    }
    let schemaRevision = isSame ? known?.schemaRevision ?? revision : revision
    // An object that was written through another version may lack the storage version's defaults.
    let stored = definition.versions.first { $0.name == definition.storageVersion }?.schema
    let mayLackDefaults =
      schemas[definition.storageVersion]?.hasDefaults == true
      && definition.servedVersions.contains {
        $0.name != definition.storageVersion
          && ($0.schema != stored || definition.conversion != nil)
      }
    var resources: [ResourceInfo] = []
    for version in definition.servedVersions {
      let resource = CustomResource(
        definition, version, schemas: schemas, rules: rules[version.name],
        schemaRevision: mayLackDefaults ? .max : schemaRevision)
      var info = resource.info(definition)
      info.storageVersionHash = hash(info)
      resources.append(info)
    }
    return Compiled(
      object: object, revision: revision, schemaRevision: schemaRevision, definition: definition,
      schemas: schemas, rules: rules, resources: resources)
  }

  public var isEmpty: Bool { served.isEmpty }

  /// Returns a stored CRD and the revision of its last change.
  package func definition(named name: String) -> (object: JSONValue, revision: UInt64)? {
    compiled[name].map { ($0.object, $0.revision) }
  }

  /// Whether any CRD, established or not, declares the group version as served.
  package func declares(_ version: GroupVersion) -> Bool { declarations[version] != nil }

  package var declaredGroupVersions: [GroupVersion] { Array(declarations.keys) }

  /// In the order of their names, each with its versions by preference.
  public var groups: [(group: String, versions: [String])] {
    served.keys.sorted().map { ($0, versions(of: $0)) }
  }

  /// Returns a group's versions by preference; empty for an unknown group.
  package func versions(of group: String) -> [String] {
    (served[group] ?? [:]).keys.sorted { KubernetesVersion($0) > KubernetesVersion($1) }
  }

  public func resource(group: String, version: String, resource: String) -> ResourceInfo? {
    served[group]?[version]?[resource]
  }

  public func resource(group: String, version: String, kind: String) -> ResourceInfo? {
    holders.definitions(with: [NameClaim(group: group, scope: .kind, name: kind)]).sorted()
      .flatMap(resources(ofDefinition:)).first { $0.version == version && $0.kind == kind }
  }

  /// Returns one CRD's served versions by preference.
  package func resources(ofDefinition name: String) -> [ResourceInfo] {
    (compiled[name]?.resources ?? []).sorted {
      KubernetesVersion($0.version) > KubernetesVersion($1.version)
    }
  }

  /// In the order of their names; empty for an unknown group or version.
  public func resources(group: String, version: String) -> [ResourceInfo] {
    let resources = served[group]?[version] ?? [:]
    return resources.keys.sorted().compactMap { resources[$0] }
  }

  public var resources: [ResourceInfo] {
    groups.flatMap { group in
      group.versions.flatMap { resources(group: group.group, version: $0) }
    }
  }
}
