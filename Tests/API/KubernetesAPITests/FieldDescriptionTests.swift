import JSONDocument
import Testing

@testable import KubernetesRules
@testable import KubernetesSchema

/// Checks the text of `tools/api/descriptions` against the schema and the OpenAPI documents.
@Suite struct FieldDescriptionTests {
  /// Kinds for which every reachable type and field has a written description.
  private static let describedKinds: [(group: String, version: String, kinds: [String])] = [
    (
      "", "v1",
      [
        "Pod", "PodTemplate", "ReplicationController", "Service", "ConfigMap", "Secret",
        "PersistentVolume", "PersistentVolumeClaim",
      ]
    ),
    ("apps", "v1", ["Deployment", "ReplicaSet", "StatefulSet", "DaemonSet", "ControllerRevision"]),
    ("batch", "v1", ["Job", "CronJob"]),
    ("networking.k8s.io", "v1", ["NetworkPolicy"]),
    ("autoscaling", "v1", ["HorizontalPodAutoscaler"]),
    ("autoscaling", "v2", ["HorizontalPodAutoscaler"]),
    (
      "rbac.authorization.k8s.io", "v1",
      ["Role", "RoleBinding", "ClusterRole", "ClusterRoleBinding"]
    ),
  ]

  private let catalogue: Catalogue = .shared
  private let written: [String: String] = OpenAPI.Descriptions.written

  private func reachableTypes(group: String, version: String, kinds: [String]) throws -> [TypeInfo]
  {
    let roots = try kinds.map {
      try #require(catalogue.type(group: group, version: version, kind: $0)).id
    }
    return OpenAPI.Schemas.reachable(from: roots, catalogue).map { catalogue.type($0) }
  }

  private func describedTypes() throws -> [TypeInfo] {
    var seen: Set<TypeID> = []
    return try Self.describedKinds
      .flatMap { try reachableTypes(group: $0.group, version: $0.version, kinds: $0.kinds) }
      .filter { seen.insert($0.id).inserted }
  }

  private func words(in text: some StringProtocol) -> Set<String> {
    Set(text.split { !$0.isLetter && !$0.isNumber }.map { String($0) })
  }

  @Test func everyReachableTypeAndFieldHasAWrittenDescription() throws {
    let keys = try describedTypes().flatMap { type in
      [type.packagedName] + type.fields.map { "\(type.packagedName).\($0.name)" }
    }
    #expect(keys.contains("core.v1.TopologySpreadConstraint.maxSkew"))
    #expect(keys.filter { written[$0] == nil } == [])
  }

  @Test func descriptionsAreSentencesThatSayMoreThanTheName() {
    let filler = written.filter { key, text in
      let name = key.lowercased()
      let added = words(in: text.lowercased()).filter { $0.count > 2 && !name.contains($0) }
      return added.count < 3 || !text.hasSuffix(".")
    }
    #expect(filler == [:])
  }

  @Test func bothOpenAPIVersionsServeTheWrittenDescriptions() throws {
    let v2 = try JSONValue(parsing: OpenAPI.v2())["definitions"]
    for (group, version, kinds) in Self.describedKinds {
      let document = try #require(OpenAPI.v3(group: group, version: version))
      let v3 = try JSONValue(parsing: document).at("components", "schemas")
      for type in try reachableTypes(group: group, version: version, kinds: kinds) {
        for schema in [v2?[type.name], v3?[type.name]] {
          #expect(schema?["description"]?.stringValue == written[type.packagedName])
          for field in type.fields {
            let served = schema?.at("properties", field.name, "description")?.stringValue
            #expect(served == written["\(type.packagedName).\(field.name)"])
          }
        }
      }
    }
  }

  @Test func descriptionsNameEveryEnumerationValue() throws {
    let schemas = OpenAPI.Schemas(dialect: .v3, catalogue: catalogue)
    // These lists are long or repeat the spec's; kubectl prints them from the schema.
    let exempt: Set<String> = [
      "core.v1.Lifecycle.stopSignal", "core.v1.ContainerStatus.stopSignal",
      "core.v1.PersistentVolumeClaimStatus.accessModes",
      "core.v1.PersistentVolumeClaimStatus.allocatedResourceStatuses",
    ]
    for type in try describedTypes() {
      for field in type.fields {
        let key = "\(type.packagedName).\(field.name)"
        guard !exempt.contains(key),
          let values = schemas.enumeration(of: field.name, in: type)?.arrayValue
        else { continue }
        let missing = Set(values.compactMap(\.stringValue))
          .subtracting(words(in: written[key] ?? "")).subtracting([""])
        #expect(missing == [], "\(key)")
      }
    }
  }

  /// Returns the optional scalar fields of `object` and of the objects nested in it, as text.
  private func scalars(in object: JSONValue, of type: TypeInfo) -> [(key: String, value: String)] {
    guard !type.shortName.hasSuffix("Status") else { return [] }
    return type.fields.flatMap { field -> [(key: String, value: String)] in
      guard let value = object[field.name], !value.isNull, value != "" else { return [] }
      if value.objectValue != nil {
        guard case .type(let id) = field.type else { return [] }
        return scalars(in: value, of: catalogue.type(id))
      }
      guard !field.required, value.arrayValue == nil else { return [] }
      let text = value.stringValue ?? String(decoding: value.serialized(), as: UTF8.self)
      return [("\(type.packagedName).\(field.name)", text)]
    }
  }

  @Test func statedDefaultsAgreeWithDefaulting() throws {
    // The default is the value of another field, which an empty object lacks.
    let derived: Set<String> = ["core.v1.ServicePort.targetPort"]
    var checked: Set<String> = []
    for type in try describedTypes() where type.special == nil {
      var object: JSONValue = type.field("spec") == nil ? [:] : ["spec": [:]]
      Defaulting.apply(to: &object, typeName: type.name)
      for (key, value) in scalars(in: object, of: type) where !derived.contains(key) {
        let text = written[key] ?? ""
        let stated = text.firstRange(of: "Default: ").map { text[$0.upperBound...] } ?? ""
        #expect(
          stated.contains(value) && words(in: value).isSubset(of: words(in: stated)),
          "\(key) defaults to \(value)")
        checked.insert(key)
      }
    }
    #expect(
      checked.isSuperset(of: [
        "core.v1.Probe.periodSeconds", "apps.v1.RollingUpdateDeployment.maxSurge",
        "batch.v1.JobSpec.backoffLimit",
      ]))
  }

  @Test func fieldWithoutAnEntryFallsBackToItsName() throws {
    var type = try #require(catalogue.type("io.k8s.api.core.v1.Pod"))
    type.name = "io.example.v1.DNSWidget"
    #expect(OpenAPI.Descriptions.field("maxSize", of: type) == "Max size of the DNS widget.")
  }
}
