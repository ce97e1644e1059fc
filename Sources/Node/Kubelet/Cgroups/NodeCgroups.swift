import ContainerRuntime
import JSONDocument
import KubernetesCore
import Logging
import PodNetwork
import Synchronization

/// The cgroup tree of a node's pods, in upstream's layout:
///
///     ROOT/pod<UID>              Guaranteed pods
///     ROOT/burstable/pod<UID>
///     ROOT/besteffort/pod<UID>
///
/// The runtime creates these cgroups with the first sandbox in them. The kubelet sets their limits
/// and removes those of pods.
final class NodeCgroups: Sendable {
  private let rootPath: String
  private let detected: Mutex<CgroupDriver?>

  /// Creates the tree below `root`. With a nil `driver`, call `detectDriver` before starting pods.
  init(root: String, driver: CgroupDriver? = nil) {
    rootPath = root
    detected = Mutex(driver)
  }

  /// The runtime's driver; the host's preferred one until the runtime has responded.
  var driver: CgroupDriver { detected.withLock { $0 } ?? .preferred }

  /// Asks the runtime for its cgroup driver, unless that is known already.
  func detectDriver(of runtime: any RuntimeService) async throws {
    guard detected.withLock({ $0 == nil }) else { return }
    let usesSystemd: Bool
    if let reported = try await runtime.usesSystemdCgroups() {
      usesSystemd = reported
    } else {
      usesSystemd = Self.usesSystemd(containerdConfig: try await runtime.statusInfo()["config"])
    }
    detected.withLock { $0 = usesSystemd ? .systemd : .cgroupfs }
  }

  /// Repeats `detectDriver` until it succeeds or the task is cancelled.
  func waitForDriver(of runtime: any RuntimeService, logger: Logger) async {
    while !Task.isCancelled {
      do {
        try await detectDriver(of: runtime)
        return logger.info("using the \(driver.rawValue) cgroup driver")
      } catch {
        logger.warning("cannot get the cgroup driver from the container runtime: \(error)")
        try? await Task.sleep(for: .seconds(1))
      }
    }
  }

  /// Reads the default runtime's `SystemdCgroup` option from the verbose status of containerd 1.x,
  /// which does not implement `RuntimeConfig`.
  static func usesSystemd(containerdConfig text: String?) -> Bool {
    let containerd = (try? JSONValue(parsing: Array((text ?? "").utf8)))?["containerd"]
    let name = containerd?["defaultRuntimeName"]?.stringValue ?? "runc"
    return containerd?.at("runtimes", name, "options", "SystemdCgroup")?.boolValue ?? false
  }

  /// The parent of all pods.
  var root: PodCgroup { PodCgroup(path: rootPath, driver: driver) }

  private func parent(of qosClass: QOSClass) -> PodCgroup {
    if qosClass == .guaranteed { return root }
    return PodCgroup(path: "\(rootPath)/\(qosClass.rawValue.lowercased())", driver: driver)
  }

  /// Returns the cgroup for a new sandbox of a pod.
  func cgroup(ofNewPod uid: String, _ qosClass: QOSClass) -> PodCgroup {
    PodCgroup(path: "\(parent(of: qosClass).path)/pod\(uid)", driver: driver)
  }

  /// Builds without QoS cgroups put every pod here. Their pods keep running through an upgrade.
  private func legacyCgroup(ofPod uid: String) -> PodCgroup {
    PodCgroup(path: "\(rootPath)/pod\(uid)", driver: .cgroupfs)
  }

  /// Returns the cgroup that a pod runs in, or would run in.
  func cgroup(ofPod uid: String, _ qosClass: QOSClass) -> PodCgroup {
    let legacy = legacyCgroup(ofPod: uid)
    return legacy.exists ? legacy : cgroup(ofNewPod: uid, qosClass)
  }

  /// Returns the cgroup for a new sandbox, after removing the legacy cgroup of an earlier one.
  func prepare(pod uid: String, _ qosClass: QOSClass) async -> PodCgroup {
    let (legacy, current) = (legacyCgroup(ofPod: uid), cgroup(ofNewPod: uid, qosClass))
    if legacy != current { await legacy.remove() }
    return current
  }

  /// Removes a stopped pod's cgroup. The class of an orphaned pod is unknown, so all are tried.
  func remove(pod uid: String) async {
    let candidates =
      QOSClass.allCases.map { cgroup(ofNewPod: uid, $0) } + [legacyCgroup(ofPod: uid)]
    for cgroup in candidates where cgroup.exists { await cgroup.remove() }
  }

  /// Returns the limits of the root and QoS cgroups.
  ///
  /// - Parameters:
  ///   - podCapacity: the node's capacity less its reservations.
  ///   - burstableMilliCPU: the total CPU requests of Burstable pods.
  func limits(podCapacity: NodeAllocatable.PodCapacity, burstableMilliCPU: Int64)
    -> [(cgroup: PodCgroup, resources: ContainerResources)]
  {
    func shares(_ milliCPU: Int64) -> Int64 {
      min(max(min(milliCPU, 1 << 30) * 1024 / 1000, 2), 262_144)
    }
    let total = ContainerResources(
      cpuShares: shares(podCapacity.milliCPU), memoryLimitBytes: podCapacity.memoryBytes ?? 0)
    return [
      (root, total),
      (parent(of: .burstable), ContainerResources(cpuShares: shares(burstableMilliCPU))),
      (parent(of: .bestEffort), ContainerResources(cpuShares: shares(0))),
    ]
  }

  /// Keeps the root and QoS cgroups at their limits until cancelled. Logs each error once.
  func run(
    allocatable: NodeAllocatable, allocations: PodAllocations, health: NodeHealth, logger: Logger
  ) async {
    var logged: [String] = []
    while !Task.isCancelled {
      var errors: [String] = []
      let burstable = await allocations.burstableMilliCPU
      for limit in limits(podCapacity: allocatable.podCapacity, burstableMilliCPU: burstable) {
        do {
          try await limit.cgroup.hold(to: limit.resources)
        } catch {
          errors.append(error.message)
        }
      }
      for error in errors where !logged.contains(error) {
        logger.warning("cannot limit the cgroups of pods: \(error)")
      }
      logged = errors
      let failure = errors.first.map {
        ComponentFailure(
          cause: "cannot limit the cgroups of pods: \($0)",
          remedy: "check that the cpu and memory controllers are mounted and writable")
      }
      health.set(failure, of: .resourceLimits, source: "limits")
      await Tick.next(.seconds(2))
    }
  }
}
