import ChangePlan
import ClusterChecks
import Keyspace
import KubernetesCore
import LogHistory
import LogRevert
import RecordedLog

/// Tells which writes the history could not undo.
actor UndoLimits {
  private let history: TrialHistory
  private let start: Revision
  /// The deletions whose effect on volumes a fork has shown.
  private var plannedDeletions: Set<Subject> = []
  private var collections: [Subject: String?] = [:]

  init(history: TrialHistory, start: Revision, plan: [PlannedWrite]) {
    (self.history, self.start) = (history, start)
    for write in plan where [.delete, .replace].contains(write.action) {
      plannedDeletions.formUnion([write.subject, write.subject.collection])
    }
  }

  /// Returns the reason against a write of the plan, with its object; nil if there is none.
  func obstacle(to write: PlannedWrite) async throws -> String? {
    try await obstacle(to: write.subject, isCreation: write.action == .create)
  }

  /// Returns the reason against a request, with its object; nil if there is none.
  func obstacle(to write: ProxiedWrite) async throws -> String? {
    let (subject, target) = (write.subject, write.target)
    if let reason = try await obstacle(to: subject, isCreation: write.isCreation) { return reason }
    if !target.group.isEmpty, try await isAggregated("\(target.version).\(target.group)") {
      return "\(subject) is served by an aggregated API, whose objects have no history"
    }
    guard write.isDeletion, !plannedDeletions.contains(subject),
      subject.isOne(of: .persistentVolumeClaims, .persistentVolumes, .namespaces),
      try await subject.name.isEmpty ? true : former(subject) != nil
    else { return nil }
    return "deleting \(subject) can destroy volume data, and no plan has shown that it does not"
  }

  private func obstacle(to subject: Subject, isCreation: Bool) async throws -> String? {
    if collections[subject.collection] == nil {
      collections[subject.collection] = .some(try await gap(in: subject.collection))
    }
    if let gap = collections[subject.collection] ?? nil {
      return "\(subject) could not be restored: \(gap)"
    }
    guard subject.isOne(of: .secrets), !isCreation else { return nil }
    var query = ObjectQuery(revision: start, resource: "secrets", namespace: subject.namespace)
    query.limit = 1
    let version =
      try await subject.name.isEmpty
      ? history.kept().objects(query).objects.first : former(subject)
    return version?.withheldReason.map { "\(subject) could not be restored: \($0)" }
  }

  private func gap(in collection: Subject) async throws -> String? {
    let source = try await history.kept()
    let namespace = collection.namespace.isEmpty ? nil : collection.namespace
    if let cluster = source.recording?.cluster {
      if let scope = cluster.scope, namespace.map(cluster.includes) != true {
        return "the recording has only \(scope)"
      }
      return cluster.error(of: collection.resource, in: namespace).map { _ in
        "the recording lacks \(collection.resource); `taffrail log stats` shows the cause"
      }
    }
    if let only = source.restrictedNamespace, only != namespace {
      return "you may read only the history of one namespace, here \(only); select it with -n"
    }
    var query = ObjectQuery(resource: collection.resource, namespace: namespace)
    (query.limit, query.fields) = (1, ["metadata.uid"])
    return try await source.objects(query).withheldResources.contains(collection.resource)
      ? "its history needs the permission to list \(collection.resource)" : nil
  }

  private func isAggregated(_ name: String) async throws -> Bool {
    let service = Subject(resource: "apiservices.apiregistration.k8s.io", namespace: "", name: name)
    if collections[service] == nil {
      // APIServices have no typed view.
      let backend = try await former(service)?.object?.at("spec", "service", "name")
      collections[service] = .some(backend?.stringValue)
    }
    return collections[service] ?? nil != nil
  }

  /// Returns the version before the change; nil if the object did not exist or is hidden.
  private func former(_ subject: Subject) async throws -> LoggedEvent? {
    do {
      let event = try await history.kept().lastChange(of: subject.key, notAfter: start)?.event
      return event?.kind == .put ? event : nil
    } catch let error as LogToolError where error.isOutOfSight {
      return nil
    }
  }
}
