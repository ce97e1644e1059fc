import ChildProcesses
import ClusterConfiguration
import EtcdStore
import Foundation

/// The processes that simulate kubelets for `NodeBench`.
///
/// Each group of nodes has its own endpoint, which relays for the proxies of their hosts. Each node
/// watches the servers as its host would.
final class NodeFleet {
  private struct Group {
    var name: String
    var count: Int
    var endpoint: ChildProcess
    var simulator: ChildProcess?
    var restarts: Int = 0

    /// The log of the present simulator.
    var log: String { "\(name)-\(restarts)" }
  }

  /// Trades the simulators' memory for CPU time, which they take from the servers.
  private static let tunables: String = "glibc.malloc.hugetlb=1:glibc.malloc.tcache_count=127"

  private let binary: String
  private let directory: String
  private let joinRate: Int
  private let groupSize: Int
  private var groups: [Group] = []

  /// - Parameter directory: That of a running `HollowCluster` with three servers.
  init(binary: String, directory: String, joinRate: Int, groupSize: Int) {
    self.groupSize = groupSize
    self.joinRate = joinRate
    self.binary = binary
    self.directory = directory
  }

  var count: Int { groups.reduce(0) { $0 + $1.count } }

  var groupCount: Int { groups.count }

  var processes: [Int32] { groups.flatMap { [$0.endpoint, $0.simulator].compactMap { $0?.pid } } }

  var nodeNames: [String] {
    groups.flatMap { group in (1...group.count).map { "\(group.name)-\($0)" } }
  }

  /// The number of sockets that the simulators hold.
  var connections: Int {
    groups.compactMap(\.simulator).reduce(0) { sum, simulator in
      let (files, path) = (FileManager.default, "/proc/\(simulator.pid)/fd")
      return sum
        + ((try? files.contentsOfDirectory(atPath: path)) ?? []).count {
          (try? files.destinationOfSymbolicLink(atPath: "\(path)/\($0)"))?.hasPrefix("socket:")
            == true
        }
    }
  }

  /// Starts one more group, which brings the number of nodes to at most `total`.
  func addGroup(upTo total: Int) async throws {
    let text = try String(contentsOfFile: directory + "/cluster.conf", encoding: .utf8)
    let shared = try ClusterConfiguration.load(path: directory + "/cluster.conf").endpointAddress
    let kubeconfig = try String(
      contentsOfFile: TaffrailHome(path: directory + "/home").kubeconfig, encoding: .utf8)
    let name = "group\(groups.count + 1)"
    let own = "127.0.0.1:\(try EtcdCluster.freePorts(1)[0])"
    try AtomicFile.write(
      text.replacing("\"\(shared)\"", with: "\"\(own)\""), to: "\(directory)/\(name).conf",
      mode: 0o600)
    try AtomicFile.write(
      kubeconfig.replacing("https://\(shared)", with: "https://\(own)"),
      to: "\(directory)/\(name).kubeconfig", mode: 0o600)
    let endpoint = try spawn(
      ["endpoint", "--config", "\(directory)/\(name).conf"], log: "\(name)-endpoint")
    groups.append(
      Group(name: name, count: min(groupSize, total - count), endpoint: endpoint))
    while !log("\(name)-endpoint").contains("listening on") {
      try check(endpoint, log: "\(name)-endpoint")
      try await Task.sleep(for: .milliseconds(20))
    }
    try start(groups.count - 1)
  }

  /// Kills a group's simulator, and starts it again with the certificates that it had.
  func restart(group index: Int) throws {
    groups[index].simulator?.killAndWait()
    groups[index].restarts += 1
    try start(index)
  }

  /// Returns how many steps the nodes of a group lack since its last start.
  func pendingSteps(ofGroup index: Int) -> Int {
    Self.pendingSteps(ofNodes: groups[index].count, log: log(groups[index].log))
  }

  /// Each node registers, fills its informers and syncs its host.
  static func pendingSteps(ofNodes count: Int, log: String) -> Int {
    let steps: [(progress: String, summary: String)] = [
      ("nodes: ", "registered"), ("informers: ", "synced the informers of"),
      ("hosts: ", "synced the hosts of"),
    ]
    var pending = 0
    for step in steps where !log.contains("\(step.summary) \(count) hollow nodes") {
      let counts: [Int] = log.components(separatedBy: step.progress).dropFirst()
        .compactMap { Int($0.prefix { $0.isNumber }) }
      pending += max(1, count - (counts.max() ?? 0))
    }
    return pending
  }

  /// Throws with the end of its log if a process has exited.
  func checkProcesses() throws {
    for group in groups {
      try check(group.endpoint, log: "\(group.name)-endpoint")
      if let simulator = group.simulator {
        try check(simulator, log: group.log)
      }
    }
  }

  func stop() {
    for group in groups {
      group.simulator?.killAndWait()
      group.endpoint.killAndWait()
    }
  }

  private func start(_ index: Int) throws {
    let group = groups[index]
    groups[index].simulator = try spawn(
      [
        "kubelet", "--hollow", String(group.count), "--real-traffic", "--name-prefix",
        group.name + "-", "--kubeconfig", "\(directory)/\(group.name).kubeconfig", "--root",
        "\(directory)/\(group.name)", "--join-rate", String(joinRate), "--hosts-of",
        directory + "/home",
      ], log: group.log)
  }

  private func spawn(_ arguments: [String], log: String) throws -> ChildProcess {
    try ChildProcess.start(
      [binary] + arguments,
      ChildProcess.Options(
        output: .appended(toFile: "\(directory)/\(log).log"),
        environment: ["TAFFRAIL_HOME": directory + "/endpoint", "GLIBC_TUNABLES": Self.tunables]))
  }

  private func check(_ process: ChildProcess, log name: String) throws {
    guard !process.isRunning else { return }
    throw HollowCluster.Failure(
      description: "\(name) \(process.wait()):\n" + log(name).suffix(2_000))
  }

  private func log(_ name: String) -> String {
    let data = FileManager.default.contents(atPath: "\(directory)/\(name).log")
    return String(decoding: data ?? Data(), as: UTF8.self)
  }
}
