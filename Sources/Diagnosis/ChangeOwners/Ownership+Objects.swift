import JSONDocument
import Keyspace
import KubernetesCore
import LogHistory

extension Ownership {
  /// Returns the objects of a write's owner, each with its version at a revision as the target.
  ///
  /// An object that has not been written since has only its metadata. Secrets without their values
  /// are left out.
  package func objects(ofOwnerOf write: Change, at revision: Revision) async throws
    -> [TargetObject]
  {
    guard let owner = write.claim?.claim.owner else { return [] }
    let earlier = try await outlines(of: owner, at: revision)
    let present = try await outlines(of: owner, at: .max)
    var found: [TargetObject] = []
    for key in Set(earlier.keys).union(present.keys).sorted() {
      if let outline = present[key], outline.revision == earlier[key]?.revision {
        found.append(TargetObject(key: key, present: outline.object, target: outline.object))
        continue
      }
      // An object that the owner has adopted since is not in its target.
      let old =
        earlier[key] == nil ? nil : try await history.source.lastChange(of: key, notAfter: revision)
      let new = try await history.source.lastChange(of: key, notAfter: .max)
      guard old?.event.isRedacted != true, new?.event.isRedacted != true else { continue }
      found.append(TargetObject(key: key, present: new?.event.object, target: old?.event.object))
    }
    return found
  }

  private func outlines(of owner: OwnerName, at revision: Revision) async throws
    -> [Key: LoggedEvent]
  {
    var query = ObjectQuery(revision: revision, namespace: history.source.restrictedNamespace)
    query.fields = ["apiVersion", "kind", "metadata"]
    let objects = try await history.source.allObjects(query).objects.filter { object in
      // Endpoints copy the labels of their Service.
      guard object.key.resourceName != "endpoints", !HelmMarker.isRecord(object.key),
        object.object?.meta.controller == nil
      else { return false }
      // With no owner as the author, only the marks decide.
      let creation = LoggedEvent(
        revision: object.revision, kind: .put, key: object.key, value: object.value,
        previousRevision: 0, provenance: Provenance(user: "user", agent: "kubectl", verb: "create"),
        timeMilliseconds: 0)
      return Change(event: creation, previous: nil).claim?.claim.owner == owner
    }
    return Dictionary(objects.map { ($0.key, $0) }) { $1 }
  }
}
