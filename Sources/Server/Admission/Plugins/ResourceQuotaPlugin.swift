import APIRegistry
import JSONDocument
import Keyspace
import KubernetesCore

/// Enforces quotas and updates their usage in the transaction of the write.
///
/// Each quota is written on the condition that it is unchanged since the check, so concurrent writes
/// never exceed it, on any number of servers.
final class ResourceQuotaPlugin: TransactionalAdmission {
  let name: String = "ResourceQuota"

  private static let resource: GroupVersionResource = GroupVersionResource(
    resource: "resourcequotas")
  /// Resources that no quota blocks.
  private static let uncounted: Set<String> = ["events", "events.events.k8s.io"]
  private static let maximumClaimsRead: Int = 1_000

  func joinsTransaction(_ target: AdmissionTarget) -> Bool {
    guard target.isNamespaced, !Self.uncounted.contains(target.groupResource) else { return false }
    guard target.operation == .update else { return target.operation == .create }
    return (target.subresource.isEmpty || target.subresource == "resize")
      && QuotaUsage.dependsOnContent(
        GroupVersionResource(group: target.group, resource: target.resource))
  }

  func queue(for request: AdmissionRequest) -> String? {
    quotas(request).isEmpty ? nil : request.namespace
  }

  func prepare(
    _ transaction: inout AdmissionTransaction, for object: JSONValue, _ request: AdmissionRequest
  ) throws(APIStatus) {
    let old = request.oldObject
    if old == nil { transaction.compareGuard(ofNamespace: request.namespace, in: request.cluster) }
    let quotas = self.quotas(request)
    guard !quotas.isEmpty else { return }
    transaction.contentionError = .conflict(
      Self.resource, name: request.namespace, APIStatus.modified)
    let resource = request.resource.gvr
    let demand = QuotaCheck.Demand(
      resource: resource, new: object, old: old,
      checksConstraints: old == nil || request.subresource == "resize",
      nowSeconds: WallClock.seconds(),
      devices: resource == .resourceClaims
        ? deviceSurroundings(of: object, request.cluster.snapshot()) : .none)
    // A quota does not count itself here.
    for entry in quotas where entry.key != transaction.key {
      try charge(demand, to: entry, in: &transaction, request)
    }
  }

  private func quotas(_ request: AdmissionRequest) -> [Entry] {
    request.cluster.entries(
      prefix: Key(resource: "resourcequotas", group: "", namespace: request.namespace, name: ""))
  }

  private func charge(
    _ demand: QuotaCheck.Demand, to entry: Entry, in transaction: inout AdmissionTransaction,
    _ request: AdmissionRequest
  ) throws(APIStatus) {
    var quota = try ObjectCodec.parse(entry.value, key: entry.key)
    switch QuotaCheck.evaluate(quota: quota, demand) {
    case .unconcerned: return
    case .refused(let message): throw request.forbidden(demand.new.meta.name, message)
    // The quota is rewritten unchanged, so that a first count in progress detects this write.
    case .uncounted: break
    case .used(let amounts):
      let old = quota
      for (name, amount) in amounts { quota.set(.string("\(amount)"), at: "status", "used", name) }
      try request.cluster.trackStatusUpdate(&quota, old: old, of: Self.resource)
    }
    let encoded = ObjectCodec.encode(quota)
    transaction.compares.append(Compare(key: entry.key, revision: entry.modRevision))
    transaction.mutations.append(
      .put(key: entry.key, value: encoded.bytes, revisionOffset: encoded.revisionOffset))
  }

  /// Returns the device classes, and the pod that has already been charged for the claim's devices.
  private func deviceSurroundings(of claim: JSONValue, _ reader: any KeyspaceReader)
    -> DeviceSurroundings
  {
    func all(_ resource: GroupVersionResource, namespace: String?) -> [Entry] {
      reader.entries(
        prefix: Key(
          resource: resource.resource, group: resource.group, namespace: namespace, name: ""))
    }
    func read(_ entries: [Entry]) -> [JSONValue] {
      entries.compactMap { try? JSONValue(parsing: $0.value) }
    }
    let classes = read(all(.deviceClasses, namespace: nil))
    guard let owner = DeviceSurroundings.owner(of: claim),
      let pod = reader.get(
        Key(resource: "pods", group: "", namespace: claim.meta.namespace, name: owner.name))
    else { return DeviceSurroundings(classes: classes) }
    let others = all(.resourceClaims, namespace: claim.meta.namespace)
    // A pod covers one claim. If it has several, or there are too many claims to check, this claim
    // counts in full: names, which the client chooses, would otherwise decide which one is covered.
    guard others.count <= Self.maximumClaimsRead,
      !read(others).contains(where: {
        $0.meta.name != claim.meta.name && DeviceSurroundings.owner(of: $0)?.uid == owner.uid
      })
    else { return DeviceSurroundings(classes: classes) }
    return DeviceSurroundings(classes: classes, claims: [claim], pods: read([pod]))
  }
}
