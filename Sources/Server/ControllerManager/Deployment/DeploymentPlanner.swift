import JSONDocument
import KubernetesClient
import KubernetesCore

/// One write that a Deployment's plan asks for.
enum DeploymentAction: Equatable {
  case createReplicaSet(JSONValue)
  /// A merge patch; `scale` is set where it scales.
  case patchReplicaSet(name: String, patch: JSONValue, scale: Scale?)
  case deleteReplicaSet(name: String)
  /// The Deployment gets a status and, where that is another one, a revision.
  case updateStatus(JSONValue, revision: Int64? = nil)
  /// The Deployment becomes this one, and an event tells why.
  case rollBack(JSONValue, RecordedEvent.Kind, reason: String, message: String)

  struct Scale: Equatable {
    var from: Int
    var to: Int
  }
}

/// Decides the next steps of a Deployment from what is observed. Pure. Each step changes what is
/// observed, and so leads to the next plan; the rules are those of upstream's controller.
struct DeploymentPlanner {
  let deployment: DeploymentFacts
  /// The ReplicaSets whose controller it is, oldest first.
  let replicaSets: [ReplicaSetFacts]
  /// The ReplicaSet of the present template; the oldest of several.
  let newReplicaSet: ReplicaSetFacts?
  let oldReplicaSets: [ReplicaSetFacts]
  /// The uids of ReplicaSets that have pods which still run.
  let runningOwners: Set<String>
  let now: Timestamp
  /// Upstream stalls if a rolling update is scaled and changed to `Recreate`.
  var imitatesUpstream: Bool = false

  init(
    deployment: JSONValue, replicaSets: [JSONValue], runningOwners: Set<String> = [],
    now: Timestamp
  ) {
    let facts = DeploymentFacts(object: deployment)
    let sorted = replicaSets.sorted { left, right in
      (left.meta.creationText, left.meta.name)
        < (right.meta.creationText, right.meta.name)
    }.map { ReplicaSetFacts(object: $0) }
    func first(_ matches: (JSONValue, JSONValue) -> Bool) -> ReplicaSetFacts? {
      sorted.first { matches(AppsV1.ReplicaSet($0.object).spec.template.json, facts.template) }
    }
    // Earlier releases made a ReplicaSet for each spelling of a quantity, so an exact match wins.
    let new = first(PodTemplate.equal) ?? first(PodTemplate.semanticallyEqual)
    self.deployment = facts
    self.replicaSets = sorted
    newReplicaSet = new
    oldReplicaSets = sorted.filter { $0.uid != new?.uid }
    self.runningOwners = runningOwners
    self.now = now
  }

  var object: JSONValue { deployment.object }
  /// That of the present template.
  var revision: Int64 {
    max(.revision(after: oldReplicaSets.map(\.revision)), newReplicaSet?.revision ?? 0)
  }

  var hash: String {
    PodTemplate.hash(
      deployment.template, collisions: object.at("status", "collisionCount")?.intValue ?? 0)
  }

  var newName: String {
    let suffix = "-\(hash)"
    return String(decoding: object.meta.name.utf8.prefix(253 - suffix.utf8.count), as: UTF8.self)
      + suffix
  }

  func plan() -> [DeploymentAction] {
    if object.meta.isBeingDeleted { return statusActions(with: newReplicaSet) }
    // Its ReplicaSets are looked at once it has the template that it asks for.
    if !deployment.isPaused, let rollback { return [rollback] }
    if deployment.isPaused || isScaling && !isReplacing {
      let sync = newReplicaSet.map(syncActions) ?? []
      // A ReplicaSet that is scaled up in this plan still looks unused.
      let scaling = scaleActions()
      return sync + (scaling.isEmpty ? cleanupActions() : scaling)
        + statusActions(with: newReplicaSet, revision: newReplicaSet.map { _ in revision })
    }
    return deployment.isRecreate ? recreate() : rollingUpdate()
  }

  /// Whether `replicas` was changed since the ReplicaSets were sized.
  private var isScaling: Bool {
    replicaSets.contains { replicaSet in
      guard replicaSet.replicas > 0,
        let desired = replicaSet.annotated(DeploymentKeys.desiredReplicas)
      else { return false }
      return desired != deployment.replicas
    }
  }

  /// Whether old pods are to go before new ones are made, and pods of several templates run. So it is where the
  /// strategy became Recreate in the middle of a rolling update: no size could be told to all of them.
  private var isReplacing: Bool {
    guard deployment.isRecreate, !imitatesUpstream else { return false }
    let old = oldReplicaSets.count(where: { $0.replicas > 0 || runningOwners.contains($0.uid) })
    return old > 1 || old == 1 && newReplicaSet?.replicas ?? 0 > 0
  }

  private func recreate() -> [DeploymentAction] {
    let down = oldReplicaSets.filter { $0.replicas > 0 }.map { scale($0, to: 0) }
    if !down.isEmpty { return down + statusActions(with: newReplicaSet) }
    if oldReplicaSets.contains(where: { runningOwners.contains($0.uid) }) {
      return statusActions(with: newReplicaSet)
    }
    guard let new = newReplicaSet else { return createActions() }
    var actions = syncActions(new)
    if new.replicas != deployment.replicas { actions.append(scale(new, to: deployment.replicas)) }
    return actions + cleanupActions() + statusActions(with: new, revision: revision)
  }

  private func rollingUpdate() -> [DeploymentAction] {
    guard let new = newReplicaSet else { return createActions() }
    let sync = syncActions(new)
    let size = newSize(current: new.replicas)
    let status = statusActions(with: new, revision: revision)
    if size != new.replicas { return sync + [scale(new, to: size)] + status }
    let down = scaleDownOld(new)
    return sync + (down.isEmpty ? cleanupActions() : down) + status
  }

  /// How many pods the new ReplicaSet may have now.
  func newSize(current: Int) -> Int {
    let wanted = deployment.replicas
    if current >= wanted || deployment.isRecreate { return wanted }
    let total = replicaSets.reduce(0) { $0 + $1.replicas }
    let room = wanted + deployment.maxSurge - total
    return room <= 0 ? current : current + min(room, wanted - current)
  }

  /// Takes away old pods as far as availability allows, unhealthy ones first.
  private func scaleDownOld(_ new: ReplicaSetFacts) -> [DeploymentAction] {
    var sizes = oldReplicaSets.map(\.replicas)
    guard sizes.contains(where: { $0 > 0 }) else { return [] }
    let minimum = deployment.replicas - deployment.maxUnavailable
    let total = replicaSets.reduce(0) { $0 + $1.replicas }
    let newUnavailable = max(0, new.replicas - new.available)
    var droppable = total - minimum - newUnavailable
    guard droppable > 0 else { return [] }
    for (position, old) in oldReplicaSets.enumerated() where droppable > 0 {
      let dropped = min(droppable, max(0, sizes[position] - old.lasting))
      sizes[position] -= dropped
      droppable -= dropped
    }
    var spare = replicaSets.reduce(0) { $0 + $1.lasting } - minimum
    for position in sizes.indices where spare > 0 {
      let dropped = min(spare, sizes[position])
      sizes[position] -= dropped
      spare -= dropped
    }
    return zip(oldReplicaSets, sizes).compactMap { old, size in
      old.replicas == size ? nil : scale(old, to: size)
    }
  }
}
