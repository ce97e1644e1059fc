import JSONDocument
import Keyspace
import KubernetesCore
import KubernetesRules

extension DefinitionController {
  /// Returns the group version in the key of an APIService, whose name is `VERSION.GROUP`.
  static func groupVersion(ofAPIService key: Key) -> CustomCatalogue.GroupVersion {
    let name = ChangedEntries.name(in: key)
    let version = name.prefix { $0 != "." }
    return .init(group: String(name.dropFirst(version.count + 1)), version: String(version))
  }

  /// Creates or deletes the local APIService of a group version, so that it exists while a CRD
  /// declares the version. An APIService that a user created is left alone.
  func reconcileAPIService(of version: CustomCatalogue.GroupVersion) async throws(APIStatus) {
    let info = try registry.resource(AggregatedAPIs.resource)
    let wanted = LocalAPIServices.object(of: version)
    let name = wanted.meta.name
    let entry = registry.store.current().get(registry.key(info, namespace: nil, name: name))
    let isDeclared = registry.customResources.current().declares(version)
    do throws(APIStatus) {
      if isDeclared, entry == nil {
        _ = try await registry.create(info, namespace: nil, object: wanted, context: context)
      } else if !isDeclared, let entry {
        let object = try ObjectCodec.parse(entry.value, key: entry.key)
        guard LocalAPIServices.isOfDefinition(object) else { return }
        _ = try await registry.delete(
          info, namespace: nil, name: name,
          options: DeletionOptions(preconditionUID: object.meta.uid), context: context)
      }
    } catch {
      // Another server was faster.
      if error.code != 404, error.reason != "AlreadyExists" { throw error }
    }
  }
}
