import JSONDocument
import KubernetesCore
import KubernetesRules
import KubernetesSchema

/// What the server has, as clients ask for it: the groups, their versions, the resources.
struct Discovery: Sendable {
  let catalogue: Catalogue
  let custom: CustomCatalogue
  /// What other servers answer for; those first that are preferred.
  var aggregated: [Aggregated] = []

  struct Aggregated: Sendable {
    var api: AggregatedService
    /// The server's own APIResourceList; nil as long as it has not answered.
    var resources: JSONValue?
  }

  static let aggregatedParameters = ";g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList"

  /// The format in which an Accept header prefers aggregated discovery; `nil` for the plain form.
  static func aggregatedFormat(accept: String?) -> Representation.Format? {
    for type in MediaType.list(accept ?? "") {
      let format: Representation.Format
      switch type.type {
      case "application/json", "*/*": format = .json
      case "application/yaml": format = .yaml
      case Representation.protobufType: format = .protobuf
      default: continue
      }
      guard type.parameters["as"] != nil else { return nil }
      if type.parameters["as"] == "APIGroupDiscoveryList",
        type.parameters["g"] == "apidiscovery.k8s.io", type.parameters["v"] == "v2"
      {
        return format
      }
    }
    return nil
  }

  private var namedGroups: [(group: String, versions: [String])] {
    let names =
      catalogue.groups.map(\.group) + custom.groups.map(\.group) + aggregated.map(\.api.group)
    var seen: Set<String> = [""]
    return names.filter { seen.insert($0).inserted }.map { ($0, versions(of: $0)) }
  }

  /// Returns a group's built-in, custom and aggregated versions, in that order.
  private func versions(of group: String) -> [String] {
    var versions = catalogue.groups.first { $0.group == group }?.versions ?? []
    let others = aggregated.filter { $0.api.group == group }.map(\.api.version)
    for version in custom.versions(of: group) + others where !versions.contains(version) {
      versions.append(version)
    }
    return versions
  }

  private func resources(_ group: String, _ version: String) -> [ResourceInfo] {
    catalogue.resources(group: group, version: version)
      + custom.resources(group: group, version: version)
  }

  func coreVersions(serverAddress: String) -> JSONValue {
    [
      "kind": "APIVersions", "versions": ["v1"],
      "serverAddressByClientCIDRs": [
        ["clientCIDR": "0.0.0.0/0", "serverAddress": .string(serverAddress)]
      ],
    ]
  }

  func groupList() -> JSONValue {
    [
      "kind": "APIGroupList", "apiVersion": "v1",
      "groups": .array(namedGroups.map { group($0.group, $0.versions) }),
    ]
  }

  func group(_ name: String) -> JSONValue? {
    let versions = versions(of: name)
    guard !name.isEmpty, !versions.isEmpty else { return nil }
    var value: JSONValue = ["kind": "APIGroup", "apiVersion": "v1"]
    for (key, member) in group(name, versions).objectValue ?? JSONObject() {
      value[key] = member
    }
    return value
  }

  private func group(_ name: String, _ versions: [String]) -> JSONValue {
    func version(_ version: String) -> JSONValue {
      ["groupVersion": .string("\(name)/\(version)"), "version": .string(version)]
    }
    return [
      "name": .string(name), "versions": .array(versions.map(version)),
      "preferredVersion": version(versions.first ?? ""),
    ]
  }

