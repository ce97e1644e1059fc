import ClusterChecks
import JSONDocument
import Keyspace
import KubernetesCore
import LogHistory

/// Whether any status of an object has reported that it works.
enum PastHealth: Sendable, Hashable {
  /// Also for a kind without a status.
  case never
  /// The revision of the last such status.
  case healthy(Revision)
  /// Some of its versions are compacted, hidden or too many to read.
  case unknown

  fileprivate static let maximumVersions: Int = 64

  /// Reads the conventions that workloads, pods, claims, Endpoints and custom resources share.
  fileprivate static func isReported(by object: JSONValue) -> Bool {
    let status = CoreV1.Pod(object).status
    let job = BatchV1.Job(object).status
    let counts: [Int64?] = [
      AppsV1.ReplicaSet(object).status.readyReplicas, AppsV1.DaemonSet(object).status.numberReady,
      job.succeeded,
    ]
    // A Deployment that may have all its pods unavailable is Available without any.
    let types = AppsV1.Deployment(object).kind == "Deployment" ? [] : ["Ready", "Available"]
    return counts.contains { $0 ?? 0 > 0 } || ["Bound", "Succeeded"].contains(status.phase)
      || status.conditions.contains { types.contains($0.type) && $0.status == "True" }
      || BatchV1.CronJob(object).status.lastSuccessfulTime != nil
      || CoreV1.Endpoints(object).subsets.contains { !$0.addresses.isEmpty }
  }
}

extension LogSource {
  /// Searches the versions of an object back to its creation; for a Service, those of its Endpoints.
  func pastHealth(of subject: Subject, notAfter revision: Revision) async throws -> PastHealth {
    let reporter =
      subject.isOne(of: .services)
      ? Subject(.endpoints, namespace: subject.namespace, name: subject.name) : subject
    var revision = revision
    do {
      for _ in 0..<PastHealth.maximumVersions {
        guard let version = try await lastChange(of: reporter.key, notAfter: revision)?.event else {
          return .unknown
        }
        guard let object = version.object else { return .never }
        if PastHealth.isReported(by: object) { return .healthy(version.revision) }
        guard version.previousRevision > 0 else { return .never }
        revision = version.previousRevision
      }
    } catch let error as LogToolError where error.isOutOfSight {}
    return .unknown
  }
}

extension LogToolError {
  /// Whether the query asked for history that is compacted or hidden from the caller.
  var isOutOfSight: Bool { [.notFound, .compacted, .forbidden].contains(kind) }
}
