import ChildProcesses
import ClusterConfiguration
import EtcdStore
import Foundation

/// Sets up servers without nodes through `init` and `join`, on loopback addresses.
struct LoopbackHosts {
  let binary: String
  let directory: String

  /// Makes a voter of each server, and stops it again. The first one's proxy has the endpoint's port.
  ///
  /// - Returns: The data directories by server ID. The first is `home` in `directory`.
  func enroll(_ cluster: ClusterConfiguration) async throws -> [Int: String] {
    var (homes, running): ([Int: String], [ChildProcess]) = ([:], [])
    defer {
      for process in running { process.signal(SIGTERM) }
      for process in running { process.wait() }
    }
    let token = UUID().uuidString
    for server in cluster.servers {
      let isFirst = homes.isEmpty
      let home = directory + (isFirst ? "/home" : "/home-\(server.id)")
      let proxyPort = isFirst ? cluster.endpointAddress.port : try EtcdCluster.freePorts(1)[0]
      let role =
        isFirst
        ? ["init", "--pod-range", "\(cluster.cluster.podRanges)"]
        : ["join", "https://\(cluster.servers[0].apiAddress)", "--server"]
      let flags = [
        "--no-node", "--no-start", "--name", "server-\(server.id)", "--address",
        server.apiAddress.host, "--api-port", "\(server.apiAddress.port)", "--peer-port",
        "\(server.peerAddress.port)", "--proxy-port", "\(proxyPort)",
      ]
      var options = ChildProcess.Options(
        output: .appended(toFile: home + ".log"),
        environment: ["TAFFRAIL_HOME": home, "TAFFRAIL_TOKEN": token])
      // A Ctrl-C would make the later SIGTERM a second signal, which leaves the server running.
      options.hasOwnSession = true
      func log() -> String { (try? AtomicFile.read(home + ".log")) ?? "" }
      func failure() -> HollowCluster.Failure {
        HollowCluster.Failure(description: "cannot set up server \(server.id):\n\(log())")
      }
      guard try ChildProcess.start([binary] + role + flags, options).wait().status == 0 else {
        throw failure()
      }
      running.append(try ChildProcess.start([binary, "run"], options))
      homes[server.id] = home
      let deadline = ContinuousClock.now + .seconds(120)
      // The first host's view must list all servers, because simulated hosts read it.
      let first = TaffrailHome(path: directory + "/home")
      while !log().contains("server is a voter")
        || (try? HostFiles(home: first).servers.count) != homes.count
      {
        guard running.allSatisfy(\.isRunning), .now < deadline else { throw failure() }
        try await Task.sleep(for: .milliseconds(50))
      }
    }
    return homes
  }
}
