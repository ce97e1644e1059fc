import ClusterConfiguration
import Foundation
import KubernetesCore
import NodeSettings

extension KubeletConfiguration {
  /// Resolves a spec, and reads its KubeletConfiguration file.
  ///
  /// - Throws: An error that names the invalid value.
  public init(_ spec: NodeSpec) throws {
    let addresses = IPAddresses(parsing: spec.address)
    self.init(
      nodeName: spec.name, address: addresses?.primary.description ?? spec.address,
      kubeconfig: spec.kubeconfig,
      rootDirectory: URL(fileURLWithPath: spec.rootDirectory).standardizedFileURL.path,
      runtimeEndpoint: spec.runtimeEndpoint, podRange: spec.podRange ?? "",
      clusterPodRange: spec.cluster.podRanges.description,
      servingCertificate: spec.servingCertificate, servingKey: spec.servingKey,
      clientAuthority: spec.clientAuthority, port: spec.port, labels: spec.labels,
      clusterDNS: spec.clusterDNS, servesDNS: spec.servesDNS, cgroupRoot: spec.cgroupRoot)
    settings = spec.cluster.settings
    secondaryAddress = addresses?.secondary?.description
    externalAddresses = spec.externalAddresses ?? []
    serverPorts = spec.serverPorts ?? []
    advertisedRoot = spec.advertisedRoot.map { URL(fileURLWithPath: $0).standardized.path }
    registries = spec.registries ?? registries
    hostHealthFile = spec.hostHealthFile
    network = try NodeNetworkSettings(spec)
    try apply(spec.defaults)
    if let path = spec.configurationFile { apply(try KubeletConfigurationFile(path: path)) }
    if let file, let resolver = file.resolverPath, spec.overrides.resolverPath == nil,
      access(resolver, R_OK) != 0
    {
      throw KubeletSettingError("\(file.path): resolvConf: cannot read \(resolver); check the path")
    }
    for taint in try NodeRegistration.taints(parsing: spec.addedTaints) {
      taints.removeAll { ($0.key, $0.effect) == (taint.key, taint.effect) }
      taints.append(taint)
    }
    try apply(spec.overrides)
  }

  /// The ignored settings of the KubeletConfiguration file, one message each.
  public var warnings: [String] { file?.warnings ?? [] }

  private mutating func apply(_ tuning: NodeSpec.Tuning) throws {
    maximumPods = tuning.maximumPods ?? maximumPods
    resolverPath = tuning.resolverPath ?? resolverPath
    kubeReserved = tuning.kubeReserved ?? kubeReserved
    systemReserved = tuning.systemReserved ?? systemReserved
    evictionThresholds = tuning.evictionThresholds ?? evictionThresholds
    providerID = tuning.providerID ?? providerID
    taints = try tuning.taints.map(NodeRegistration.taints(parsing:)) ?? taints
  }

  /// Applies a file's settings.
  mutating func apply(_ file: KubeletConfigurationFile) {
    self.file = file
    maximumPods = file.maximumPods ?? maximumPods
    resolverPath = file.resolverPath ?? resolverPath
    kubeReserved = file.kubeReserved ?? kubeReserved
    systemReserved = file.systemReserved ?? systemReserved
    evictionThresholds = file.evictionThresholds ?? evictionThresholds
    taints = file.taints ?? taints
    providerID = file.providerID ?? providerID
    allowedUnsafeSysctls = file.allowedUnsafeSysctls
    staticPodPath = file.staticPodPath
    logRotation = file.logRotation
    imageCollection = file.imageCollection
    eviction = file.eviction
    shutdown = file.shutdown
  }
}
