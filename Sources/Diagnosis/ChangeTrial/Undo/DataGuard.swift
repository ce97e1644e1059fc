import ChangePlan
import ClusterChecks
import ClusterFork
import JSONDocument
import Keyspace
import KubernetesClient
import KubernetesCore
import LogHistory
import Logging
import PastCluster

/// Makes a write in a fork first if it can destroy volume data.
///
/// A plan does not suffice, because a command can take another path in the cluster.
struct DataGuard: Sendable {
  private static let settleTimeout: Duration = .seconds(45)

  let history: TrialHistory
  /// The revision before the change. Later claims are its own.
  let start: Revision
  let present: @Sendable () async throws -> PastState

  /// Returns the loss that a write would cause, with its object; nil if there is none.
  func loss(through write: ProxiedWrite) async throws -> String? {
    guard try await mayDestroyData(write) else { return nil }
    var logger = Logger(label: "taffrail.try")
    logger.logLevel = .critical
    let findings = try await Fork.run(present(), logger: logger) { fork -> [Finding]? in
      let client = try HTTPSClient(configuration: fork.configuration)
      defer { client.shutDown() }
      _ = try await client.raw(
        method: write.method.rawValue, path: write.uri, body: write.body,
        contentType: write.contentType)
      guard await fork.settle(timeout: Self.settleTimeout) else { return nil }
      return Consequences(fork.outcome()).findings
    }
    guard let findings else {
      return "a fork could not show that writing \(write.subject) keeps data"
    }
    for finding in findings where finding.isLossOfData {
      let version = try await history.kept().lastChange(of: finding.subject.key, notAfter: .max)
      guard version?.event.createRevision ?? 0 <= start else { continue }
      return "the command would destroy data: \(finding.subject): \(finding.message)"
    }
    return nil
  }

  private func mayDestroyData(_ write: ProxiedWrite) async throws -> Bool {
    let subject = write.subject
    guard !write.isCreation else { return false }
    if subject.isOne(of: .persistentVolumes) { return true }
    if write.isDeletion, subject.isOne(of: .persistentVolumeClaims, .namespaces) { return true }
    if subject.isOne(of: .statefulSets) {
      // The words are the same in JSON, YAML and protobuf.
      let policies = try await objects(.statefulSets, in: subject.namespace).map {
        AppsV1.StatefulSet($0).spec.persistentVolumeClaimRetentionPolicy
      }
      return write.body.firstRange(of: Array("Delete".utf8)) != nil
        || policies.contains { $0.whenScaled == "Delete" || $0.whenDeleted == "Delete" }
    }
    guard write.isDeletion, !subject.isOne(of: .pods) else { return false }
    return try await objects(.persistentVolumeClaims, in: subject.namespace).contains {
      $0.meta.ownerReferences.contains { $0.kind != "Pod" }
    }
  }

  private func objects(_ resource: GroupVersionResource, in namespace: String) async throws
    -> [JSONValue]
  {
    var query = ObjectQuery(
      resource: resource.description, namespace: namespace.isEmpty ? nil : namespace)
    query.fields = ["metadata.ownerReferences", "spec.persistentVolumeClaimRetentionPolicy"]
    return try await history.kept().allObjects(query).objects.compactMap(\.object)
  }
}

extension Finding {
  var isLossOfData: Bool { kind.has(.destroysData) && [.harm, .unknown].contains(severity) }
}
