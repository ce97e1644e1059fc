import JSONDocument
import Testing

@testable import KubernetesRules
@testable import KubernetesSchema

@Suite struct OpenAPITests {
  /// All `$ref`s below a value.
  private func references(_ value: JSONValue) -> Set<String> {
    switch value {
    case .object(let object):
      object.reduce(into: []) { found, member in
        if member.0 == "$ref", let target = member.1.stringValue {
          found.insert(target)
        } else {
          found.formUnion(references(member.1))
        }
      }
    case .array(let elements): elements.reduce(into: []) { $0.formUnion(references($1)) }
    default: []
    }
  }

  @Test func documentsAreClosed() throws {
    for (group, version) in [("", "v1"), ("apps", "v1"), ("autoscaling", "v2")] {
      let bytes = try #require(OpenAPI.v3(group: group, version: version))
      let document = try JSONValue(parsing: bytes)
      let schemas = try #require(document.at("components", "schemas")?.objectValue)
      for reference in references(document) {
        #expect(schemas.contains(String(reference.dropFirst("#/components/schemas/".count))))
      }
    }
    let v2 = try JSONValue(parsing: OpenAPI.v2())
    let definitions = try #require(v2["definitions"]?.objectValue)
    for reference in references(v2) {
      #expect(definitions.contains(String(reference.dropFirst("#/definitions/".count))))
    }
  }

  @Test func typesThatAreOwnedAsAWholeSaySo() throws {
    let definitions = try JSONValue(parsing: OpenAPI.v2())["definitions"]
    func mapType(_ name: String) -> JSONValue? {
      definitions?["io.k8s.api.\(name)"]?["x-kubernetes-map-type"]
    }
    #expect(mapType("rbac.v1.RoleRef") == "atomic")
    #expect(mapType("admissionregistration.v1.Variable") == "atomic")
    #expect(mapType("core.v1.PodSpec") == nil)
  }

  /// Clients look for these words in what `kubectl explain` prints.
  @Test func whatObjectsHaveInCommonIsDescribedInWordsThatClientsKnow() throws {
    let v2 = try JSONValue(parsing: OpenAPI.v2())
    let definitions = try #require(v2["definitions"])
    let pod = definitions["io.k8s.api.core.v1.Pod"]?["properties"]
    let metadata = definitions["io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta"]?["properties"]
    for (field, words) in [
      (pod?["apiVersion"], "APIVersion defines"), (pod?["metadata"], "Standard object's metadata"),
      (metadata?["creationTimestamp"], "CreationTimestamp is a timestamp"),
    ] {
      #expect(field?["description"]?.stringValue?.hasPrefix(words) == true)
    }
  }

