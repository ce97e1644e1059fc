import JSONDocument
import KubernetesClient
import KubernetesCore

/// Which pods an owner takes over and which it lets go. Pure.
struct PodClaims: Equatable {
  var adopt: [JSONValue] = []
  var release: [JSONValue] = []
  /// Its pods once these are done, also those that have finished or are being deleted.
  var members: [JSONValue] = []

  /// Those that neither have finished nor are on their way out.
  var active: [JSONValue] { members.filter { CoreV1.Pod($0).isActive } }

  /// - Parameters:
  ///   - owned: all pods whose controller the owner is.
  ///   - orphans: pods of the namespace without a controller.
  ///   - mayAdopt: which of the orphans that match are taken.
  init(
    owner: JSONValue, selector: LabelSelector, owned: [JSONValue], orphans: [JSONValue],
    mayAdopt: (JSONValue) -> Bool = { CoreV1.Pod($0).isActive }
  ) {
    let isDeleted = owner.meta.isBeingDeleted
    for pod in owned {
      if selector.matches(pod.meta.labelObject) {
        members.append(pod)
      } else if !isDeleted, !pod.meta.isBeingDeleted {
        release.append(pod)
      }
    }
    guard !isDeleted else { return }
    for pod in orphans
    where selector.matches(pod.meta.labelObject) && !pod.meta.isBeingDeleted && mayAdopt(pod) {
      adopt.append(pod)
      members.append(pod)
    }
  }
}
