import JSONDocument
import KubernetesCore
import KubernetesSchema

/// The field managers of all built-in resources, made once.
final class FieldManagers: Sendable {
  static let shared = FieldManagers()

  private struct Name: Hashable {
    var typeName: String
    /// Empty for the object itself, and for subresources that reach what it reaches.
    var subresource: String
  }

  private let managers: [Name: FieldManager]
  let scale: FieldManager?

  private init() {
    var managers: [Name: FieldManager] = [:]
    let catalogue = Catalogue.shared
    for info in catalogue.resources {
      guard let schema = catalogue.applySchema(ofType: info.typeName) else { continue }
      let versions = catalogue.groups.first { $0.group == info.group }?.versions ?? []
      // Who wrote an event through its other group is forgotten: upstream can't tell the fields.
      let names = Set(versions.map { info.group.isEmpty ? $0 : "\(info.group)/\($0)" })
      for subresource in [""] + info.subresources.map(\.name) {
        guard let untracked = info.strategy.subresource(subresource, of: info).untrackedFields
        else { continue }
        managers[Name(typeName: info.typeName, subresource: subresource)] = FieldManager(
          schema: schema, kind: info.kind, apiVersion: info.gvr.apiVersion, versions: names,
          others: Self.otherVersions(of: info), ignoredFields: untracked)
      }
    }
    // What subresources take that is of a kind of its own, such as an Eviction.
    for info in catalogue.resources {
      for subresource in info.subresources {
        let sent = info.sent(to: subresource.name)
        let name = Name(typeName: sent.typeName, subresource: "")
        guard managers[name] == nil, let schema = catalogue.applySchema(ofType: sent.typeName)
        else { continue }
        managers[name] = FieldManager(
          schema: schema, kind: sent.kind, apiVersion: sent.apiVersion,
          versions: [sent.apiVersion])
      }
    }
    self.managers = managers
    scale = catalogue.applySchema(ofType: "io.k8s.api.autoscaling.v1.Scale").map {
      FieldManager(
        schema: $0, kind: "Scale", apiVersion: "autoscaling/v1", versions: ["autoscaling/v1"])
    }
  }

  func manager(_ info: ResourceInfo, subresource: String) -> FieldManager? {
    managers[Name(typeName: info.typeName, subresource: subresource)]
      ?? managers[Name(typeName: info.typeName, subresource: "")]
  }

  /// The versions in which the objects of a resource have other fields.
  private static func otherVersions(of info: ResourceInfo) -> [String: FieldManager.OtherVersion] {
    let catalogue = Catalogue.shared
    var others: [String: FieldManager.OtherVersion] = [:]
    for other in catalogue.resources
    where other.group == info.group && other.resource == info.resource
      && other.version != info.version
    {
      guard let schema = catalogue.applySchema(ofType: other.typeName) else { continue }
      let (own, gvr) = (info.gvr, other.gvr)
      others[gvr.apiVersion] = FieldManager.OtherVersion(
        schema: schema, convert: { Conversion.compared($0, from: own, to: gvr) },
        restore: { Conversion.compared($0, from: gvr, to: own) })
    }
    return others
  }
}
