import JSONDocument
import KubernetesClient
import KubernetesCore

/// Decides on which nodes one CSI volume is attached. Pure.
///
/// A kubelet adds a volume to `volumesInUse` and then waits for it in `volumesAttached`. A detach
/// therefore first withdraws it from `volumesAttached`, on a version of the Node that does not have
/// it in use.
///
/// The attachments may be stale. The API server rejects a second exclusive one.
struct AttachmentPlanner {
  /// A write. A failed step cancels the later steps of the same node.
  enum Step: Sendable, Equatable {
    case attach(StorageV1.VolumeAttachment)
    /// Writes the `volumesAttached` of this Node, to which the volume was added.
    case report(CoreV1.Node)
    /// Writes the `volumesAttached` of this Node, from which the volume was removed.
    case withdraw(CoreV1.Node, reason: String)
    /// Deletes the attachment. `reason` is empty unless the detach is forced.
    case detach(StorageV1.VolumeAttachment, reason: String)

    var node: String {
      switch self {
      case .attach(let attachment), .detach(let attachment, _): attachment.spec.nodeName
      case .report(let node), .withdraw(let node, _): node.metadata.name
      }
    }

    /// Whether the step is decided by the Node's lists of volumes.
    var dependsOnNodeStatus: Bool {
      if case .attach = self { false } else { true }
    }
  }

  struct Plan {
    var steps: [Step] = []
    var warnings: [AttachmentMemory.Warning] = []
    var memory: AttachmentMemory = AttachmentMemory()
    /// The time until the next timer expires.
    var requeueMilliseconds: Int64?

    /// The Nodes to read from the server before planning again. A cached Node does not prove that a
    /// volume is not in use.
    var nodesToRead: Set<String> { Set(steps.filter(\.dependsOnNodeStatus).map(\.node)) }

    fileprivate mutating func requeue(after milliseconds: Int64) {
      requeueMilliseconds = min(milliseconds, requeueMilliseconds ?? .max)
    }
  }

  /// The wait for an unmount on a node that is not Ready, as upstream's.
  static let unmountTimeoutMilliseconds: Int64 = 360_000
  /// The wait for an attacher after which pods get a warning, as upstream's.
  static let attachTimeoutMilliseconds: Int64 = 120_000
  /// The interval at which a warning is repeated, because Events expire.
  static let reminderMilliseconds: Int64 = 300_000

  var volume: CSIVolume
  /// The PersistentVolumes that refer to the volume.
  var persistentVolumes: [CoreV1.PersistentVolume]
  /// Empty if the driver needs no attachments.
  var consumers: [VolumeConsumer]
  var attachments: [StorageV1.VolumeAttachment]
  /// The existing Nodes that have a consumer, an attachment or the volume in `volumesAttached`.
  var nodes: [String: CoreV1.Node]
  var memory: AttachmentMemory
  var now: Int64

  func plan() -> Plan {
    var plan = Plan()
    plan.memory.reporting = memory.reporting.filter { name, version in
      // A cached Node can be older than the version that was read from the server.
      nodes[name].map { UInt64($0.metadata.resourceVersion) ?? 0 <= UInt64(version) ?? 0 } ?? false
    }
    let oldestFirst = consumers.sorted(by: VolumeConsumer.isOlder)
    let consumersByNode = Dictionary(grouping: oldestFirst, by: \.node)
    var visited: Set<String> = []
    // Attachments with other names are not this controller's. They only block other nodes.
    for attachment in attachments.sorted(by: { $0.spec.nodeName < $1.spec.nodeName })
    where attachment.metadata.name == volume.attachmentName(on: attachment.spec.nodeName) {
      visited.insert(attachment.spec.nodeName)
      follow(attachment, for: consumersByNode[attachment.spec.nodeName] ?? [], &plan)
    }
    for name in nodes.keys.sorted() where !visited.contains(name) { withdraw(from: name, &plan) }

    var holders = Set(attachments.map(\.spec.nodeName))
    var isExclusive = attachments.contains(where: isExclusive)
    for node in oldestFirst.map(\.node) where visited.insert(node).inserted && nodes[node] != nil {
      let waiting = consumersByNode[node] ?? []
      guard let source = (waiting.first { $0.volume.isSingleNode } ?? waiting.first)?.volume
      else { continue }
      if isExclusive || source.isSingleNode, holders.contains(where: { $0 != node }) {
        let users = holders.subtracting([node]).flatMap { consumersByNode[$0] ?? [] }
        warn(waiting, "Multi-Attach error", &plan) { conflict(of: $0, with: users) }
        continue
      }
      plan.steps.append(.attach(volume.attachment(on: node, through: source)))
      holders.insert(node)
      isExclusive = isExclusive || source.isSingleNode
    }
    return plan
  }

  private func isExclusive(_ attachment: StorageV1.VolumeAttachment) -> Bool {
    let name = attachment.spec.source.persistentVolumeName
    return persistentVolumes.first { $0.metadata.name == name }?.isSingleNode
      ?? (attachment.metadata.annotation(VolumeAnnotation.exclusive) == "true")
  }

  // MARK: Existing attachments

