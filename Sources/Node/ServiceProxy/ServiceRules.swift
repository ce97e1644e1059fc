import JSONDocument
import KubernetesCore

/// Holds the forwarding state of each Service in one IP family, and writes its changes to nftables.
package struct ServiceRules: Sendable {
  private let nodeName: String
  private var ruleset: Ruleset
  private var udpPorts: [ObjectKey: [ServiceTable.Port]] = [:]
  private var checks: [ObjectKey: ServiceTable.HealthCheck] = [:]
  private var hasUDPChanges: Bool = false
  private var hasCheckChanges: Bool = true
  private var hasWritten: Bool = false
  /// Whether the next write replaces the whole table.
  var needsReplacement: Bool = true

  /// Creates the rules for the family of `podRange`.
  package init(tableName: String, nodeName: String, podRange: IPRange, nodePodRange: IPRange?) {
    self.nodeName = nodeName
    ruleset = Ruleset(tableName: tableName, .init(podRange: podRange, nodePodRange: nodePodRange))
  }

  private var family: IPFamily { ruleset.settings.family }

  /// False once `nft` has turned out to be too old for shared chains.
  package var sharesChains: Bool { ruleset.settings.sharesChains }

  /// Sets the state of one Service; nil if it was deleted.
  ///
  /// - Parameter isForwarded: False fails its health check.
  package mutating func set(
    _ key: ObjectKey, service: JSONValue?, slices: [JSONValue], zone: String?,
    isForwarded: Bool = true
  ) {
    let table = ServiceTable(
      services: service.map { [$0] } ?? [], slices: slices, nodeName: nodeName, zone: zone,
      family: family)
    ruleset.set(table.ports, of: key)
    let udp = table.udpPorts
    if udp != udpPorts[key] ?? [] {
      udpPorts[key] = udp.isEmpty ? nil : udp
      hasUDPChanges = true
    }
    var check = table.healthChecks.first
    check?.isForwarded = isForwarded
    if check != checks[key] {
      ruleset.set(check, of: key)
      checks[key] = check
      hasCheckChanges = true
    }
  }

  /// Applies the changes since the last write in one transaction. After a failure, the next write
  /// replaces the table.
  package mutating func write() async throws {
    guard needsReplacement else {
      let commands = ruleset.takeUpdate()
      needsReplacement = true
      if !commands.isEmpty { try await NFT.apply(commands) }
      needsReplacement = false
      return
    }
    do {
      try await Self.replaceTable(with: &ruleset)
    } catch  where !hasWritten {
      // Older versions of nft reject the key type of the shared maps.
      var fallback = ruleset.withoutSharedChains
      try await Self.replaceTable(with: &fallback)
      ruleset = fallback
    }
    (needsReplacement, hasWritten) = (false, true)
    if !udpPorts.isEmpty { hasUDPChanges = true }
  }

  /// Replaces the table in one transaction that preserves session affinity.
  private static func replaceTable(with ruleset: inout Ruleset) async throws {
    let (table, sets) = (ruleset.tableName, ruleset.objects.sets)
    let replacement = ruleset.takeReplacement()
    if !sets.isEmpty {
      let sessions = await AffinitySessions.read(table: table, family: ruleset.settings.family)
        .commands(
          restoring: sets, table: table)
      // Kernels that reject an element's remaining time still get the rules.
      if !sessions.isEmpty, (try? await NFT.apply(replacement + sessions)) != nil { return }
    }
    try await NFT.apply(replacement)
  }

  /// Returns all UDP ports if any changed since the last call.
  mutating func takeUDPPorts() -> ServiceTable? {
    guard exchange(&hasUDPChanges, with: false) else { return nil }
    var table = ServiceTable(services: [], slices: [], nodeName: nodeName, family: family)
    table.ports = udpPorts.values.flatMap { $0 }
    return table
  }

  /// Returns all health checks on the first call, and if any changed since the last one.
  mutating func takeHealthChecks() -> [ServiceTable.HealthCheck]? {
    guard exchange(&hasCheckChanges, with: false) else { return nil }
    return checks.values.sorted { ($0.namespace, $0.service) < ($1.namespace, $1.service) }
  }
}
