import ArgumentParser
import ClusterConfiguration
import ClusterTools
import DevelopmentTools
import Foundation
import LogTools

/// `taffrail torture`: linearizability and watches of real servers under faults.
struct TortureCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "torture",
    abstract: "Check linearizability of three servers under crashes and partitions.",
    discussion: """
      Starts three temporary servers. Clients create, update, read, delete and watch a few keys \
      through all of them, while servers are killed (SIGKILL), paused (SIGSTOP) and, when run as \
      root, partitioned or subjected to packet loss (network namespaces, nftables). Responses must \
      be linearizable. Watches must be ordered, free of duplicates, complete and resumable, with \
      correct bookmarks and previous values. On a violation, prints it, writes the history to a \
      file and exits with status 1. The seed determines the faults and operations, but not their \
      interleaving.
      """,
    shouldDisplay: false)

  @Option(help: "Duration of fault injection, in seconds.")
  var seconds = 60

  @Option(help: "Random seed for faults and operations.")
  var seed: UInt64 = 1

  @Option(help: "Write the history to this file as JSON Lines, even if all checks pass.")
  var history: String?

  @Flag(help: "Skip network faults, which require root.")
  var loopback = false

  @Flag(help: "Use lease-based reads on the leader, like leaseReads in cluster.conf.")
  var leaseReads = false

  @Flag(
    help: """
      Run two servers on a three-member etcd (Debian: etcd-server), and kill and pause its members \
      too. Implies --loopback.
      """)
  var etcd = false

  @Flag(
    help: """
      Cause each fault while syncs take up to 2 s, round trips take up to 1 s, or links carry \
      5 Mbit/s. Needs root.
      """)
  var slow: Bool = false

  @Option(help: "Event loops of each API server (default: one per available core).")
  var apiThreads: Int?

  /// Set for the process that has namespaces of its own.
  @Flag(help: .hidden)
  var isolated = false

  func validate() throws {
    if !(1...86_400).contains(seconds) { throw ValidationError("--seconds must be 1 to 86400") }
    if slow, loopback || etcd {
      throw ValidationError("--slow needs network namespaces; remove --loopback and --etcd")
    }
    var settings = ServerSettings()
    try settings.override([("--api-threads", "apiThreads", apiThreads.map { String($0) })])
  }

  func run() async throws { try await Signals.unlessStopped { try await torture() } }

  private func torture() async throws {
    if !isolated, !loopback, !etcd {
      if let reason = PrivateNamespaces.obstacle {
        if slow { throw ValidationError("--slow is unavailable: \(reason)") }
        print("network faults are disabled: \(reason)")
      } else {
        throw ExitCode(try await PrivateNamespaces.rerun())
      }
    }
    let folder = try PrivateNamespaces.makeDirectory()
    defer { try? FileManager.default.removeItem(atPath: folder) }
    var run = TortureRun(
      binary: BenchCommand.Run.binary, folder: folder, seconds: seconds, seed: seed,
      isolated: isolated, leaseReads: leaseReads)
    run.usesEtcd = etcd
    run.isSlow = slow
    run.apiThreads = apiThreads
    let outcome = try await run.run { FileHandle.standardError.write(Data("  \($0)\n".utf8)) }
    try Task.checkCancellation()
    report(outcome)
    let failed = !outcome.violations.isEmpty || outcome.undecided > 0
    if let file = history ?? (failed ? "torture-\(seed).jsonl" : nil) {
      try outcome.history.write(toFile: file, atomically: true, encoding: .utf8)
      print("history written to \(file)")
    }
    if failed { throw ExitCode(1) }
  }

  private func report(_ outcome: TortureRun.Outcome) {
    print(
      """
      seed \(seed): \(outcome.faults) faults in \(seconds) \
      s\(outcome.dropsPackets ? "" : ", no network faults")
      operations: \(outcome.operations), of which \(outcome.unknown) with unknown outcome
      watched events: \(outcome.events), watches resumed \(outcome.resumptions) times
      """)
    if slow { print("delayed: \(outcome.delayedSyncs) syncs, \(outcome.delayedPackets) packets") }
    for (fault, times) in outcome.failoverMilliseconds.sorted(by: { $0.key < $1.key }) {
      print(
        "\(fault): writes resumed on another server after \(figure(LatencySummary.median(times))) ms "
          + "(median of \(times.count)), maximum \(figure(times.max() ?? 0)) ms")
    }
    if outcome.undecided > 0 {
      print("UNDECIDED: \(outcome.undecided) keys exceeded the linearizability search limit")
    }
    for violation in outcome.violations { print("WRONG: \(violation)") }
    if outcome.violations.isEmpty, outcome.undecided == 0 {
      print("all responses are linearizable and all watch checks passed")
    }
  }
}
