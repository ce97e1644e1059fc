import JSONDocument
import KubernetesCore
import KubernetesSchema

extension OpenAPI {
  static let objectMeta: String = "io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta"
  private static let listMeta = "io.k8s.apimachinery.pkg.apis.meta.v1.ListMeta"
  private static let builtInFragments: FragmentCache = FragmentCache()

  /// The name under which a kind's schema is published: `com.example.stable.v1.Widget`.
  ///
  /// A name that a built-in type has gets the suffix `_v2`, which no kind can contain.
  static func definitionName(group: String, version: String, kind: String) -> String {
    let reversed = group.split(separator: ".").reversed().joined(separator: ".")
    let name = "\(reversed).\(version).\(kind)"
    return Catalogue.shared.type(name) == nil ? name : name + "_v2"
  }

  /// The address of the document of a group and version, with a hash that changes with it.
  public static func v3IndexEntry(of resources: [ResourceInfo], group: String, version: String)
    -> JSONValue
  {
    var hash = fnv1a(edition.utf8)
    for resource in resources {
      guard let custom = resource.custom else { continue }
      let digest = custom.openAPIDigest.value { contentDigest(of: resource, custom) }
      hash = withUnsafeBytes(of: digest.littleEndian) { fnv1a($0, from: hash) }
    }
    let text = String(hash, radix: 16, uppercase: true)
    let padded = String(repeating: "0", count: 16 - text.count) + text
    let path = path(group: group, version: version)
    return ["serverRelativeURL": .string("/openapi/v3/\(path)?hash=\(padded)")]
  }

  /// Returns the v3 document of a group version, including its built-in resources if it has any.
  ///
  /// - Parameter resources: The custom resources of that group version.
  package static func v3(custom resources: [ResourceInfo], encoding: Encoding = .json) -> [UInt8] {
    let catalogue = Catalogue.shared
    let (group, version) = (resources.first?.group ?? "", resources.first?.version ?? "")
    let builtIn = catalogue.resources(group: group, version: version)
    let haveScales = resources.contains { $0.custom?.scale != nil }
    let roots =
      sharedTypes(catalogue, haveScales: haveScales)
      + (builtIn.isEmpty ? [] : rootTypes(group: group, version: version, catalogue))
    let shared = Fragment(
      paths: Paths(dialect: .v3, catalogue: catalogue).all(of: builtIn),
      schemas: Schemas(dialect: .v3, catalogue: catalogue).definitions(from: roots), .v3, encoding)
    return assemble(
      header: [
        "openapi": "3.0.0", "info": ["title": "Kubernetes CRD Swagger", "version": "v0.1.0"],
      ],
      [shared] + resources.compactMap { fragment(of: $0, .v3, encoding) }, .v3, encoding)
  }

  /// Returns the v2 document of built-in, custom and aggregated resources.
  ///
  /// - Parameter aggregated: The v2 documents of aggregated API servers.
  package static func v2(
    custom resources: [ResourceInfo], aggregated: [JSONValue] = [], encoding: Encoding = .json
  ) -> [UInt8] {
    let builtIn = builtInFragments.fragment(.v2, encoding) {
      let document = v2Document(catalogue: .shared)
      return Fragment(
        paths: document["paths"]?.objectValue ?? [:],
        schemas: document["definitions"]?.objectValue ?? [:], .v2, encoding)
    }
    var fragments = [builtIn] + resources.compactMap { fragment(of: $0, .v2, encoding) }
    if !aggregated.isEmpty {
      fragments.append(fragment(aggregating: aggregated, into: fragments, encoding))
    }
    return assemble(header: ["swagger": "2.0", "info": info], fragments, .v2, encoding)
  }

  /// Returns a custom resource's paths and schemas, which are cached until its CRD changes.
  static func fragment(of resource: ResourceInfo, _ dialect: Dialect, _ encoding: Encoding)
    -> Fragment?
  {
    guard let custom = resource.custom else { return nil }
    return custom.openAPIFragments.fragment(dialect, encoding) {
      let (group, version) = (custom.group, custom.version)
      let name = definitionName(group: group, version: version, kind: custom.kind)
      let listName = definitionName(group: group, version: version, kind: custom.listKind)
      let names: [(String, String)] = [
        ("\(group)/\(version)/\(custom.kind)", name),
        ("\(group)/\(version)/\(custom.listKind)", listName),
      ]
      let paths = Paths(
        dialect: dialect, catalogue: .shared, custom: Dictionary(names) { first, _ in first })
      let converter = CustomSchema(dialect: dialect)
      let schemas: JSONObject = [
        name: identified(converter.root(custom.source), as: custom.kind, custom),
        listName: identified(list(of: name, custom, converter), as: custom.listKind, custom),
      ]
      return Fragment(paths: paths.all(of: [resource]), schemas: schemas, dialect, encoding)
    }
  }

  /// Hashes every input of a resource's fragment.
  private static func contentDigest(of resource: ResourceInfo, _ custom: CustomResource) -> UInt64 {
    let names =
      [resource.resource, custom.kind, custom.listKind, "\(resource.namespaced)"]
      + resource.subresources.map(\.name) + custom.selectableFields.map(\.name)
    return fnv1a(custom.source.serialized(), from: fnv1a(names.joined(separator: "/").utf8))
  }

  private static func fnv1a(
    _ bytes: some Sequence<UInt8>, from hash: UInt64 = 0xcbf2_9ce4_8422_2325
  )
    -> UInt64
  {
    bytes.reduce(hash) { ($0 ^ UInt64($1)) &* 0x100_0000_01b3 }
  }

  private static func sharedTypes(_ catalogue: Catalogue, haveScales: Bool) -> [TypeID] {
    let names = [
      objectMeta, listMeta, "io.k8s.apimachinery.pkg.apis.meta.v1.Status",
      "io.k8s.apimachinery.pkg.apis.meta.v1.DeleteOptions",
      "io.k8s.apimachinery.pkg.apis.meta.v1.Patch",
    ]
    return (names + (haveScales ? ["io.k8s.api.autoscaling.v1.Scale"] : []))
      .compactMap { catalogue.type($0)?.id }
  }

  /// Adds the group, version, kind and selectable fields to a top-level schema.
  private static func identified(_ schema: JSONValue, as kind: String, _ custom: CustomResource)
    -> JSONValue
  {
    var schema = schema
    schema["x-kubernetes-group-version-kind"] = [
      ["group": .string(custom.group), "kind": .string(kind), "version": .string(custom.version)]
    ]
    if !custom.selectableFields.isEmpty {
      schema["x-kubernetes-selectable-fields"] = .array(
        custom.selectableFields.map { ["fieldPath": .string($0.name)] })
    }
    return schema
  }

  private static func list(of item: String, _ custom: CustomResource, _ converter: CustomSchema)
    -> JSONValue
  {
    var properties = CustomSchema.typeMembers
    properties["items"] = [
      "type": "array", "description": "Objects in the list.",
      "items": ["$ref": .string(converter.dialect.references + item)],
    ]
    properties["metadata"] = converter.reference(
      to: listMeta, "List metadata: the resourceVersion and the continue token.")
    return [
      "type": "object", "description": .string("A list of \(custom.kind) objects."),
      "required": ["items"], "properties": .object(properties),
    ]
  }
}
