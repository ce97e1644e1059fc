import Foundation
import JSONDocument
import KubernetesCore
import NodeSettings
import YAMLDocument

/// The KubeletConfiguration under which a Node keeps its limits and reservations. Pure.
struct KubeletSettings {
  /// The Node keeps its taints and provider ID, and static pods are not imported.
  private static let supported: Set<String> = KubeletConfigurationFile.supportedFields
    .subtracting(["staticPodPath", "providerID", "registerWithTaints"])
  /// The flags whose fields are not their names in camel case.
  private static let irregularFlags: [String: String] = [
    "image-gc-high-threshold": "imageGCHighThresholdPercent",
    "image-gc-low-threshold": "imageGCLowThresholdPercent",
    "minimum-image-ttl-duration": "imageMinimumGCAge",
  ]
  /// Upstream's defaults of the unsupported fields that change how pods run. `/configz` does not
  /// tell a default from a choice.
  private static let podDefaults: [String: JSONValue] = [
    "cpuCFSQuota": true, "cpuManagerPolicy": "none", "memoryManagerPolicy": "None",
    "topologyManagerPolicy": "none", "podPidsLimit": -1, "podsPerCore": 0, "seccompDefault": false,
    "reservedSystemCPUs": "", "memorySwap": [:], "featureGates": [:],
  ]
  private static let header: JSONValue = [
    "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
  ]

  private var document: JSONValue = header
  /// The source's flags that the document does not carry over, and the values that it rejects.
  private(set) var unused: [String] = []

  var text: String { YAMLText.render(document) }

  /// - Parameter live: The kubelet's response at `/configz`, which wins over all else.
  init(_ node: CoreV1.Node, source: SourceConfiguration, live: JSONValue?) throws {
    var fields = source.kubeletConfiguration.objectValue ?? [:]
    let flags = source.nodeFlags[node.metadata.name] ?? []
    for (flag, value) in flags.values(of: "kubelet-arg").map(SourceConfiguration.split)
      + flags.filter({ $0.name == "resolv-conf" })
    {
      let words = flag.split(separator: "-")
      let key =
        Self.irregularFlags[flag] ?? words.prefix(1).joined()
        + words.dropFirst().map(\.capitalized).joined()
      fields[key] = Self.value(ofFlag: value, for: key)
      if !Self.supported.contains(key) { unused.append("--kubelet-arg=\(flag)") }
    }
    for (key, value) in live?.objectValue ?? fields
    where Self.supported.contains(key) && Self.isSet(value) {
      // Taffrail finds the host's resolvers itself, and k3s's copy of them goes stale.
      let isGenerated =
        key == "resolvConf"
        && ["/etc/resolv.conf", "/tmp/", "/var/lib/rancher/"].contains {
          value.stringValue?.hasPrefix($0) == true
        }
      if !isGenerated { document[key] = value }
    }
    do {
      unused += try parsed().warnings.map {
        String($0.drop { $0 != " " }.dropFirst().prefix { $0 != " " })
      }
    } catch {
      unused.append("all kubelet settings (\(error))")
      document = Self.header
    }
    if let pods = node.status.capacity["pods"]?.value, pods > 0 { document["maxPods"] = .int(pods) }
    // Without this field, a host has Taffrail's default reservation.
    document["kubeReserved"] = document["kubeReserved"] ?? ["cpu": "0", "memory": "0"]
    unused += Self.podDefaults.filter { live?[$0] ?? $1 != $1 }.keys
    if live == nil || unused.contains("reservedSystemCPUs") { try matchAllocatable(of: node) }
  }

  /// Returns the fields of a KubeletConfiguration that are set and not carried over.
  static func unusedFields(of configuration: JSONValue) -> [String] {
    (configuration.objectValue ?? [:]).filter { key, value in
      !supported.contains(key) && header[key] == nil && key != "clusterDomain" && isSet(value)
    }.map(\.0).sorted()
  }

  private func parsed() throws -> KubeletConfigurationFile {
    try KubeletConfigurationFile(path: "/kubelet.yaml", contents: Data(text.utf8))
  }

  /// Corrects the settings by what the Node's status shows to be reserved.
  private mutating func matchAllocatable(of node: CoreV1.Node) throws {
    func surplus(_ name: String) throws -> Quantity {
      let planned = try node.allocatable(under: parsed(), isServer: false)[name]
      guard let planned, let old = node.status.allocatable[name] else { return .zero }
      return planned - old
    }
    if try surplus("memory").isNegative, document["evictionHard"] == nil {
      document["evictionHard"] = [EvictionSignal.memory.rawValue: "0%"]
      document["mergeDefaultEvictionSettings"] = true
    }
    for name in ["cpu", "memory"] where try !surplus(name).isZero {
      let reserved = try surplus(name) + (parsed().kubeReserved?.amounts[name] ?? .zero)
      document["kubeReserved"]?[name] = .string(max(reserved, .zero).description)
    }
  }

  /// kubeadm and `/configz` write out unset durations.
  private static func isSet(_ value: JSONValue) -> Bool {
    value.objectValue.map { $0.contains { isSet($0.1) } } ?? (value != "0s" && !value.isNull)
  }

  private static func value(ofFlag text: String, for key: String) -> JSONValue {
    let items = text.split(separator: ",")
    if key == "allowedUnsafeSysctls" { return .array(items.map { .string(String($0)) }) }
    guard text.contains(where: "=<".contains) else {
      return Int64(text).map(JSONValue.int) ?? .string(text)
    }
    var map: JSONValue = [:]
    for item in items {
      let parts = item.split(whereSeparator: "=< ".contains).map(String.init)
      map[parts.first ?? ""] = .string(parts.last ?? "")
    }
    return map
  }
}

extension CoreV1.Node {
  /// Returns the resources that Taffrail's kubelet would offer on this Node's host.
  func allocatable(under file: KubeletConfigurationFile?, isServer: Bool) throws -> [String:
    Quantity]
  {
    let capacity = status.capacity.dictionary
    let own = try file?.kubeReserved ?? ResourceReservation.standard(isServer: isServer)
    let reserved = own.amounts.merging(file?.systemReserved?.amounts ?? [:], uniquingKeysWith: +)
    var resources = ResourceReservation(amounts: reserved).allocatable(
      of: capacity, thresholds: file?.evictionThresholds ?? .standard,
      hugePageBytes: capacity.filter { $0.key.hasPrefix("hugepages-") }.values.reduce(
        Quantity.zero, +
      ).value)
    resources["pods"] = Quantity(Int64(file?.maximumPods ?? 110))
    return resources.filter { capacity[$0.key] != nil }
  }
}
