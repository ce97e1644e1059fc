import JSONDocument
import Keyspace
import KubernetesCore
import LogHistory

// Reads the subjects of `RevertRequest.restore`.
extension RevertReader {
  /// Cluster-scoped resources that can be large and belong to no application.
  private static let infrastructure: Set<String> = [
    "csinodes", "ipaddresses", "nodes", "resourceslices", "volumeattachments",
  ]

  func input(restoring selection: RevertSelection, to revision: Revision) async throws
    -> RevertInput
  {
    var input = RevertInput()
    input.targetRevision = revision
    var all: [RevertSubject] = []
    if let namespace = selection.namespace {
      (all, input.withheldResources) = try await subjects(in: namespace, at: revision)
    }
    switch selection {
    case .namespace(let namespace):
      input.subjects = all
      try await addClusterScoped(of: namespace, to: &input) { _ in true }
      return input
    case .object(let reference):
      input.subjects = [try await named(reference, at: revision, among: all)]
      try await addDependentsAndContents(to: &input)
    case .labels(let labels, let namespace, let resources):
      let isSelected = { (subject: RevertSubject) in
        resources?.contains(subject.reference.resource) != false
          && [subject.target, subject.current].contains { object in
            object.map { labels.matches($0.meta.labelObject) } ?? false
          }
      }
      input.subjects = all.filter { $0.reference.namespace != nil && isSelected($0) }
      guard !input.subjects.isEmpty else {
        throw LogToolError(
          "no object in namespace \(namespace) matches \(labels), at revision \(revision) or now",
          kind: .notFound)
      }
      input.subjects += Dependents(among: all).of(input.subjects)
      try await addClusterScoped(of: namespace, to: &input, where: isSelected)
    }
    input.autoscalers = all.filter(\.reference.isAutoscaler)
    // The objects cannot come back without their namespace.
    if var namespace = all.first(where: { $0.reference.resource == "namespaces" }) {
      namespace.role = .dependent
      input.subjects.append(namespace)
    }
    return input
  }

  private func subjects(in namespace: String, at revision: Revision) async throws
    -> (all: [RevertSubject], withheld: [String])
  {
    let found = try await subjects(ObjectQuery(revision: revision, namespace: namespace))
    guard found.all.contains(where: { $0.target != nil }) else {
      throw LogToolError(
        "namespace \(namespace) did not exist at revision \(revision), or you may not read its "
          + "history; `taffrail log list --object namespaces/\(namespace)` shows when it existed")
    }
    let own = found.all.first { $0.reference.resource == "namespaces" }
    guard own?.target?.meta.isBeingDeleted != true else {
      throw LogToolError(
        "namespace \(namespace) was already terminating at revision \(revision); choose a time "
          + "before its deletion, which `taffrail why namespaces/\(namespace)` shows")
    }
    return found
  }

  /// - Parameter all: The subjects of the object's namespace; empty for a cluster-scoped object.
  private func named(
    _ reference: ObjectReference, at revision: Revision, among all: [RevertSubject]
  )
    async throws -> RevertSubject
  {
    try await requireRecorded(reference, at: revision)
    var candidates = all
    if reference.namespace == nil {
      candidates = try await subjects(ObjectQuery(revision: revision, resource: reference.resource))
        .all
    }
    guard var subject = candidates.first(where: { $0.reference == reference }) else {
      // An object that was created after the target and deleted again is as it was at the target.
      guard try await source.lastChange(of: reference.prefix, notAfter: .max) == nil else {
        return RevertSubject(reference: reference, scope: .allChanges, role: .named)
      }
      throw LogToolError(
        "\(reference) is not in the history, or you may not read it; check its name and --namespace",
        kind: .notFound)
    }
    guard subject.target?.meta.isBeingDeleted != true else {
      throw LogToolError(
        "\(reference) was already terminating at revision \(revision); choose a time before its "
          + "deletion, which `taffrail why` shows")
    }
    subject.role = .named
    return subject
  }

  /// Adds the cluster-scoped objects that belong to the subjects' applications.
  private func addClusterScoped(
    of namespace: String, to input: inout RevertInput, where isSelected: (RevertSubject) -> Bool
  ) async throws {
    let builtIn = BuiltInResources.all.filter {
      !$0.namespaced && $0.verbs.contains("watch") && !Self.infrastructure.contains($0.resource)
    }
    var candidates: [RevertSubject] = []
    do {
      let custom = try await source.allDefinitions(at: input.targetRevision).map(\.object)
        .filter { ApiextensionsV1.CustomResourceDefinition($0).spec.scope == "Cluster" }
      for resource in Set(builtIn.map(\.groupResource) + custom.map(\.meta.name)).sorted() {
        let query = ObjectQuery(revision: input.targetRevision, resource: resource)
        candidates += try await subjects(query).all.filter(isSelected)
      }
    } catch let error as LogToolError where error.kind == .forbidden {
      return input.withheldResources.insert("all cluster-scoped resources", at: 0)
    }
    input.subjects += ClusterScopedObjects.related(
      to: namespace, members: input.subjects,
      among: candidates.filter { $0.reference != .namespace(namespace) })
  }
}
