import JSONDocument
import KubernetesClient
import KubernetesCore
import Logging
import Synchronization

/// Reports `status.volumesInUse`, and tells whether a volume is safe to stage.
///
/// The controller removes a volume from `volumesAttached` before it checks `volumesInUse` and
/// detaches. So a volume that one version of the Node lists in both stays attached until the
/// kubelet withdraws it.
final class VolumesInUse: Sendable {
  private struct State {
    /// The newest version from the watch or a response; absent while there is no Node.
    var node: CoreV1.Node = CoreV1.Node(.null)
    var version: UInt64 = 0
    var inUse: Set<String> = []
    var attached: Set<String> = []
    /// The persistent volumes that the node needs or may have staged.
    var volumes: Set<CSIVolumeID>
    /// The names that a write in flight, or one without a response, removes.
    var withdrawn: Set<String> = []
    /// The names that may belong to a corrupt record; nil until the Node is known.
    var retained: Set<String>?
  }

  private let nodeName: String
  private let client: any KubernetesClient
  private let drivers: CSIDrivers
  private let changes: ChangeFeed
  private let logger: Logger
  private let state: Mutex<State>

  /// - Parameter records: The state on disk, so that no write precedes the reconstruction.
  init(
    nodeName: String, records: CSIRecords.Contents, client: any KubernetesClient,
    drivers: CSIDrivers, changes: ChangeFeed, logger: Logger
  ) {
    (self.nodeName, self.client, self.drivers) = (nodeName, client, drivers)
    (self.changes, self.logger) = (changes, logger)
    let known = (records.staged + records.targets.map(\.record)).filter { !$0.isInline }
    state = Mutex(
      State(volumes: Set(known.map(\.volume)), retained: records.corrupt.isEmpty ? [] : nil))
  }

  func set(_ volume: CSIVolumeID, isInUse: Bool) {
    let isChanged = state.withLock { state in
      guard isInUse else { return state.volumes.remove(volume) != nil }
      state.retained?.remove(volume.uniqueName)
      return state.volumes.insert(volume).inserted
    }
    if isChanged { changes.notify() }
  }

  /// Returns why a volume cannot be staged yet; nil if it can.
  func obstacle(for volume: CSIVolumeID) -> String? {
    let name = volume.uniqueName
    return state.withLock { state in
      guard state.inUse.contains(name), !state.withdrawn.contains(name) else {
        return "Volume has not been added to the list of VolumesInUse in the node's volume status"
      }
      return state.attached.contains(name) ? nil : "Volume not attached according to node status"
    }
  }

  /// Takes a version of the Node; nil if it was deleted.
  func observe(_ object: JSONValue?) {
    let node = CoreV1.Node(object ?? .null)
    let version = UInt64(node.metadata.resourceVersion) ?? 0
    let (inUse, attached) = (
      Set(node.status.volumesInUse), Set(node.status.volumesAttached.map(\.name))
    )
    let isChanged = state.withLock { state in
      guard object == nil || version > state.version else { return false }
      defer {
        (state.node, state.inUse, state.attached) = (node, inUse, attached)
        state.version = version
      }
      if state.retained == nil, node.isPresent {
        state.retained = inUse.subtracting(state.volumes.map(\.uniqueName))
      }
      return inUse != state.inUse || attached != state.attached
        || node.metadata.uid != state.node.metadata.uid
    }
    if isChanged { changes.notify() }
  }

  /// Runs until cancelled.
  func run() async {
    var (retry, hasFailed) = (RetryPolicy(), false)
    while !Task.isCancelled {
      let version = changes.version
      do {
        if exchange(&hasFailed, with: false) {
          observe(try await client.get(.nodes, namespace: nil, name: nodeName))
        }
        try await write()
        retry.reset()
        await changes.wait(after: version)
      } catch {
        if ![404, 409].contains((error as? APIStatus)?.code), !Task.isCancelled {
          logger.warning("cannot report the volumes in use: \(error)")
        }
        hasFailed = true
        try? await retry.wait(after: RetryPolicy.Failure(error))
      }
    }
  }

  private func write() async throws {
    guard drivers.isSynced else { return }
    let patch = state.withLock { state -> JSONValue? in
      let attachable = state.volumes.filter {
        state.inUse.contains($0.uniqueName)
          || drivers.specification(of: $0.driver).attachRequired != false
      }
      let names = Set(attachable.map(\.uniqueName)).union(state.retained ?? [])
      // A write without a response is repeated until its outcome is known.
      guard state.node.isPresent, names != state.inUse || !state.withdrawn.isEmpty else {
        return nil
      }
      state.withdrawn.formUnion(state.inUse.subtracting(names))
      let list: JSONValue = names.isEmpty ? .null : .array(names.sorted().map(JSONValue.string))
      return [
        "metadata": ["resourceVersion": .string(state.node.metadata.resourceVersion)],
        "status": ["volumesInUse": list],
      ]
    }
    guard let patch else { return }
    let node = try await WriteContext.with(WriteCause(reason: "the node's CSI volumes changed")) {
      try await client.patch(
        .nodes, namespace: nil, name: nodeName, patch: patch, type: .merge, subresource: "status")
    }
    observe(node)
    if state.withLock({ !exchange(&$0.withdrawn, with: []).isEmpty }) { changes.notify() }
  }
}