  private func follow(
    _ attachment: StorageV1.VolumeAttachment, for waiting: [VolumeConsumer], _ plan: inout Plan
  ) {
    let (uid, node) = (attachment.metadata.uid, attachment.spec.nodeName)
    let failure = "AttachVolume.Attach failed"
    if attachment.metadata.isBeingDeleted {
      withdraw(from: node, &plan)
      warn(waiting, failure, &plan) { _ in ": volume attachment is being deleted\(detachError)" }
    } else if memory.detaching.contains(uid) {
      plan.memory.detaching.insert(uid)
      withdraw(from: node, &plan)
      plan.steps.append(.detach(attachment, reason: ""))
    } else if waiting.isEmpty {
      release(attachment, &plan)
    } else if attachment.status.attached == true {
      report(on: node, &plan)
    } else {
      withdraw(from: node, &plan)
      let since = memory.pendingSince[uid] ?? now
      plan.memory.pendingSince[uid] = since
      if attachment.status.attachError.isPresent {
        warn(waiting, failure, &plan) { _ in ": \(attachment.status.attachError.message)" }
      } else if now - since < Self.attachTimeoutMilliseconds {
        plan.requeue(after: since + Self.attachTimeoutMilliseconds - now)
      } else {
        warn(waiting, failure, &plan) { _ in
          ": timed out waiting for external-attacher of \(volume.driver) CSI driver to attach "
            + "volume \(volume.handle)"
        }
      }
    }
  }

  /// Detaches an attachment that no pod needs, once its node has unmounted it or is given up.
  private func release(_ attachment: StorageV1.VolumeAttachment, _ plan: inout Plan) {
    let name = attachment.spec.nodeName
    let since = memory.unneededSince[attachment.metadata.uid] ?? now
    plan.memory.unneededSince[attachment.metadata.uid] = since
    let node = nodes[name]
    // The host of a deleted Node may still be running.
    let mayBeMounted =
      node?.status.volumesInUse.contains(volume.uniqueName) ?? (attachment.status.attached == true)
    var reason = ""
    if !mayBeMounted {
      // Repeating an unconfirmed report changes the Node's version, so that it cannot commit later.
      if plan.memory.reporting[name] != nil, report(on: name, &plan) { return }
    } else if node?.isOutOfService == true {
      reason = "node \(name) is out of service"
    } else if node?.isReady == true {
      return
    } else if now - since < Self.unmountTimeoutMilliseconds {
      return plan.requeue(after: since + Self.unmountTimeoutMilliseconds - now)
    } else {
      reason =
        "node \(name) is \(node == nil ? "gone" : "not ready") and has not unmounted the volume "
        + "for \(Self.unmountTimeoutMilliseconds / 1_000) s"
    }
    withdraw(from: name, reason: reason, &plan)
    plan.steps.append(.detach(attachment, reason: reason))
  }

  // MARK: Node status

  /// Adds the volume to a node's `volumesAttached`, and returns whether that takes a write.
  @discardableResult
  private func report(on name: String, _ plan: inout Plan) -> Bool {
    guard var node = nodes[name], !isReported(on: node) else { return false }
    // The field is required, and CSI volumes have no device path.
    let entry: JSONValue = ["name": .string(volume.uniqueName), "devicePath": ""]
    node.status.volumesAttached.append(CoreV1.AttachedVolume(entry))
    plan.steps.append(.report(node))
    return true
  }

  private func withdraw(from name: String, reason: String = "", _ plan: inout Plan) {
    guard var node = nodes[name], isReported(on: node) else { return }
    let uniqueName = volume.uniqueName
    node.status.volumesAttached.removeAll { $0.name == uniqueName }
    plan.steps.append(.withdraw(node, reason: reason))
  }

  private func isReported(on node: CoreV1.Node) -> Bool {
    let uniqueName = volume.uniqueName
    return node.status.volumesAttached.contains { $0.name == uniqueName }
  }

  // MARK: Warnings

  /// Adds a warning for each consumer, unless it had the same one recently.
  private func warn(
    _ consumers: [VolumeConsumer], _ summary: String, _ plan: inout Plan,
    detail: (VolumeConsumer) -> String
  ) {
    for consumer in consumers {
      let meta = consumer.pod.metadata
      let warning = AttachmentMemory.Warning(
        pod: ObjectReference(
          apiVersion: "v1", kind: "Pod", namespace: meta.namespace, name: meta.name, uid: meta.uid),
        message: "\(summary) for volume \"\(consumer.volume.metadata.name)\" \(detail(consumer))")
      let recorded = memory.warnings[warning].flatMap {
        now - $0 < Self.reminderMilliseconds ? $0 : nil
      }
      if recorded == nil { plan.warnings.append(warning) }
      plan.memory.warnings[warning] = recorded ?? now
      plan.requeue(after: (recorded ?? now) + Self.reminderMilliseconds - now)
    }
  }

  /// The driver's error for a detach that pods wait for, as the end of a message; else empty.
  private var detachError: String {
    attachments.first { $0.status.detachError.isPresent }.map {
      "; detaching it failed: \($0.status.detachError.message)"
    } ?? ""
  }

  /// Describes the pods that hold the volume, without names from other namespaces.
  private func conflict(of consumer: VolumeConsumer, with users: [VolumeConsumer]) -> String {
    guard !users.isEmpty else {
      return "Volume is already exclusively attached to one node and can't be attached to another"
        + detachError
    }
    let namespace = consumer.pod.metadata.namespace
    let names = users.filter { $0.pod.metadata.namespace == namespace }.map(\.pod.metadata.name)
    var parts = names.isEmpty ? [] : ["pod(s) \(names.sorted().joined(separator: ", "))"]
    if users.count > names.count {
      parts.append("\(users.count - names.count) pod(s) in different namespaces")
    }
    return "Volume is already used by \(parts.joined(separator: " and "))"
  }
}

extension CoreV1.Node {
  /// Whether an administrator has declared, with a taint, that the host is shut down.
  var isOutOfService: Bool { spec.taints.contains { $0.key == PodGarbagePlanner.outOfService } }
}