  func resourceList(group: String, version: String) -> JSONValue? {
    let resources = resources(group, version)
    guard !resources.isEmpty else { return nil }
    var list: [JSONValue] = []
    for resource in resources {
      var item: JSONValue = [
        "name": .string(resource.resource), "singularName": .string(resource.singular),
        "namespaced": .bool(resource.namespaced), "kind": .string(resource.kind),
        "verbs": .array(resource.verbs.map { .string($0) }),
      ]
      if !resource.shortNames.isEmpty {
        item["shortNames"] = .array(resource.shortNames.map { .string($0) })
      }
      if !resource.categories.isEmpty {
        item["categories"] = .array(resource.categories.map { .string($0) })
      }
      if !resource.storageVersionHash.isEmpty {
        item["storageVersionHash"] = .string(resource.storageVersionHash)
      }
      list.append(item)
      for subresource in resource.subresources {
        var item: JSONValue = [
          "name": .string("\(resource.resource)/\(subresource.name)"), "singularName": "",
          "namespaced": .bool(resource.namespaced),
        ]
        if subresource.group != group || subresource.version != version {
          if !subresource.group.isEmpty { item["group"] = .string(subresource.group) }
          item["version"] = .string(subresource.version)
        }
        item["kind"] = .string(subresource.kind)
        item["verbs"] = .array(subresource.verbs.map { .string($0) })
        list.append(item)
      }
    }
    var answer: JSONValue = ["kind": "APIResourceList"]
    // Upstream's core group, which is older than the field, lacks it.
    if !group.isEmpty { answer["apiVersion"] = "v1" }
    answer["groupVersion"] = .string(group.isEmpty ? version : "\(group)/\(version)")
    answer["resources"] = .array(list)
    return answer
  }

  /// All groups (or the core group) with all their resources in one answer.
  func aggregated(core: Bool) -> JSONValue {
    let groups = core ? catalogue.groups.filter { $0.group.isEmpty } : namedGroups
    return [
      "kind": "APIGroupDiscoveryList",
      "apiVersion": "apidiscovery.k8s.io/v2", "metadata": [:],
      "items": .array(
        groups.map { group in
          [
            "metadata": group.group.isEmpty ? [:] : ["name": .string(group.group)],
            "versions": .array(
              group.versions.map { version in
                if let other = aggregated.first(where: {
                  $0.api.group == group.group && $0.api.version == version
                }) {
                  return other.described
                }
                return [
                  "version": .string(version),
                  "resources": .array(
                    resources(group.group, version).map(cachedEntry)),
                  "freshness": "Current",
                ]
              }),
          ]
        }),
    ]
  }

  private func cachedEntry(_ resource: ResourceInfo) -> JSONValue {
    resource.custom?.discoveryEntry.value { aggregated(resource) } ?? aggregated(resource)
  }

  private func aggregated(_ resource: ResourceInfo) -> JSONValue {
    // Upstream leaves out of built-in kinds what stands above them already.
    let isShort = resource.custom == nil
    func kind(_ group: String, _ version: String, _ kind: String, own: Bool) -> JSONValue {
      [
        "group": .string(own && isShort ? "" : group),
        "version": .string(own && isShort ? "" : version),
        "kind": .string(kind),
      ]
    }
    var item: JSONValue = [
      "resource": .string(resource.resource),
      "responseKind": kind(resource.group, resource.version, resource.kind, own: true),
      "scope": .string(resource.namespaced ? "Namespaced" : "Cluster"),
      "singularResource": .string(resource.singular),
      "verbs": .array(resource.verbs.map { .string($0) }),
    ]
    if !resource.shortNames.isEmpty {
      item["shortNames"] = .array(resource.shortNames.map { .string($0) })
    }
    if !resource.categories.isEmpty {
      item["categories"] = .array(resource.categories.map { .string($0) })
    }
    if !resource.subresources.isEmpty {
      item["subresources"] = .array(
        resource.subresources.map { subresource in
          let isOwn =
            subresource.group == resource.group && subresource.version == resource.version
          return [
            "subresource": .string(subresource.name),
            "responseKind": kind(
              subresource.group, subresource.version, subresource.kind, own: isOwn),
            "verbs": .array(subresource.verbs.map { .string($0) }),
          ]
        })
    }
    return item
  }

  static let version: JSONValue = [
    "major": "1", "minor": .string("\(KubernetesRelease.minor)"), "emulationMajor": "1",
    "emulationMinor": .string("\(KubernetesRelease.minor)"),
    "minCompatibilityMajor": "1", "minCompatibilityMinor": .string("\(KubernetesRelease.minor - 1)"),
    "gitVersion": .string(KubernetesRelease.reported), "gitCommit": "", "gitTreeState": "clean",
    "buildDate": "1970-01-01T00:00:00Z", "goVersion": "", "compiler": "gc",
    "platform": .string("linux/\(architecture)"),
  ]

  /// Go's name for the architecture of this executable.
  private static var architecture: String {
    #if arch(arm64)
      "arm64"
    #else
      "amd64"
    #endif
  }
}
