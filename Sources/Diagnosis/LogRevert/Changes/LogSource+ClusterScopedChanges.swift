import ChangeOwners
import JSONDocument
import Keyspace
import KubernetesCore
import LogHistory

extension LogSource {
  /// Returns the recent runs that changed a cluster-scoped object which bears on the namespace of
  /// `filter`, oldest first. It examines the newest 200 cluster-scoped writes after `revision`.
  ///
  /// - Parameter shown: The runs to leave out.
  public func clusterScopedChanges(
    affecting filter: LogFilter, after revision: Revision, except shown: [ChangeSet], limit: Int
  ) async throws -> [ChangeSet] {
    guard let namespace = filter.namespace else { return [] }
    var search = filter
    (search.namespace, search.isExternalOnly) = (nil, true)
    search.resources = Set(NamespaceImpact.referrers.keys)
    var candidates: [Change] = []
    let query = ChangeQuery(
      search, after: revision, newestFirst: true, limit: 200, includesValues: true)
    try await forEachPage(query) { page in
      candidates += page.prefix(query.limit - candidates.count)
      return candidates.count < query.limit
    }
    var covered = Set(shown.flatMap(\.changes).map(\.event.revision))
    var found: [ChangeSet] = []
    for change in candidates where found.count < limit && !covered.contains(change.event.revision) {
      guard try await affects(change, namespace) else { continue }
      let revision = change.event.revision
      let sets = try await changeSets(ChangeQuery(after: revision - 1, through: revision))
      covered.formUnion(sets.flatMap(\.changes).map(\.event.revision))
      found += sets
    }
    return found.sorted { $0.firstRevision < $1.firstRevision }
  }

  /// Judges by the namespace's objects at the time of the change.
  private func affects(_ change: Change, _ namespace: String) async throws -> Bool {
    guard let reference = ObjectReference(key: change.event.key) else { return false }
    let resources =
      reference.resource == ObjectReference.definitionResource
      ? [reference.name ?? ""] : NamespaceImpact.referrers[reference.resource] ?? []
    var referrers: [JSONValue] = []
    for resource in resources {
      var query = ObjectQuery(
        revision: change.event.revision, resource: resource,
        namespace: resource.hasPrefix("clusterrolebindings.") ? nil : namespace)
      query.fields = NamespaceImpact.fields
      referrers += try await allObjects(query).objects.compactMap(\.object)
    }
    let impact = NamespaceImpact(namespace: namespace, referrers: referrers)
    return [change.previous?.object, change.event.object].contains { version in
      version.map { impact.isAffected(by: $0, reference) } ?? false
    }
  }
}
