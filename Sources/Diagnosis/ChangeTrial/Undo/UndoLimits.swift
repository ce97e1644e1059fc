import ChangePlan
import ClusterChecks
import Keyspace
import KubernetesClient
import KubernetesCore
import LogHistory
import LogRevert
import RecordedLog

/// Tells which writes the history could not undo.
actor UndoLimits {
  private let history: TrialHistory
  private let start: Revision
  private let permissions: UndoPermissions
  private let data: DataGuard
  private var collections: [Subject: String?] = [:]

  init(for trial: Trial, client: HTTPSClient, start: Revision) {
    (history, self.start, permissions) = (trial.history, start, UndoPermissions(client: client))
    data = DataGuard(history: trial.history, start: start, present: trial.present)
  }

  /// Returns the reason against a write of the plan, with its object; nil if there is none.
  func obstacle(to write: PlannedWrite) async throws -> String? {
    let undone: [UndoPermissions.Write] =
      switch write.action {
      case .create: [.creation]
      case .update: [.update]
      case .delete: [.deletion]
      case .replace: [.deletion, .creation]
      case .deletePods: []
      }
    for each in undone {
      if let reason = try await obstacle(to: each, of: write.subject) { return reason }
    }
    return nil
  }

  /// Returns the reason against a request, with its object; nil if there is none.
  func obstacle(to write: ProxiedWrite) async throws -> String? {
    let (subject, target) = (write.subject, write.target)
    let kind: UndoPermissions.Write =
      write.isCreation ? .creation : write.isDeletion ? .deletion : .update
    // Controllers replace their pods.
    if kind != .deletion || !subject.isOne(of: .pods),
      let reason = try await obstacle(to: kind, of: subject)
    {
      return reason
    }
    // Helm updates the earlier record only after it has changed the release's objects.
    if write.continuesRelease, let reason = try await obstacle(to: .update, of: subject) {
      return reason
    }
    if !target.group.isEmpty, try await isAggregated("\(target.version).\(target.group)") {
      return "\(subject) is served by an aggregated API, whose objects have no history"
    }
    return try await data.loss(through: write)
  }

  private func obstacle(to write: UndoPermissions.Write, of subject: Subject) async throws
    -> String?
  {
    if collections[subject.collection] == nil {
      collections[subject.collection] = .some(try await gap(in: subject.collection))
    }
    var reason = collections[subject.collection] ?? nil
    if reason == nil, subject.isOne(of: .secrets), write != .creation {
      var query = ObjectQuery(revision: start, resource: "secrets", namespace: subject.namespace)
      query.limit = 1
      let version =
        try await subject.name.isEmpty
        ? history.kept().objects(query).objects.first : former(subject)
      reason = version?.withheldReason
    }
    if reason == nil, let verb = try await permissions.missingVerb(toUndo: write, of: subject) {
      reason = "that needs the permission to \(verb) \(subject.resource)"
    }
    let name = subject.name.isEmpty ? "one of the \(subject.resource)" : subject.description
    return reason.map { "\(name) could not be restored: \($0)" }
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
      return "you may not read the whole cluster's history, so only namespace \(only) can be undone"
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
