import ClusterChecks
import ClusterConfiguration
import ClusterReader
import JSONDocument
import Keyspace
import KubernetesCore
import NodeSettings

/// The state of another cluster, converted so that Taffrail can continue from it. Pure.
public struct ImportedCluster: Sendable {
  public struct Options: Sendable {
    /// These replace the detected ranges.
    public var podRanges: IPRanges?
    public var serviceRanges: IPRanges?
    /// Settings that replace the detected ones.
    public var overrides: [(key: String, value: String)] = []
    /// Resources, as in `Omission.resource`, that may be missing from the import.
    public var leftOut: Set<String> = []
    /// The issuer in the source's OpenID configuration.
    public var issuer: String?
    /// The path of the `HostDirectory`, for the report.
    public var hostDirectory: String = "hosts"
    /// The configuration that each running kubelet reports, by Node.
    var kubelets: [String: JSONValue] = [:]
    /// The chart archives that k3s serves, by path.
    var charts: [String: [UInt8]] = [:]

    public init() {}
  }

  /// The whole store, with Secrets in plaintext.
  public let entries: [Entry]
  /// At least every resource version that the source had issued.
  public let revision: Revision
  public let settings: ClusterSettings
  public internal(set) var report: ImportReport
  var hosts: [PlannedHost]
  /// The files to apply after the move, by name.
  let manifests: [String: String]
  /// The keys of the source's objects that the restored cluster creates or completes by itself.
  let recreated: Set<Key>
  let usesServiceLB: Bool
  let retiredPaths: [String]
  private let findings: [Finding]
  /// These apply only if a host has an external address.
  private let externalDNSFindings: [Finding]
  private let apiAddresses: Set<String>
  /// The configuration of each host, once a `HostDirectory` has it.
  var kubelets: [String: KubeletConfigurationFile] = [:]

  /// The losses that need no rehearsal, given the hosts' present options.
  var knownFindings: [Finding] {
    let moved = Set(hosts.filter(\.hasNewAddress).map(\.name))
    return findings.filter { $0.kind != .hostUnreachable || !moved.contains($0.subject.name) }
      + (hosts.contains { !$0.addresses.external.isEmpty } ? externalDNSFindings : [])
  }

  /// The addresses of the source's API that no host names; empty if every server has `none`.
  var unassignedAddresses: Set<String> {
    let isDeclined = hosts.filter(\.isServer).allSatisfy {
      $0.namesExternalAddresses && $0.addresses.external.isEmpty
    }
    return isDeclined
      ? [] : apiAddresses.subtracting(hosts.flatMap { $0.clusterAddresses + $0.addresses.external })
  }

  /// - Throws: If `cluster` is incomplete, or its ranges or settings are not valid in Taffrail.
  public init(_ cluster: ListedCluster, options: Options, now: Timestamp) throws {
    guard !cluster.version.isTaffrail else {
      throw ImportError("the source is a Taffrail cluster; use `taffrail backup` instead")
    }
    var conversion = try Conversion(cluster, now: now)
    try conversion.checkCompleteness(of: cluster, leftOut: options.leftOut)
    let source = SourceConfiguration(conversion.objects, version: cluster.version)
    usesServiceLB = source.usesServiceLB(conversion.objects)
    // The components are evidence for the settings, and those that stay affect them.
    let original = conversion.objects
    conversion.dropComponents(source)
    var detector = SettingsDetector(
      source: source, original: original, remaining: conversion.objects, report: conversion.report)
    settings = try detector.detect(options, usesServiceLB: usesServiceLB)
    conversion.report = detector.report

    hosts = try PlannedHost.all(
      original, source: source, families: settings.podRanges.families, live: options.kubelets)
    retiredPaths = source.retiredPaths(nodes: hosts.map(\.node), kubelets: options.kubelets)
    conversion.reportHosts(hosts, options: options)
    conversion.reportUnusedFlags(source, hosts: hosts)
    let replacesServiceLB = usesServiceLB && settings.settings.loadBalancer
    conversion.reportUnusedMetadata(source, usesServiceLB: replacesServiceLB)
    if replacesServiceLB { conversion.reportLoadBalancerAddresses(hosts) }
    externalDNSFindings = replacesServiceLB ? conversion.externalDNSFindings : []
    apiAddresses = Set(source.apiAddresses.map(\.description))
      .subtracting(original[.services].flatMap { CoreV1.Service($0).spec.clusterIPs })
    conversion.findHostsBehindNAT(hosts, source: source)
    manifests = conversion.convertCharts(original: original, options: options)
    conversion.convertNodes(source)
    if usesServiceLB { conversion.convertServices(usesBuiltInLoadBalancer: replacesServiceLB) }
    conversion.convertVolumes()
    conversion.convertWorkloads()
    conversion.convertCredentials()
    conversion.exemptControlPlaneFromWebhooks()
    conversion.dropFinalizers()
    conversion.detachFromMissingOwners(omissions: cluster.omissions)
    conversion.findRemovedVersions(served: cluster.served)
    conversion.findRiskyTasks()
    try conversion.addClusterObjects(settings)

    var revision = cluster.revision
    entries =
      conversion.objects.entries(revision: &revision)
      + conversion.allocations(settings, revision: &revision)
    self.revision = revision
    conversion.report.objectCount = conversion.objects.count
    report = conversion.report
    (recreated, findings) = (conversion.recreated, conversion.findings)
  }
}

/// The objects and the report between the steps of an import. Each step is an extension.
struct Conversion {
  var objects: ObjectSet
  var report: ImportReport
  var recreated: Set<Key> = []
  var findings: [Finding] = []
  let now: Timestamp

  init(_ cluster: ListedCluster, now: Timestamp) throws {
    objects = try ObjectSet(cluster)
    report = ImportReport(version: cluster.version.description)
    self.now = now
  }

  mutating func markRecreated(_ marked: [JSONValue], of resource: GroupVersionResource) {
    recreated.formUnion(
      marked.map { Subject(resource, namespace: $0.meta.namespace, name: $0.meta.name).key })
  }
}
