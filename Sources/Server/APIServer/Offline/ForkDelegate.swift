import JSONDocument
import Keyspace
import KubernetesCore
import KubernetesRules

/// The owner of a writable offline server. Its methods must not block.
package protocol ForkDelegate: Sendable {
  /// Whether the object may exist in the cluster although the fork does not have it.
  func hides(_ key: Key) -> Bool
  func record(_ write: RejectedWrite)
  func record(skippedWebhook: AdmissionWebhook.Client, isConversion: Bool)
}

/// A write that passed authorization and was then rejected.
package struct RejectedWrite: Sendable {
  package var user: UserInfo
  package var verb: String
  /// In its storage version.
  package var resource: GroupVersionResource
  package var subresource: String
  package var namespace: String
  /// The object's `generateName` if it has one, otherwise its name.
  package var name: String
  package var status: APIStatus

  /// Returns nil for a read.
  init?(_ operation: ResourceOperation, _ request: ResourceRequest, _ status: APIStatus) {
    name = request.name
    switch operation {
    case .get, .list: return nil
    case .create(let object):
      verb = "create"
      let metadata = object.meta
      if name.isEmpty {
        name = metadata.generateName.isEmpty ? metadata.name : metadata.generateName
      }
    case .update: verb = "update"
    case .patch: verb = "patch"
    case .delete: verb = "delete"
    case .deleteCollection: verb = "deletecollection"
    }
    user = request.context.user
    resource = request.resource.storageGVR
    subresource = request.subresource
    namespace = request.namespace ?? ""
    self.status = status
  }
}

extension APIServer {
  /// Establishes or finalizes one CRD on an offline server, which runs no CRD controller.
  ///
  /// - Returns: false if it must be called again.
  package func reconcileDefinition(_ name: String) async throws(APIStatus) -> Bool {
    // The caller's watch may have reported a new CRD before that of the catalogue.
    let isStored = registry.store.current().get(CustomResources.key(ofDefinition: name)) != nil
    if isStored, registry.customResources.current().definition(named: name) == nil { return false }
    return try await DefinitionController(registry: registry, logger: registry.logger)
      .reconcile(definition: name)
  }
}
