import ChildProcesses
import Foundation

/// Where the servers of a torture run talk to each other, and how their packets get lost.
///
/// With network namespaces each server has one of its own, joined to the others' and to this
/// process's by a bridge; nftables then drops what comes from chosen peers. Clients reach every
/// server all the time, so that what a server that is cut off answers them is seen too.
struct TortureNetwork: Sendable {
  struct Failure: Error, CustomStringConvertible { var description: String }

  /// Processes whose namespaces the servers use, by server; empty: all run on loopback.
  private let holders: [Int: Int32]
  private var prefix: String = ""
  /// Set if the servers can be slowed. Their packets to each other then bypass the bridge.
  private(set) var links: SlowLinks?
  private(set) var disks: SlowDisks?

  /// All on 127.0.0.1, where no packet can be dropped.
  static let loopback = TortureNetwork(holders: [:])

  var dropsPackets: Bool { !holders.isEmpty }

  /// Must be called in network and process namespaces of this process's own, with the loopback
  /// interface up: nothing is undone here, all of it ends with them.
  ///
  /// - Parameter subnet: A number below 256 that no other network of this process has.
  static func namespaces(servers: [Int], subnet: Int = 0, canSlow: Bool = false) throws
    -> TortureNetwork
  {
    let (prefix, bridge) = ("10.77.\(subnet).", "br\(subnet)")
    try run("ip", "link", "add", bridge, "type", "bridge")
    try run("ip", "addr", "add", prefix + "254/24", "dev", bridge)
    try run("ip", "link", "set", bridge, "up")
    var holders: [Int: Int32] = [:]
    for id in servers {
      // It says so once the namespace is there.
      let output = Pipe()
      let holder = try ChildProcess.start(
        ["unshare", "--net", "sh", "-c", "echo; exec sleep 2000000"],
        .init(
          output: .descriptor(output.fileHandleForWriting.fileDescriptor), errors: .inherited))
      try output.fileHandleForWriting.close()
      guard try output.fileHandleForReading.read(upToCount: 1)?.isEmpty == false else {
        throw Failure(description: "cannot create a network namespace")
      }
      let pid = holder.pid
      holders[id] = pid
      let port = "v\(subnet)-\(id)"
      try run("ip", "link", "add", port, "type", "veth", "peer", "name", "eth0", "netns", "\(pid)")
      try run("ip", "link", "set", port, "master", bridge, "up")
      let network = TortureNetwork(holders: holders)
      try network.inside(id, "ip", "addr", "add", "\(prefix)\(id)/24", "dev", "eth0")
      try network.inside(id, "ip", "link", "set", "eth0", "up")
      try network.inside(id, "ip", "link", "set", "lo", "up")
      try network.inside(id, "nft", "add table inet torture")
      try network.inside(
        id, "nft", "add chain inet torture input { type filter hook input priority 0; }")
    }
    var network = TortureNetwork(holders: holders, prefix: prefix)
    if canSlow { try network.addSlowness(device: { "t\(subnet)-\($0)" }) }
    return network
  }

  /// Gives each server a TUN device, and routes its peers' addresses through it.
  private mutating func addSlowness(device: (_ server: Int) -> String) throws {
    let names = Dictionary(uniqueKeysWithValues: holders.keys.map { ($0, device($0)) })
    (links, disks) = (try SlowLinks(deviceNames: names), SlowDisks())
    for (id, pid) in holders {
      try Self.run("ip", "link", "set", device(id), "netns", "\(pid)")
      try inside(id, "ip", "link", "set", device(id), "txqueuelen", "4096", "up")
      for peer in holders.keys where peer != id {
        try inside(id, "ip", "route", "add", host(of: peer), "dev", device(id), "src", host(of: id))
      }
    }
  }

  /// Replaces the previous condition. The network must have been created with `canSlow`.
  func impose(_ condition: SlowCondition) {
    guard let links, let disks else { preconditionFailure("the network cannot be slowed") }
    links.impose(condition)
    disks.impose(condition)
  }

  /// Starts a process in a server's namespace and on its disk.
  func start(_ command: [String], _ options: ChildProcess.Options, on server: Int) throws
    -> ChildProcess
  {
    let command = launcher(of: server) + command
    return try disks?.start(command, options, on: server) ?? ChildProcess.start(command, options)
  }

  func host(of server: Int) -> String { dropsPackets ? "\(prefix)\(server)" : "127.0.0.1" }

  /// What a server's command line begins with.
  func launcher(of server: Int) -> [String] {
    holders[server].map { ["nsenter", "--net=/proc/\($0)/ns/net"] } ?? []
  }

  /// From now on `server` hears nothing of `peers`, or only a part.
  func drop(percent: Int = 100, from peers: [Int], at server: Int) throws {
    for peer in peers {
      let part = percent >= 100 ? "" : " numgen random mod 100 < \(percent)"
      try inside(
        server, "nft", "add rule inet torture input ip saddr \(prefix)\(peer)\(part) drop")
    }
  }

  func heal() throws {
    for server in holders.keys { try inside(server, "nft", "flush chain inet torture input") }
  }

  private func inside(_ server: Int, _ words: String...) throws {
    try Self.run(launcher(of: server) + words)
  }

  private static func run(_ words: String...) throws { try run(words) }

  private static func run(_ words: [String]) throws {
    let result = try ChildProcess.run(words, joinsErrors: true)
    guard result.exit == .exited(0) else {
      throw Failure(description: "\(words.joined(separator: " ")): \(result.outputText)")
    }
  }
}
