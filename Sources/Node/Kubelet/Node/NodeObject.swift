import ChildProcesses
import ContainerRuntime
import Foundation
import Glibc
import JSONDocument
import KubernetesClient
import KubernetesCore
import PeerViews
import PodNetwork

/// What this machine offers, read once.
struct MachineFacts: Sendable, Hashable {
  var cpuCount: Int
  var memoryBytes: Int64
  var storageBytes: Int64
  var kernelVersion: String
  var operatingSystem: String
  var machineID: String
  var bootID: String
  /// The number of preallocated huge pages, by page size in bytes.
  var hugePages: [Int64: Int64] = [:]
  /// The firmware's identifier of the machine; nil if it has none.
  var firmwareUUID: String? = nil

  static func read(storagePath: String) -> MachineFacts {
    func text(_ path: String) -> String {
      KernelFile.text(path).trimmingCharacters(in: .whitespacesAndNewlines)
    }
    var memory: Int64 = 0
    for line in text("/proc/meminfo").split(separator: "\n") where line.hasPrefix("MemTotal:") {
      memory = Int64(line.split(separator: " ").dropFirst().first ?? "0") ?? 0
    }
    let release = text("/etc/os-release").split(separator: "\n")
      .first { $0.hasPrefix("PRETTY_NAME=") }
    return MachineFacts(
      cpuCount: max(1, Int(sysconf(Int32(_SC_NPROCESSORS_ONLN)))),
      memoryBytes: memory.multipliedReportingOverflow(by: 1024).partialValue,
      storageBytes: Int64(clamping: FilesystemUsage.read(storagePath)?.capacityBytes ?? 0),
      kernelVersion: text("/proc/sys/kernel/osrelease"),
      operatingSystem: release.map {
        $0.dropFirst(12).trimmingCharacters(in: CharacterSet(charactersIn: "\""))
      } ?? "Linux",
      machineID: text("/etc/machine-id"), bootID: text("/proc/sys/kernel/random/boot_id"),
      hugePages: hugePages(in: "/sys/kernel/mm/hugepages"), firmwareUUID: firmwareUUID(root: ""))
  }

  /// Reads the identifier from DMI or the device tree, in the order of upstream's kubelet.
  static func firmwareUUID(root: String) -> String? {
    let paths = [
      "/sys/class/dmi/id/product_uuid", "/proc/device-tree/system-id", "/proc/device-tree/vm,uuid",
    ]
    let padding = CharacterSet.whitespacesAndNewlines.union(.controlCharacters)
    return paths.map { KernelFile.text(root + $0).trimmingCharacters(in: padding) }
      .first { !$0.isEmpty }
  }

  /// Reads the pools in a sysfs directory, which has entries such as `hugepages-2048kB`.
  static func hugePages(in directory: String) -> [Int64: Int64] {
    var pools: [Int64: Int64] = [:]
    for name in (try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? [] {
      let count = KernelFile.text("\(directory)/\(name)/nr_hugepages").filter { !$0.isWhitespace }
      guard let size = name.wholeMatch(of: /hugepages-(\d+)kB/).flatMap({ Int32($0.1) }),
        let count = Int64(count)
      else { continue }
      pools[Int64(size) * 1024] = count
    }
    return pools
  }

  /// The size of each huge page pool, by resource name.
  var hugePageBytes: [String: Int64] {
    Dictionary(
      uniqueKeysWithValues: hugePages.map { size, count in
        ("hugepages-\(Quantity(size, format: .binary))", size * count)
      })
  }

  /// As quantities, by the names of resources.
  func resources(maximumPods: Int) -> [String: String] {
    [
      "cpu": String(cpuCount), "memory": "\(memoryBytes / 1024)Ki", "pods": String(maximumPods),
      "ephemeral-storage": "\(storageBytes / 1024)Ki",
    ].merging(hugePageBytes.mapValues { Quantity($0, format: .binary).description }) { $1 }
  }
}

/// The Node object of this agent. Pure.
struct NodeObject: Sendable {
  var configuration: KubeletConfiguration
  var facts: MachineFacts
  /// E.g. `containerd://1.6.20`.
  var runtimeVersion: String
  /// Nil: ready; otherwise why not.
  var problem: String?
  var health: HealthReport = HealthReport()
  var images: JSONValue = []
  var pressure: Set<PressureCondition> = []
  var devices: DeviceCapacity = DeviceCapacity()
  /// Nil while the runtime does not respond, which leaves the reported features as they are.
  var runtimeFeatures: RuntimeFeatures? = nil
  var now: Timestamp

