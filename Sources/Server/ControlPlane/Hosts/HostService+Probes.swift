import AdaptiveTimeout
import ClusterConfiguration
import ComponentHealth
import Foundation
import HostEnrollment
import KubernetesClient
import KubernetesCore
import Logging

extension HostService {
  private struct Probe: Sendable {
    var id: Int
    var isReady: Bool
    /// The server's clock minus this one's, in seconds; nil without a response.
    var offset: TimeInterval?
    /// For the server's next probe.
    var timeout: AdaptiveTimeout = HostService.probeTimeout
  }

  /// In milliseconds.
  static let probeTimeout: AdaptiveTimeout = AdaptiveTimeout(minimum: 3_000, maximum: 20_000)

  /// Checks the servers' readiness and clocks while this server leads, until the task is cancelled.
  func probeServers() async {
    var clients: [HostPort: HTTPSClient] = [:]
    defer { for client in clients.values { client.shutDown() } }
    var timeouts: [Int: AdaptiveTimeout] = [:]
    var reported: Set<ComponentFailure> = []
    repeat {
      var servers: [ClusterView.Server] = []
      var probes: [Probe] = []
      if let members = try? await members(), members.isLeader {
        servers = view(members).servers.filter { members.responsive.contains($0.id) }
        // The only server gets the traffic in any case.
        if members.staying.count == 1 {
          probes = exchange(&servers, with: []).map { Probe(id: $0.id, isReady: true) }
        }
      }
      for address in clients.keys where !servers.contains(where: { $0.apiAddress == address }) {
        clients.removeValue(forKey: address)?.shutDown()
      }
      await withTaskGroup(of: Probe.self) { group in
        for server in servers {
          let client = clients[server.apiAddress] ?? Self.client(of: server.apiAddress)
          clients[server.apiAddress] = client
          let timeout = timeouts[server.id] ?? Self.probeTimeout
          group.addTask { await Self.probe(server.id, with: client, timeout: timeout) }
        }
        for await probe in group { probes.append(probe) }
      }
      timeouts = Dictionary(probes.map { ($0.id, $0.timeout) }) { first, _ in first }
      let failures = failures(in: probes)
      let passed = probes.map(\.id).filter { failures[String($0)] == nil }
      usable.withLock { $0 = probes.isEmpty ? nil : Set(passed) }
      health.replace(failures, of: .servers, prefix: "probe/")
      for failure in failures.values where !reported.contains(failure) && !Task.isCancelled {
        logger.warning("\(failure.message)")
      }
      reported = Set(failures.values)
    } while await Tick.next(.seconds(1))
  }

  /// Returns the reasons for which servers get no traffic, by ID.
  private func failures(in probes: [Probe]) -> [String: ComponentFailure] {
    var offsets: [Int: TimeInterval] = [:]
    for probe in probes { offsets[probe.id] = probe.offset }
    let skewed = ServerClocks.skewed(offsets: offsets)
    var failures: [String: ComponentFailure] = [:]
    for probe in probes where skewed.contains(probe.id) || !probe.isReady {
      let server = "server \(probe.id) (\(directory[probe.id]?.name ?? "unknown"))"
      let effect = "so it gets no traffic through the kubernetes Service"
      failures[String(probe.id)] =
        skewed.contains(probe.id)
        ? ComponentFailure(
          cause: "\(server): its clock is wrong, \(effect)", remedy: "synchronize the clock")
        : ComponentFailure(
          cause: "\(server) is not ready, \(effect)",
          remedy: "check its disk and log, and that the leader reaches its API port")
    }
    return failures
  }

  private static func probe(_ id: Int, with client: HTTPSClient?, timeout: AdaptiveTimeout) async
    -> Probe
  {
    var timeout = timeout
    var response: HTTPAnswer?
    let start = ContinuousClock.now
    do {
      response = try await client?.raw(
        method: "GET", path: "/readyz", timeoutMilliseconds: timeout.value)
      timeout.observe(Int((.now - start) / .milliseconds(1)))
    } catch {
      if (error as? APIStatus)?.code == 504 { timeout.expire() }
    }
    let time = response?.header("date").flatMap(Self.time(ofDateHeader:))
    // A 429 shows load, which would get worse on the remaining servers.
    return Probe(
      id: id, isReady: [200, 429].contains(response?.status), offset: time?.timeIntervalSinceNow,
      timeout: timeout)
  }

  /// Returns whether a server, or for a worker a kubelet, responds at the address of `host`.
  static func responds(_ host: HostConfiguration) async -> Bool {
    let client = client(
      of: host.server?.apiAddress ?? HostPort(host: host.address, port: host.ports.kubelet))
    defer { client?.shutDown() }
    // Any status counts. This path does not wait for a server's store.
    return (try? await client?.raw(method: "GET", path: "/livez")) != nil
  }

  /// Parses the form `Sun, 06 Nov 1994 08:49:37 GMT`.
  static func time(ofDateHeader text: String) -> Date? {
    let months: [Substring] = [
      "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec",
    ]
    let words = text.split(separator: " ")
    guard words.count == 6, let index = months.firstIndex(of: words[2]) else { return nil }
    let month = "0\(index + 1)".suffix(2)
    return Timestamp(parsing: "\(words[3])-\(month)-\(words[1])T\(words[4])Z").map {
      Date(timeIntervalSince1970: TimeInterval($0.seconds))
    }
  }

  /// The certificate is not verified: a wrong clock invalidates it, and nothing secret is sent.
  static func client(of server: HostPort) -> HTTPSClient? {
    try? HTTPSClient(
      configuration: KubeConfiguration(server: "https://\(server)", skipsVerification: true),
      options: .init(
        userAgent: "taffrail-hosts", maximumConnections: 1,
        requestTimeoutSeconds: Int64(probeTimeout.minimum / 1_000), retryBudgetMilliseconds: 0))
  }
}