  @Test func patchesTakeFieldValidation() throws {
    let bytes = try #require(OpenAPI.v3(group: "apps", version: "v1"))
    let document = try JSONValue(parsing: bytes)
    let patch = document["paths"]?["/apis/apps/v1/namespaces/{namespace}/deployments/{name}"]?[
      "patch"]
    let names = (patch?["parameters"]?.arrayValue ?? []).compactMap { $0["name"]?.stringValue }
    #expect(names.contains("fieldValidation"))
    #expect(names.contains("dryRun"))
    #expect(
      patch?["x-kubernetes-group-version-kind"]
        == ["group": "apps", "kind": "Deployment", "version": "v1"])
    let spec = document.at("components", "schemas")?["io.k8s.api.core.v1.PodSpec"]
    let containers = spec?.at("properties", "containers")
    #expect(containers?["x-kubernetes-patch-merge-key"] == "name")
    #expect(containers?["x-kubernetes-list-type"] == "map")
  }

  /// What tools make of the document that write a client: a method for each identifier.
  @Test(arguments: [
    ("/api/v1/namespaces", "get", "listCoreV1Namespace", "core_v1", ["200", "401"]),
    ("/api/v1/pods", "get", "listCoreV1PodForAllNamespaces", "core_v1", ["200", "401"]),
    (
      "/apis/apps/v1/namespaces/{namespace}/deployments", "delete",
      "deleteAppsV1CollectionNamespacedDeployment", "apps_v1", ["200", "401"]
    ),
    (
      "/apis/rbac.authorization.k8s.io/v1/clusterroles", "post",
      "createRbacAuthorizationV1ClusterRole", "rbacAuthorization_v1",
      ["200", "201", "202", "401"]
    ),
    (
      "/api/v1/namespaces/{namespace}/serviceaccounts/{name}/token", "post",
      "createCoreV1NamespacedServiceAccountToken", "core_v1", ["200", "201", "202", "401"]
    ),
    (
      "/api/v1/namespaces/{namespace}/pods/{name}/exec", "get",
      "connectCoreV1GetNamespacedPodExec", "core_v1", ["200", "401"]
    ),
    (
      "/api/v1/nodes/{name}/proxy/{path}", "head", "connectCoreV1HeadNodeProxyWithPath",
      "core_v1", ["200", "401"]
    ),
  ])
  func operationsHaveNames(
    path: String, method: String, identifier: String, tag: String, codes: [String]
  ) throws {
    let operation = try #require(
      try JSONValue(parsing: OpenAPI.v2())["paths"]?[path]?[method])
    #expect(operation["operationId"] == .string(identifier))
    #expect(operation["tags"] == [.string(tag)])
    #expect(operation["responses"]?.objectValue?.keys.sorted() == codes)
  }

  @Test func deletionsTakeOptionsAndAnswerAsTheirKindDoes() throws {
    let paths = try JSONValue(parsing: OpenAPI.v2())["paths"]
    for (resource, answer) in [
      ("configmaps", "apimachinery.pkg.apis.meta.v1.Status"), ("pods", "api.core.v1.Pod"),
    ] {
      let operation = paths?["/api/v1/namespaces/{namespace}/\(resource)/{name}"]?["delete"]
      let names = operation?["parameters"]?.arrayValue?.compactMap { $0["name"]?.stringValue }
      #expect(
        names == ["body", "dryRun", "gracePeriodSeconds", "orphanDependents", "propagationPolicy"])
      #expect(
        operation?.at("responses", "200", "schema", "$ref")
          == .string("#/definitions/io.k8s.\(answer)"))
    }
  }

  /// What `kubectl explain` and editors show of a field beside its words.
  @Test func schemasSayWhatFieldsMayHold() throws {
    let bytes = try #require(OpenAPI.v3(group: "", version: "v1"))
    let schemas = try JSONValue(parsing: bytes).at("components", "schemas")
    func property(_ type: String, _ name: String) -> JSONValue? {
      schemas?["io.k8s.api.core.v1.\(type)"]?["properties"]?[name]
    }
    #expect(
      property("Container", "imagePullPolicy")?["enum"] == ["Always", "IfNotPresent", "Never"])
    #expect(
      property("PersistentVolumeSpec", "accessModes")?["items"]
        == [
          "type": "string", "default": "",
          "enum": ["ReadOnlyMany", "ReadWriteMany", "ReadWriteOnce", "ReadWriteOncePod"],
        ])
    #expect(
      property("PodSpec", "containers")?["items"]
        == [
          "allOf": [["$ref": "#/components/schemas/io.k8s.api.core.v1.Container"]], "default": [:],
        ]
    )
    #expect(property("Pod", "spec")?["default"] == [:])
    #expect(property("PodSpec", "securityContext")?["default"] == nil)
    #expect(schemas?["io.k8s.api.core.v1.NodeSelector"]?["x-kubernetes-map-type"] == "atomic")
    #expect(schemas?["io.k8s.api.core.v1.SeccompProfile"]?["x-kubernetes-unions"] != nil)
  }

  @Test func theIndexNamesEveryGroup() {
    let index = OpenAPI.v3Index()["paths"]?.objectValue ?? [:]
    #expect(index.contains("api/v1"))
    #expect(index.contains("apis/apps/v1"))
    let groups = Catalogue.shared.groups
    let versions = groups.reduce(0) { $0 + $1.versions.count }
    // And what the server says of itself: of each group but the core one, and five paths more.
    #expect(index.count == versions + groups.count - 1 + 5)
    #expect(OpenAPI.v3(group: "nope", version: "v1") == nil)
  }

  /// The bytes of each field of a message, by number, in order.
  private func fields(_ bytes: ArraySlice<UInt8>) throws -> [Int: [ArraySlice<UInt8>]] {
    var reader = ProtobufReader(bytes)
    var fields: [Int: [ArraySlice<UInt8>]] = [:]
    while let (number, value) = try reader.next() {
      if case .bytes(let bytes) = value { fields[number, default: []].append(bytes) }
    }
    return fields
  }

  private func entry(_ name: String, in list: [ArraySlice<UInt8>]?) throws -> [Int: [ArraySlice<
    UInt8
  >]] {
    for bytes in list ?? [] {
      let entry = try fields(bytes)
      if entry[1]?.first.map({ String(decoding: $0, as: UTF8.self) }) == name,
        let value = entry[2]?.first
      {
        return try fields(value)
      }
    }
    Issue.record("no entry \(name)")
    return [:]
  }

  private func text(_ bytes: [ArraySlice<UInt8>]?) -> String? {
    bytes?.first.map { String(decoding: $0, as: UTF8.self) }
  }

  /// Numbers of `openapi.v2`: Document 1 swagger, 8 paths, 9 definitions; Schema 22 type, 25
  /// properties, 31 extensions; PathItem 8 patch; Operation 8 parameters.
  @Test func protobufSaysTheSame() throws {
    let document = try fields(OpenAPI.v2Protobuf()[...])
    #expect(text(document[1]) == "2.0")
    let definitions = try fields(try #require(document[9]?.first))
    let json = try JSONValue(parsing: OpenAPI.v2())
    #expect(definitions[1]?.count == json["definitions"]?.objectValue?.count)
    let deployment = try entry("io.k8s.api.apps.v1.Deployment", in: definitions[1])
    let type = try fields(try #require(deployment[22]?.first))
    #expect(text(type[1]) == "object")
    let kinds = try entry("x-kubernetes-group-version-kind", in: deployment[31])
    let yaml = try #require(text(kinds[2]))
    #expect(
      try JSONValue(parsing: Array(yaml.utf8))
        == [["group": "apps", "kind": "Deployment", "version": "v1"]])
    let properties = try fields(try #require(deployment[25]?.first))
    let spec = try entry("spec", in: properties[1])
    #expect(text(spec[1]) == "#/definitions/io.k8s.api.apps.v1.DeploymentSpec")

    let paths = try fields(try #require(document[8]?.first))
    let item = try entry("/apis/apps/v1/namespaces/{namespace}/deployments/{name}", in: paths[2])
    let patch = try fields(try #require(item[8]?.first))
    // ParametersItem 1 → Parameter 2 → NonBodyParameter 3 (query) → 4 name.
    let names = try (patch[8] ?? []).compactMap { bytes -> String? in
      let parameter = try fields(try #require(fields(bytes)[1]?.first))
      guard let nonBody = parameter[2]?.first else { return nil }
      return text(try fields(try #require(fields(nonBody)[3]?.first))[4])
    }
    #expect(names == ["dryRun", "fieldManager", "fieldValidation", "force"])
  }

  /// Numbers of `openapi.v3`: Document 1 openapi, 4 paths, 5 components; what may be a reference is
  /// field 1, a reference field 2; Schema 25 type, 26 allOf, 31 properties; PathItem 10 patch;
  /// Operation 6 parameters.
  @Test func protobufOfVersion3SaysTheSame() throws {
    let json = try #require(OpenAPI.v3(group: "apps", version: "v1"))
    let document = try fields(try #require(OpenAPI.protobufV3(json))[...])
    #expect(text(document[1]) == "3.0.0")
    let components = try fields(try #require(document[5]?.first))
    let schemas = try fields(try #require(components[1]?.first))
    #expect(
      schemas[1]?.count
        == (try JSONValue(parsing: json)).at("components", "schemas")?.objectValue?.count)
    let named = try entry("io.k8s.api.apps.v1.Deployment", in: schemas[1])
    let deployment = try fields(try #require(named[1]?.first))
    #expect(text(deployment[25]) == "object")
    let properties = try fields(try #require(deployment[31]?.first))
    let spec = try fields(try #require(entry("spec", in: properties[1])[1]?.first))
    let choice = try fields(try #require(spec[26]?.first))
    let reference = try fields(try #require(choice[2]?.first))
    #expect(text(reference[1]) == "#/components/schemas/io.k8s.api.apps.v1.DeploymentSpec")

    let paths = try fields(try #require(document[4]?.first))
    let item = try entry("/apis/apps/v1/namespaces/{namespace}/deployments/{name}", in: paths[1])
    let patch = try fields(try #require(item[10]?.first))
    let names = try (patch[6] ?? []).map { bytes in
      text(try fields(try #require(fields(bytes)[1]?.first))[1])
    }
    #expect(names == ["dryRun", "fieldManager", "fieldValidation", "force"])
  }

  /// Schemas of custom resources say more than those of built-in kinds.
  @Test func boundsAndPlainDefaultsHaveTheirPlaces() throws {
    let json: JSONValue = [
      "components": [
        "schemas": [
          "a": [
            "minimum": 1.5, "maxLength": 3, "default": "x", "additionalProperties": false,
            "not": ["nullable": true],
          ]
        ]
      ]
    ]
    var schema = ProtobufWriter()
    schema.double(1.5, field: 13)
    schema.integer(3, field: 15)
    var value = ProtobufWriter()
    value.string("x", field: 3)
    schema.message(value, field: 33)
    var isOpen = ProtobufWriter()
    isOpen.boolean(false, field: 2)
    schema.message(isOpen, field: 32)
    var not = ProtobufWriter()
    not.boolean(true, field: 1)
    schema.message(not, field: 29)
    let bytes = try #require(OpenAPI.protobufV3(json.serialized()))
    let components = try fields(try #require(fields(bytes[...])[5]?.first))
    let named = try entry("a", in: fields(try #require(components[1]?.first))[1])
    #expect(named[1]?.first.map { Array($0) } == schema.bytes)
  }
}