  static var architecture: String {
    #if arch(arm64)
      "arm64"
    #else
      "amd64"
    #endif
  }

  var labels: JSONValue {
    var labels: JSONObject = [:]
    for (key, value) in configuration.labels.sorted(by: { $0.key < $1.key }) {
      labels[key] = .string(value)
    }
    labels["kubernetes.io/hostname"] = .string(configuration.nodeName)
    labels["kubernetes.io/os"] = "linux"
    labels["kubernetes.io/arch"] = .string(Self.architecture)
    labels["beta.kubernetes.io/os"] = "linux"
    labels["beta.kubernetes.io/arch"] = .string(Self.architecture)
    return .object(labels)
  }

  /// What others have to know of this node; null removes what an earlier run said.
  var annotations: JSONValue {
    [
      NodeAnnotation.servesDNS: configuration.servesDNS ? "true" : .null,
      NodeAddresses.providedAnnotation: NodeAddresses(configuration).provided.map(JSONValue.string)
        ?? JSONValue.null,
      LocalPath.directoryAnnotation: .string(configuration.volumesDirectory),
      "volumes.kubernetes.io/controller-managed-attach-detach": "true",
    ]
  }

  var object: JSONValue {
    var object: JSONValue = [
      "apiVersion": "v1", "kind": "Node",
      "metadata": [
        "name": .string(configuration.nodeName), "labels": labels,
        "annotations": .object(
          JSONObject((annotations.objectValue ?? [:]).filter { !$0.1.isNull })),
      ],
      "spec": [:],
    ]
    let ranges = configuration.podRange.split(separator: ",").map { JSONValue.string(String($0)) }
    if let network = configuration.network, network.fixedPodRanges == nil {
      // The range may have gone to another node since this Node was deleted.
      if !configuration.podRange.isEmpty {
        object.set(
          .string(configuration.podRange), at: "metadata", "annotations",
          NodeAnnotation.previousPodRange)
      }
    } else if let primary = ranges.first {
      object["spec"] = ["podCIDR": primary, "podCIDRs": .array(ranges)]
    }
    var taints = configuration.taints
    let uninitialized = CoreV1.Taint([
      "key": "node.cloudprovider.kubernetes.io/uninitialized", "value": "true",
      "effect": "NoSchedule",
    ])
    if configuration.settings.network.externalCloudProvider {
      taints.removeAll { ($0.key, $0.effect) == (uninitialized.key, uninitialized.effect) }
      taints.append(uninitialized)
    }
    if !taints.isEmpty { object.set(.array(taints.map(\.json)), at: "spec", "taints") }
    if !configuration.providerID.isEmpty {
      object.set(.string(configuration.providerID), at: "spec", "providerID")
    }
    return object
  }

  /// The Node as this agent would write it, before the API has it.
  static func assumed(configuration: KubeletConfiguration, facts: MachineFacts) -> JSONValue {
    let node = NodeObject(
      configuration: configuration, facts: facts, runtimeVersion: "", now: .now)
    var object = node.object
    object["status"] = node.status(old: nil)
    return object
  }

  /// - Parameter old: the status that the API has, for times of conditions that stay, and for
  ///   resources and conditions that others have given the node.
  /// - Returns: null stands for what is to be no more.
  func status(old: JSONValue?) -> JSONValue {
    var resources: JSONObject = [:]
    for (key, value) in facts.resources(maximumPods: configuration.maximumPods)
      .sorted(by: { $0.key < $1.key })
    {
      resources[key] = .string(value)
    }
    var allocatable = resources
    for (key, amount) in NodeAllocatable(facts: facts, configuration: configuration).resources {
      allocatable[key] = .string(amount.description)
    }
    for (key, value) in ExtendedResources.changes(of: old, except: devices) {
      allocatable[key] = value
    }
    for (key, count) in devices.counts.sorted(by: { $0.key < $1.key }) {
      resources[key] = .string(Quantity(Int64(count.capacity)).description)
      allocatable[key] = .string(Quantity(Int64(count.allocatable)).description)
    }
    let conditions = conditions(old)
    let own = Set(conditions.map { $0["type"] })
      .union(NodeComponent.allCases.map { JSONValue?.some(.string($0.conditionType)) })
    let others = (old?["conditions"]?.arrayValue ?? []).filter { !own.contains($0["type"]) }
    return [
      "capacity": .object(resources), "allocatable": .object(allocatable), "images": images,
      "addresses": NodeAddresses(configuration)
        .status(old: CoreV1.NodeStatus(old ?? [:]).addresses),
      "daemonEndpoints": ["kubeletEndpoint": ["Port": JSONValue(configuration.port)]],
      "nodeInfo": [
        "machineID": .string(facts.machineID),
        "systemUUID": .string(facts.firmwareUUID ?? facts.machineID),
        "bootID": .string(facts.bootID), "kernelVersion": .string(facts.kernelVersion),
        "osImage": .string(facts.operatingSystem),
        "containerRuntimeVersion": .string(runtimeVersion),
        "kubeletVersion": .string(KubernetesRelease.reported), "kubeProxyVersion": "",
        "operatingSystem": "linux", "architecture": .string(Self.architecture),
      ],
      "declaredFeatures": declaredFeatures, "conditions": .array(others + conditions),
    ]
  }

