import ChangeOwners
import JSONDocument
import KubernetesCore
import LogHistory

extension LogSource {
  /// Returns the present version of each object whose update another writer has wholly taken back.
  ///
  /// - Parameter changes: Oldest first, with their values.
  package func reversals(of changes: [Change]) async throws -> [LoggedEvent] {
    var found: [LoggedEvent] = []
    for (key, writes) in Dictionary(grouping: changes, by: \.event.key) {
      let content = { Manifest.content(of: $0, resource: key.resourceName) }
      let net = NetWrite(
        writes.map { ($0.previous?.object, $0.event.object) }, resource: key.resourceName)
      guard let before = net.before.map(content), let after = net.after.map(content),
        before != after, let last = try await lastChange(of: key, notAfter: .max)?.event,
        !last.isRedacted, let present = last.object.map(content),
        ThreeWayMerge(base: after, target: before, current: present).result == present
      else { continue }
      found.append(last)
    }
    return found.sorted { $0.key < $1.key }
  }
}
