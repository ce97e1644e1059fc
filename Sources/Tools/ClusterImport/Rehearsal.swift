import APIServer
import ClusterChecks
import ClusterConfiguration
import ClusterFork
import ClusterReader
import ControllerManager
import JSONDocument
import Keyspace
import KubernetesClient
import KubernetesCore
import LogTools
import Logging
import PastCluster
import PortClaims

/// Forks an import onto its planned hosts, and compares the result with the source.
public struct Rehearsal: Sendable {
  private static let timeout: Duration = .seconds(300)

  private let source: ListedCluster
  private let imported: ImportedCluster

  public init(of imported: ImportedCluster, from source: ListedCluster) {
    (self.imported, self.source) = (imported, source)
  }

  /// Returns what works in the source and would not after the move. A failure is a finding too.
  public func findings() async -> [Finding] {
    do {
      let before = PastState(source, showsSecrets: true).checked
      return try await (plannedMove().findings(from: before, to: result()) + imported.knownFindings)
        .sorted(by: Finding.isOrdered)
    } catch {
      return imported.knownFindings + [
        Finding(.unknown, .notReconciled, Subject(.nodes), "the rehearsal failed: \(error)")
      ]
    }
  }

  private func isEnabled(_ part: NodeServiceName) -> Bool {
    !imported.settings.settings.network.disabled.contains(part)
  }

  private func plannedMove() throws -> PlannedMove {
    var move = PlannedMove()
    let kept = Set(imported.entries.map(\.key))
    move.leftOut = Set(
      source.entries.filter { !kept.contains($0.key) }.compactMap { Subject($0.key) })
    move.retiredPaths = imported.retiredPaths
    move.usesBuiltInDNS = isEnabled(.dns)
    move.usesBuiltInProxy = isEnabled(.serviceProxy)
    move.usesServiceLB = imported.usesServiceLB
    move.multihomedNodes = Set(imported.hosts.filter(\.isMultihomed).map(\.name))
    move.describedNodes = Set(imported.hosts.filter(\.namesExternalAddresses).map(\.name))
    move.unassignedAddresses = imported.unassignedAddresses
    for host in imported.hosts {
      move.nodePortRanges[host.name] = host.nodePortRanges
      move.hostPorts[host.name] = Set(
        (isEnabled(.dns) ? ["TCP/53", "UDP/53"] : []) + (host.isServer ? ["TCP/7101"] : []))
      move.defaultAllocatable[host.name] = try host.node.allocatable(
        under: nil, isServer: host.isServer)
    }
    return move
  }

  private func result() async throws -> ClusterState {
    // The source's objects stand in for those that real servers would create or fill in again.
    let entries =
      imported.entries.filter {
        !imported.recreated.contains($0.key) && !$0.key.hasPrefix(Key("allocations/"))
      }
      + source.entries.filter { imported.recreated.contains($0.key) }
    let fork = try await Fork.start(
      PastState(revision: imported.revision, entries: entries), options: ForkOptions(),
      logger: Logger(label: "taffrail.import") { _ in SwiftLogNoOpLogHandler() })
    do {
      try await startHosts(in: fork)
      guard await fork.settle(timeout: Self.timeout) else {
        throw ImportError("its controllers did not finish within \(Self.timeout)")
      }
    } catch {
      await fork.stop()
      throw error
    }
    let state = fork.outcome().stateAfter
    await fork.stop()
    return state
  }

  /// Makes the writes of the starting servers and kubelets.
  private func startHosts(in fork: Fork) async throws {
    let client = try HTTPSClient(configuration: fork.configuration)
    defer { client.shutDown() }
    let annotations: JSONValue = [
      CoreV1.Node.importedHeartbeatAnnotation: .null,
      LoadBalancerMember.cloudAnnotation: .null,
      NodeAnnotation.servesDNS: isEnabled(.dns) ? "true" : .null,
      SystemPorts.annotation: "",
      NodeAnnotation.listeningPorts: isEnabled(.dns) && !isEnabled(.serviceProxy)
        ? "TCP/53,UDP/53" : "TCP/10250",
    ]
    for host in imported.hosts {
      var patch = CoreV1.Node(["metadata": ["annotations": annotations]])
      for (key, value) in host.plannedLabels { patch.metadata.labels[key] = value }
      // A node that is down serves load balancers once it returns. Its taints keep new pods away.
      if !host.node.isReady {
        patch.status.conditions = [CoreV1.NodeCondition(["type": "Ready", "status": "True"])]
      }
      patch.metadata.labels["kubernetes.io/hostname"] = host.name
      patch.status.addresses =
        host.node.status.addresses.filter { !$0.type.hasSuffix("IP") }
        + [
          ("InternalIP", host.clusterAddresses),
          ("ExternalIP", Set(host.addresses.external).sorted()),
        ].flatMap { type, addresses in
          addresses.map { CoreV1.NodeAddress(["type": .string(type), "address": .string($0)]) }
        }
      for (name, amount) in try host.node.allocatable(
        under: imported.kubelets[host.name], isServer: host.isServer)
      {
        patch.status.allocatable[name] = amount
      }
      _ = try await client.patch(
        .nodes, namespace: nil, name: host.name, patch: patch.json, type: .merge,
        subresource: "status")
    }
    let dns = APIServer.dnsService(address: "\(imported.settings.dnsServiceAddress)")
    if isEnabled(.dns),
      fork.outcome().after.object(.services, namespace: systemNamespace, name: dns.meta.name) == nil
    {
      _ = try await client.create(.services, namespace: systemNamespace, object: dns)
    }
  }
}
