import ClusterConfiguration
import Foundation
import HostEnrollment
import KubernetesClient

extension HostService {
  private static let clockCheckSeconds: Int64 = 2

  /// Compares the servers' clocks while this server leads, until the task is cancelled.
  func checkClocks() async {
    var clients: [HostPort: HTTPSClient] = [:]
    defer { for client in clients.values { client.shutDown() } }
    repeat {
      var others: [ClusterView.Server] = []
      if let members = try? await members(), members.isLeader {
        others = view(members).servers.filter {
          $0.id != host.serverID && members.responsive.contains($0.id)
        }
      }
      for address in clients.keys where !others.contains(where: { $0.apiAddress == address }) {
        clients.removeValue(forKey: address)?.shutDown()
      }
      var offsets: [Int: TimeInterval] = [Int(store.memberID): 0]
      for server in others {
        let client = clients[server.apiAddress] ?? Self.client(of: server.apiAddress)
        clients[server.apiAddress] = client
        guard let response = try? await client?.raw(method: "GET", path: Wire.authorityPath),
          let time = try? Wire.decode(AuthorityResponse.self, from: response.body).time
        else { continue }
        offsets[server.id] = time.timeIntervalSinceNow
      }
      record(skewed: ServerClocks.skewed(offsets: offsets))
    } while (try? await Task.sleep(for: .seconds(Self.clockCheckSeconds))) != nil
  }

  private func record(skewed latest: Set<Int>) {
    let added = skewed.withLock { known in
      defer { known = latest }
      return latest.subtracting(known)
    }
    for id in added {
      logger.warning(
        "a server's clock is wrong; it leaves the kubernetes Service until the clock is corrected",
        metadata: ["name": "\(directory[id]?.name ?? String(id))"])
    }
  }

  /// The certificate is not verified: a wrong clock invalidates it, and nothing secret is sent.
  private static func client(of server: HostPort) -> HTTPSClient? {
    try? HTTPSClient(
      configuration: KubeConfiguration(server: "https://\(server)", skipsVerification: true),
      options: .init(
        userAgent: "taffrail-hosts", maximumConnections: 1,
        requestTimeoutSeconds: clockCheckSeconds, retryBudgetMilliseconds: 0))
  }
}
