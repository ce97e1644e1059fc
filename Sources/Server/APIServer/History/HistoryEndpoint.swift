import JSONDocument
import KubernetesCore
import LogHistory

/// The routes of the history API group.
enum HistoryEndpoint: Sendable, CaseIterable {
  case changes, follow, transaction, causes, effects, objects, object, moment, counts, definitions

  /// The resource, subresource and verb, as RBAC names them.
  var route: (resource: String, subresource: String, verb: String) {
    switch self {
    case .changes: ("changes", "", "list")
    case .follow: ("changes", "", "watch")
    case .transaction: ("changes", "", "get")
    case .causes: ("changes", "causes", "get")
    case .effects: ("changes", "effects", "get")
    case .objects: ("objects", "", "list")
    case .object: ("objects", "", "get")
    case .moment: ("moments", "", "get")
    case .counts: ("counts", "", "get")
    case .definitions: ("definitions", "", "list")
    }
  }

  /// - Throws: 404 for an unknown resource, 405 for a verb that it lacks.
  init(_ info: RequestInfo) throws(APIStatus) {
    let candidates = Self.allCases.filter {
      $0.route.resource == info.resource && $0.route.subresource == info.subresource
    }
    guard !candidates.isEmpty, info.rest.isEmpty else { throw .unknownResource }
    guard let endpoint = candidates.first(where: { $0.route.verb == info.verb }) else {
      throw .methodNotAllowed
    }
    self = endpoint
  }

  /// The group's APIResourceList.
  ///
  /// It omits `watch`, so that tools which mirror every watchable resource do not load the history.
  static let resourceList: JSONValue = {
    let kinds: KeyValuePairs<String, String> = [
      "changes": "Change", "changes/causes": "Trace", "changes/effects": "Trace",
      "counts": "Counts", "definitions": "Definition", "moments": "Moment",
      "objects": "ObjectVersion",
    ]
    let resources = kinds.map { name, kind -> JSONValue in
      let verbs = allCases.filter { $0 != .follow }.map(\.route).filter {
        name == ($0.subresource.isEmpty ? $0.resource : "\($0.resource)/\($0.subresource)")
      }.map(\.verb)
      return [
        "name": .string(name), "singularName": "", "namespaced": true, "kind": .string(kind),
        "verbs": .array(verbs.sorted().map { .string($0) }),
      ]
    }
    return [
      "kind": "APIResourceList", "apiVersion": "v1",
      "groupVersion": .string(HistoryAPI.apiVersion), "resources": .array(resources),
    ]
  }()
}

extension AggregatedService {
  /// The history API as discovery lists it, after all other groups.
  static let history: AggregatedService = AggregatedService(
    local: HistoryAPI.group, version: HistoryAPI.version)

  private init(local group: String, version: String) {
    self.group = group
    self.version = version
    name = "\(version).\(group)"
    (namespace, service, port, authorities) = ("", "", 0, [])
    (isVerified, isAvailable, groupPriority, versionPriority) = (true, true, 0, 0)
  }
}
