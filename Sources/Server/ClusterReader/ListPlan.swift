import JSONDocument
import KubernetesCore
import KubernetesRules
import KubernetesSchema

/// One resource to list, and the place of its objects in the store.
package struct ListRequest: Sendable, Hashable {
  package var source: GroupVersionResource
  /// Nil if Taffrail cannot store the objects, which are then only counted.
  package var storage: GroupVersionResource?
  package var kind: String
  package var isNamespaced: Bool
  package var isCustom: Bool = false

  package var name: String { (storage ?? source).description }

  /// Returns the request for a built-in resource in the version that Taffrail stores.
  package static func builtIn(_ resource: GroupVersionResource) -> ListRequest {
    let info = Catalogue.shared.resource(resource)
    return ListRequest(
      source: resource, storage: resource, kind: info?.kind ?? "",
      isNamespaced: info?.namespaced ?? false)
  }
}

/// Chooses the version in which each resource of a cluster is listed. Pure.
struct ListPlan {
  static let builtInOutlinePrefix: String = "built-in-"
  private static let skipped: Set<String> = ["events", "events.events.k8s.io"]

  private(set) var requests: [ListRequest] = []
  private(set) var omissions: [Omission] = []
  /// CRDs for the resources that only discovery shows.
  private(set) var outlines: [JSONValue] = []

  /// - Parameters:
  ///   - discovered: Each group's versions in the order of preference.
  ///   - definitions: Nil if the caller may not list CRDs.
  ///   - keepsUnknownKinds: Whether a built-in kind that Taffrail lacks is held as a custom one.
  init(discovered: [DiscoveredResource], definitions: [JSONValue]?, keepsUnknownKinds: Bool = false)
  {
    let defined = (definitions ?? []).map(CustomResourceDefinition.init)
    for definition in defined { add(definition) }
    let custom = Set(defined.map(\.name))
    let stored = Dictionary(grouping: discovered.filter(\.isStored), by: \.resource.description)
    for (name, versions) in stored.sorted(by: { $0.key < $1.key })
    where !Self.skipped.contains(name) {
      let preferred = versions[0]
      var request = ListRequest(
        source: preferred.resource, kind: preferred.kind, isNamespaced: preferred.isNamespaced)
      if let storage = CustomResourceDefinition.storedBuiltIn(named: name)?.gvr {
        request.storage = storage
        if versions.contains(where: { $0.resource == storage }) { request.source = storage }
      } else if custom.contains(name) {
        continue
      } else if definitions == nil, !Self.isBuiltIn(group: preferred.resource.group) {
        (request.storage, request.isCustom) = (preferred.resource, true)
        outlines.append(Self.outline(of: versions, uidPrefix: "outline-"))
      } else if keepsUnknownKinds, preferred.resource.group.hasSuffix(".k8s.io") {
        (request.storage, request.isCustom) = (preferred.resource, true)
        outlines.append(Self.outline(of: versions, uidPrefix: Self.builtInOutlinePrefix))
      }
      requests.append(request)
    }
  }

  static func isBuiltIn(group: String) -> Bool {
    group.isEmpty || Catalogue.shared.groups.contains { $0.group == group }
  }

  private mutating func add(_ definition: CustomResourceDefinition) {
    guard definition.isEstablished else { return }
    let served = definition.servedVersions.map(\.name)
    var storage = definition.storageGVR
    // The storage version needs no conversion webhook for the objects that are stored in it.
    guard let version = served.contains(storage.version) ? storage.version : served.last else {
      return omissions.append(Omission(resource: storage.description, cause: .notServed))
    }
    // Without a webhook, versions differ only in name.
    if definition.conversion != nil { storage.version = version }
    requests.append(
      ListRequest(
        source: GroupVersionResource(
          group: definition.group, version: version, resource: definition.acceptedNames.plural),
        storage: storage, kind: definition.names.kind, isNamespaced: definition.isNamespaced,
        isCustom: true))
  }

  private static func outline(of versions: [DiscoveredResource], uidPrefix: String) -> JSONValue {
    let (first, resource) = (versions[0], versions[0].resource)
    let names: JSONValue = [
      "plural": .string(resource.resource), "singular": .string(first.kind.lowercased()),
      "kind": .string(first.kind), "listKind": .string(first.kind + "List"),
    ]
    let schema: JSONValue = ["type": "object", "x-kubernetes-preserve-unknown-fields": true]
    let served = versions.map { version -> JSONValue in
      [
        "name": .string(version.resource.version), "served": true,
        "storage": .bool(version.resource == resource), "schema": ["openAPIV3Schema": schema],
        "subresources": version.hasStatus ? ["status": [:]] : [:],
      ]
    }
    return [
      "metadata": [
        "name": .string(resource.description), "uid": .string("\(uidPrefix)\(resource)"),
      ],
      "spec": [
        "group": .string(resource.group), "names": names, "versions": .array(served),
        "scope": first.isNamespaced ? "Namespaced" : "Cluster",
      ],
      "status": [
        "acceptedNames": names, "storedVersions": [.string(resource.version)],
        "conditions": [
          ["type": "NamesAccepted", "status": "True"], ["type": "Established", "status": "True"],
        ],
      ],
    ]
  }
}
