import JSONDocument
import KubernetesClient
import KubernetesCore

extension DeploymentPlanner {
  /// What the annotation `deprecated.deployment.rollback.to` asks for: the template of an earlier
  /// revision, or of the last one for 0. Whatever comes of it, the annotation goes.
  var rollback: DeploymentAction? {
    guard let text = object.meta.annotation(DeploymentKeys.rollbackTo), let asked = Int64(text)
    else { return nil }
    var changed = object
    changed.set(nil, at: "metadata", "annotations", DeploymentKeys.rollbackTo)
    let notFound = "DeploymentRollbackRevisionNotFound"
    let wanted = asked == 0 ? lastRevision : asked
    guard wanted != 0 else {
      return .rollBack(
        changed, .warning, reason: notFound, message: "Unable to find last revision.")
    }
    guard let target = replicaSets.first(where: { $0.revision == wanted }) else {
      return .rollBack(
        changed, .warning, reason: notFound,
        message: "Unable to find the revision to rollback to.")
    }
    guard target.uid != newReplicaSet?.uid else {
      return .rollBack(
        changed, .warning, reason: "DeploymentRollbackTemplateUnchanged",
        message: "The rollback revision contains the same template as current deployment "
          + "\"\(object.meta.name)\"")
    }
    var template = target.object.at("spec", "template") ?? [:]
    template.set(nil, at: "metadata", "labels", DeploymentKeys.podTemplateHash)
    changed.set(template, at: "spec", "template")
    // What was handed on to the ReplicaSet comes back with its template.
    let annotations = changed.meta.annotations.dictionary
      .filter { DeploymentKeys.ownAnnotations.contains($0.key) }
      .merging(
        target.object.meta.annotations.dictionary.filter { !DeploymentKeys.ownAnnotations.contains($0.key) }
      ) { $1 }
    changed.set(JSONValue(strings: annotations), at: "metadata", "annotations")
    return .rollBack(
      changed, .normal, reason: "DeploymentRollback",
      message: "Rolled back deployment \"\(object.meta.name)\" to revision \(wanted)")
  }

  /// That before the greatest; 0: there is none.
  private var lastRevision: Int64 {
    let revisions = replicaSets.map(\.revision).sorted(by: >)
    return revisions.count > 1 ? max(0, revisions[1]) : 0
  }
}