  /// Sorted, as the API requires.
  private var declaredFeatures: JSONValue {
    let traffic = configuration.observesTraffic ? [TrafficV1.TrafficReport.nodeFeature] : []
    return .array((Self.features.arrayValue ?? []) + traffic.map(JSONValue.string))
  }

  /// Returns the strategic merge patch for the status subresource. It leaves out the fields that
  /// others write, such as `volumesInUse` and `volumesAttached`.
  func statusPatch(for stored: JSONValue) -> JSONValue {
    let old = stored["status"]
    var new = status(old: old)
    runtimeFeatures?.report(in: &new, old: old)
    var patch: JSONValue = ["status": StatusPatch.make(from: old, to: new)]
    let resources = devices.annotationValue
    if CoreV1.Node(stored).metadata.annotations[DeviceCapacity.annotation] != resources {
      let value = resources.map(JSONValue.string) ?? .null
      patch["metadata"] = ["annotations": [DeviceCapacity.annotation: value]]
    }
    return patch
  }

  /// What this agent can do that not every node can (KEP-5328), by name. Changes of pods that need
  /// what isn't here are refused by the API.
  static let features: JSONValue = [
    "InPlacePodLevelResourcesVerticalScaling", "InPlacePodVerticalScalingInitContainers",
    "RestartAllContainersOnContainerExits", .string(PeerView.nodeFeature),
  ]

  /// Whether a former network plugin has left `NetworkUnavailable` set, although the built-in
  /// network works. A cloud provider's route controller clears its own condition.
  func clearsNetworkUnavailable(in status: CoreV1.NodeStatus) -> Bool {
    configuration.ownsPodNetwork && problem == nil
      && status.conditions.contains {
        $0.type == "NetworkUnavailable" && $0.status == "True" && $0.reason != "NoRouteCreated"
      }
  }

  private func conditions(_ old: JSONValue?) -> [JSONValue] {
    let isReady = problem == nil
    let pressures = PressureCondition.allCases.map { type in
      let isTrue = pressure.contains(type)
      let (reason, message) = type.explanation(isTrue: isTrue)
      return condition(type.rawValue, isTrue ? "True" : "False", reason, message, old)
    }
    let failures: [JSONValue] = NodeComponent.allCases.compactMap { component in
      health.failures[component].map {
        condition(component.conditionType, "True", "\(component.rawValue)Failed", $0.message, old)
      }
    }
    var network: [JSONValue] = []
    if clearsNetworkUnavailable(in: CoreV1.NodeStatus(old ?? [:])) {
      let message = "the built-in pod network is ready"
      network = [condition("NetworkUnavailable", "False", "PodNetworkReady", message, old)]
    }
    return network + failures + pressures + [
      condition(
        "PIDPressure", "False", "KubeletHasSufficientPID",
        "kubelet has sufficient PID available", old),
      condition(
        "Ready", isReady ? "True" : "False", isReady ? "KubeletReady" : "KubeletNotReady",
        problem ?? "kubelet is posting ready status", old),
    ]
  }

  private func condition(
    _ type: String, _ status: String, _ reason: String, _ message: String, _ old: JSONValue?
  ) -> JSONValue {
    let before = (old?["conditions"]?.arrayValue ?? []).first { $0["type"]?.stringValue == type }
    let since =
      before?["status"]?.stringValue == status ? before?["lastTransitionTime"] : nil
    let time = JSONValue.string(now.rfc3339())
    return [
      "type": .string(type), "status": .string(status), "reason": .string(reason),
      "message": .string(message), "lastHeartbeatTime": time,
      "lastTransitionTime": since ?? time,
    ]
  }
}
