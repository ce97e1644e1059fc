import KubernetesClient
import KubernetesCore

/// Follows `staticPodPath`, and keeps a mirror pod in the API for each static pod.
struct StaticPodSync: Sendable {
  private static let interval: Duration = .seconds(2)

  var node: NodeContext
  var pods: PodManager
  /// Returns the UID of the Node, which owns the mirrors; nil before it is registered.
  var nodeUID: @Sendable () -> String?

  /// Reads the manifests until cancelled.
  ///
  /// - Parameter didRead: Called after each reading.
  func followFiles(didRead: @Sendable () -> Void) async {
    guard let path = node.configuration.staticPodPath else { return didRead() }
    var source = StaticPodSource(path: path, nodeName: node.configuration.nodeName)
    var logged: [String] = []
    repeat {
      let (found, errors) = source.read()
      for error in errors where !logged.contains(error) { node.logger.error("\(error)") }
      logged = errors
      pods.setStaticPods(found)
      didRead()
    } while await Tick.next(Self.interval)
  }

  /// Creates and deletes mirrors until cancelled. Logs each error once.
  func keepMirrors() async {
    var logged: [ObjectKey: String] = [:]
    while await Tick.next(Self.interval) {
      guard await pods.hasStarted, let owner = nodeUID() else { continue }
      let (runners, mirrors) = (await pods.staticRunners, await pods.mirrors)
      var errors: [ObjectKey: String] = [:]
      for key in Set(runners.keys).union(mirrors.keys) {
        do {
          try await reconcile(key, runners[key]?.status.record.current, mirrors[key], owner: owner)
        } catch let status as APIStatus where status.code == 404 && mirrors[key] != nil {
          // The watch has not reported the deletion yet.
        } catch {
          errors[key] = "cannot update the mirror pod \(key): \(error)"
        }
      }
      for (key, error) in errors where logged[key] != error { node.logger.warning("\(error)") }
      logged = errors
    }
  }

  private func reconcile(_ key: ObjectKey, _ pod: CoreV1.Pod?, _ mirror: CoreV1.Pod?, owner: String)
    async throws
  {
    if let mirror {
      guard !mirror.isCurrentMirror(of: pod) else { return }
      try await node.client.delete(
        .pods, namespace: key.namespace, name: key.name,
        options: DeleteOptions(gracePeriodSeconds: 0, preconditionUID: mirror.metadata.uid))
    } else if let pod, !pod.metadata.isBeingDeleted {
      _ = try await node.client.create(
        .pods, namespace: key.namespace, object: pod.mirror(nodeUID: owner).json)
    }
  }
}

extension CoreV1.Pod {
  private static let mirrorAnnotation: String = "kubernetes.io/config.mirror"

  /// The UID of the static pod that this pod mirrors; nil for other pods.
  var mirroredUID: String? { metadata.annotation(Self.mirrorAnnotation) }

  /// Returns the mirror of a static pod.
  func mirror(nodeUID: String) -> CoreV1.Pod {
    var mirror = self
    mirror.metadata.annotations[Self.mirrorAnnotation] = metadata.uid
    mirror.metadata.uid = ""
    mirror.status = CoreV1.PodStatus()
    var owner = OwnerReference(apiVersion: "v1", kind: "Node", name: spec.nodeName, uid: nodeUID)
    owner.isController = true
    mirror.metadata.ownerReferences = [owner]
    return mirror
  }

  /// Whether this mirror can still show the status of `pod`. A terminal phase cannot be undone.
  func isCurrentMirror(of pod: CoreV1.Pod?) -> Bool {
    guard let pod, mirroredUID == pod.metadata.uid, !metadata.isBeingDeleted else { return false }
    return !isTerminal || pod.isTerminal
  }
}
