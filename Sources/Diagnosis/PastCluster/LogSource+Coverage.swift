import ClusterChecks
import Keyspace
import LogHistory
import RecordedLog

extension LogSource {
  /// Returns the record of what a list of all objects shows to the caller.
  package func coverage(at revision: Revision) async throws -> Coverage {
    Coverage(
      withheld: try await withheldResources(in: nil, at: revision),
      namespaces: recording?.cluster.namespaces ?? restrictedNamespace.map { [$0] } ?? [])
  }

  /// Adds the caller's permissions in single namespaces. One that it may not query stays out.
  package func refine(_ coverage: inout Coverage, in namespaces: Set<String>, at revision: Revision)
    async throws
  {
    for name in namespaces where coverage.awaitsPermissions(in: name) {
      do {
        coverage.set(withheld: try await withheldResources(in: name, at: revision), in: name)
      } catch let error as LogToolError where error.kind != .unavailable && error.kind != .failed {
        continue
      }
    }
  }

  private func withheldResources(in namespace: String?, at revision: Revision) async throws
    -> [String]
  {
    var query = ObjectQuery(revision: revision, namespace: namespace)
    (query.limit, query.fields) = (1, ["kind"])
    // No object has this key, so none is searched for.
    query.selection = KeySelection(keys: [Key("/")])
    return try await objects(query).withheldResources
  }
}
