import ArgumentParser
import ClusterConfiguration
import ControlPlane
import Foundation
import Logging

/// The flags of `taffrail server --standalone`, which take the place of a cluster.conf.
struct StandaloneOptions: ParsableArguments {
  @Flag(
    help: """
      Run a single-replica control plane configured by flags, without cluster.conf.
      """)
  var standalone = false

  @Option(help: "With --standalone: directory for data, keys and the kubeconfig.")
  var data: String?

  @Option(help: "With --standalone: listen address; port 0 picks a free port.")
  var api = "127.0.0.1:0"

  @Option(help: "With --standalone: comma-separated admission plugins to disable.")
  var disableAdmissionPlugins = ""

  @Option(help: "With --standalone: allow privileged containers.")
  var allowPrivileged = true

  /// As with kube-apiserver, whose place this server takes in test suites.
  @Option(help: "With --standalone: treat requests without credentials as system:anonymous.")
  var anonymousAuth = true

  @Option(
    help: ArgumentHelp(
      """
      With --standalone: controllers to run: all, none, or a comma-separated list of \
      \(StandaloneServer.allReconcilers.joined(separator: ", ")).
      """, valueName: "all|none|LIST"))
  var controllers = "all"

  @Option(
    help: ArgumentHelp(
      "With --standalone: certificate lifetime, from 10s to 1825d. Renewal starts at half of it.",
      valueName: "duration"))
  var certificateLifetime: String = "365d"

  /// Whatever is wrong with the flags, before anything is started.
  func validate() throws {
    guard standalone else { return }
    guard data != nil else { throw ValidationError("--standalone requires --data DIRECTORY") }
    _ = try address()
    _ = try reconcilers()
    _ = try certificateLifetimeSeconds()
  }

  private func certificateLifetimeSeconds() throws -> Int {
    guard let seconds = RenewalPolicy.lifetimeSeconds(parsing: certificateLifetime) else {
      throw ValidationError(
        "--certificate-lifetime must be \(RenewalPolicy.expectedLifetime), not "
          + "\"\(certificateLifetime)\"")
    }
    return seconds
  }

  private func address() throws -> (host: String, port: Int) {
    guard let colon = api.lastIndex(of: ":"), colon > api.startIndex,
      let port = Int(api[api.index(after: colon)...]), (0...65535).contains(port)
    else {
      throw ValidationError("--api must be HOST:PORT such as 127.0.0.1:6443, not \"\(api)\"")
    }
    return (String(api[..<colon]), port)
  }

  private func reconcilers() throws -> Set<String> {
    let all = StandaloneServer.allReconcilers
    switch controllers {
    case "all": return Set(all)
    case "none": return []
    default:
      let names = controllers.split(separator: ",", omittingEmptySubsequences: false).map {
        $0.trimmingCharacters(in: .whitespaces)
      }
      if let unknown = names.first(where: { !all.contains($0) }) {
        let nearest = Suggestion.nearest(to: unknown, among: all)
        let hint = nearest.map { ", did you mean \($0)?" } ?? ""
        throw ValidationError(
          "--controllers: unknown controller \"\(unknown)\"\(hint); use all, none, or a list of "
            + all.joined(separator: ", "))
      }
      return Set(names)
    }
  }

  func run() async throws {
    guard let data else { throw ValidationError("--standalone requires --data DIRECTORY") }
    let (host, port) = try address()
    var logger = Logger(label: "taffrail.standalone")
    logger.logLevel = .notice
    let running = try await StandaloneServer(
      dataDirectory: data, host: host, port: port,
      disabledAdmissionPlugins: Set(disableAdmissionPlugins.split(separator: ",").map(String.init)),
      allowPrivileged: allowPrivileged, anonymousAuth: anonymousAuth,
      reconcilers: try reconcilers(), certificateLifetimeSeconds: try certificateLifetimeSeconds(),
      logger: logger
    ).start()
    // Not `print`, which would keep the line back where the output is a pipe.
    FileHandle.standardOutput.write(
      Data("ready: export KUBECONFIG=\(running.kubeconfig)\n".utf8))
    await Signals.waitForStop()
    await running.shutdown()
  }
}
