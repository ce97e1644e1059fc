import APIRegistry
import JSONDocument
import Keyspace
import KubernetesCore
import Synchronization

/// Rejects creates in a missing or terminating namespace, and protects the system namespaces.
final class NamespaceLifecyclePlugin: MutatingAdmission, TransactionalAdmission {
  let name: String = "NamespaceLifecycle"

  private static let protected: Set<String> = ["default", "kube-system", "kube-public"]
  private static let phasePath: [[UInt8]] = [Array("status".utf8), Array("phase".utf8)]
  private static let deletionPath: [[UInt8]] = [
    Array("metadata".utf8), Array("deletionTimestamp".utf8),
  ]

  /// The stored bytes of the namespace that was last found active.
  private let lastActive: Mutex<[UInt8]?> = Mutex(nil)

  func mutates(_ target: AdmissionTarget) -> Bool {
    target.operation == .create && target.isNamespaced && !target.isReview
      || target.matches(.delete, "namespaces")
  }

  func mutate(_ object: inout JSONValue, _ request: AdmissionRequest) async throws(APIStatus) {
    guard request.operation == .delete else { return try await requireActive(object, request) }
    if let name = request.oldObject?.meta.name, Self.protected.contains(name) {
      throw request.forbidden(name, "this namespace may not be deleted")
    }
  }

  func joinsTransaction(_ target: AdmissionTarget) -> Bool {
    target.operation == .create && target.isNamespaced
  }

  /// Checks again under the guard key, so that no create commits after termination has started.
  func prepare(
    _ transaction: inout AdmissionTransaction, for object: JSONValue, _ request: AdmissionRequest
  ) async throws(APIStatus) {
    transaction.compareGuard(ofNamespace: request.namespace, in: request.cluster)
    try await requireActive(object, request)
  }

  private func requireActive(_ object: JSONValue, _ request: AdmissionRequest)
    async throws(APIStatus)
  {
    let namespace = request.namespace
    let key = Key(resource: "namespaces", group: "", namespace: "", name: namespace)
    guard let entry = try await request.cluster.confirmedEntry(key) else {
      throw .notFound(.namespaces, name: namespace)
    }
    // The common cases need no parsing.
    if lastActive.withLock({ $0 == entry.value }) { return }
    if let phase = JSONScan.range(of: Self.phasePath, in: entry.value),
      entry.value[phase].elementsEqual("\"Active\"".utf8),
      JSONScan.range(of: Self.deletionPath, in: entry.value) == nil
    {
      lastActive.withLock { $0 = entry.value }
      return
    }
    let value = try ObjectCodec.parse(entry.value, key: key)
    guard value.meta.isBeingDeleted || value.at("status", "phase")?.stringValue == "Terminating"
    else {
      return
    }
    var failure = request.forbidden(
      request.subresource.isEmpty ? object.shownName : request.name,
      "unable to create new content in namespace \(namespace) because it is being terminated")
    failure.causes = [
      APIStatus.Cause(
        reason: "NamespaceTerminating",
        message: "namespace \(namespace) is being terminated", field: "metadata.namespace")
    ]
    throw failure
  }
}
