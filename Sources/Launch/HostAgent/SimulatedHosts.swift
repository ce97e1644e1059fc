import ClusterConfiguration
import Foundation
import HostEnrollment
import KubernetesClient
import KubernetesCore
import Supervision

/// Runs the watches, health checks and syncs of joined workers, for hollow nodes.
public struct SimulatedHosts: Sendable {
  private let server: ConfiguredHost
  private let hosts: [HostConfiguration]
  private let hostCount: HostCountCache

  /// - Parameters:
  ///   - serverHome: The data directory of a server, which describes the cluster.
  ///   - directory: An existing directory for the state that outlasts a restart.
  public init(_ hosts: [HostConfiguration], serverHome: TaffrailHome, directory: String) throws {
    hostCount = HostCountCache(directory: directory)
    server = try ConfiguredHost(home: serverHome)
    self.hosts = hosts
  }

  /// Starts `rate` hosts per second, and runs until cancelled. The first run stores their records.
  ///
  /// - Parameter synced: Receives the number of hosts that have synced once, whenever it grows.
  /// - Throws: If the cluster rejects a host.
  public func run(administrator: KubeConfiguration, rate: Int, synced: (Int) -> Void) async throws {
    try await enroll(administrator)
    let (firstSyncs, first) = AsyncThrowingStream.makeStream(
      of: Void.self, bufferingPolicy: .bufferingOldest(hosts.count))
    try await withThrowingDiscardingTaskGroup { group in
      for (number, host) in hosts.enumerated() {
        group.addTask {
          guard (try? await Task.sleep(for: .seconds(number) / rate)) != nil else { return }
          do { try await run(host) { first.yield() } } catch { first.finish(throwing: error) }
        }
      }
      var count = 0
      for try await _ in firstSyncs {
        count += 1
        synced(count)
      }
    }
  }

  private func secret(of host: HostConfiguration) -> String { "\(server.secret)/\(host.name)" }

  private func enroll(_ administrator: KubeConfiguration) async throws {
    var options = HTTPSClient.Options(
      userAgent: "taffrail-hollow", retryBudgetMilliseconds: 120_000)
    options.handshakeTimeoutSeconds = 30
    let client = try HTTPSClient(configuration: administrator, options: options)
    defer { client.shutDown() }
    let last = HostRecord.objectName(host: hosts.last?.name ?? "")
    do {
      _ = try await client.get(.secrets, namespace: "kube-system", name: last)
      return
    } catch let status as APIStatus where status.code == 404 {}
    for start in stride(from: 0, to: hosts.count, by: 25) {
      try await withThrowingDiscardingTaskGroup { group in
        for host in hosts[start...].prefix(25) {
          group.addTask {
            let record = HostRecord(
              host: host, secret: secret(of: host), phase: .configured, joined: Date())
            do {
              _ = try await client.create(
                .secrets, namespace: "kube-system", object: record.object())
            } catch let status as APIStatus where status.code == 409 {}
          }
        }
      }
    }
  }

  private func run(_ host: HostConfiguration, didSync: () -> Void) async throws {
    let servers = server.view.servers.map(\.apiAddress)
    let observations = ServerObservations()
    let proxy = EndpointProxy(
      backends: servers, inspection: observations.inspection(for: server),
      affinity: .random(in: 0 ... .max))
    let watch = HostWatch(proxy: proxy, observations: observations, hostCount: hostCount)
    let checks = Task { try await proxy.checkServers(watch: watch) }
    defer { checks.cancel() }
    let client = EnrollmentClient(servers: servers.shuffled(), authority: server.authority)
    var request = HostRequest(.sync, name: host.name, secret: secret(of: host))
    request.cluster = server.cluster
    var (pacer, hasSynced) = (SyncPacer(), false)
    while !Task.isCancelled {
      var failure: RetryPolicy.Failure?
      do {
        try await watch.sync(request, with: client) { request.attest($0.view) }
        if !exchange(&hasSynced, with: true) { didSync() }
      } catch let error as EnrollmentError where error.code == 429 || error.code >= 500 {
        failure = client.lastFailure
      }
      await pacer.pause(after: failure, pace: proxy.pace, jitter: .random(in: 0..<1)).wait()
    }
  }
}
