import JSONDocument
import Keyspace
import KubernetesCore

extension DefinitionController {
  /// Has an APIService for each group and version that definitions serve, so that a list of
  /// APIServices tells of all there are. Those that somebody made himself stay as they are.
  func keepAPIServices(of definitions: [JSONValue]) async throws(APIStatus) {
    let info = try registry.resource(AggregatedAPIs.resource)
    let wanted = LocalAPIServices.objects(of: definitions)
    let names = Set(wanted.map(\.meta.name))
    var present: Set<String> = []
    for entry in registry.store.current().entries(prefix: AggregatedAPIs.prefix) {
      let object = try ObjectCodec.parse(entry.value, key: entry.key)
      present.insert(object.meta.name)
      guard !names.contains(object.meta.name), LocalAPIServices.isOfDefinition(object) else { continue }
      do throws(APIStatus) {
        _ = try await registry.delete(
          info, namespace: nil, name: object.meta.name,
          options: DeletionOptions(preconditionUID: object.meta.uid), context: context)
      } catch {
        // Another server was faster.
        if error.code != 404, error.code != 409 { throw error }
      }
    }
    for object in wanted where !present.contains(object.meta.name) {
      do throws(APIStatus) {
        _ = try await registry.create(info, namespace: nil, object: object, context: context)
      } catch {
        if error.reason != "AlreadyExists" { throw error }
      }
    }
  }
}
