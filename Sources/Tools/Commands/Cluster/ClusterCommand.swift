import ArgumentParser
import ClusterConfiguration
import ClusterMessages
import ClusterTools
import ControlPlane
import Foundation
import HostAgent
import JSONDocument
import LogTools

struct ClusterCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "cluster",
    abstract: "Inspect the store's replicas, change membership and test failover.",
    discussion: ClusterTarget.discussion,
    subcommands: [
      Status.self, Watch.self, Add.self, Promote.self, Remove.self, Replace.self, Transfer.self,
      Compact.self, KillLeader.self, Recover.self, Restore.self,
    ])

  struct Status: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Show the servers' roles, lag and latency, certificate expiry, backups and failures.")

    @OptionGroup var target: ClusterTarget
    @Option(name: .shortAndLong, help: "Output format: table or json.")
    var output: OutputFormat = .table

    enum OutputFormat: String, ExpressibleByArgument { case table, json }

    func run() async throws {
      // First, because a worker or a disowned host has no cluster to show.
      let isLocal = !target.namesKubeconfig && target.options.config == nil
      let host = isLocal ? HostNotes(home: .host()) : nil
      for note in host?.messages ?? [] {
        LogOutput.note(TerminalText.escaped("this host: \(note)"))
      }
      let hasKubeconfig = ClusterTarget.listedKubeconfigs.contains {
        $0 != TaffrailHome.host().kubeconfig
      }
      if let host, let worker = host.worker, !hasKubeconfig, output == .table {
        let state = host.messages.isEmpty ? ", and its service reports no failure" : ""
        print("This is the worker \(worker)\(state). For the cluster, run this on a server.")
        guard host.messages.isEmpty else { throw ExitCode(1) }
        return
      }
      if let host, !hasKubeconfig, host.isHeld || host.worker != nil && !host.messages.isEmpty {
        if output == .json { print(host.adding(to: [:]).text) }
        throw ExitCode(1)
      }
      let clients = try await target.connect()
      let status = await clients.status()
      clients.shutDown()
      switch output {
      case .json: print((host?.adding(to: status.json) ?? status.json).text)
      case .table:
        print(
          ColumnText.render(header: ClusterStatus.header, rows: status.rows), terminator: "")
        if let summary = status.etcdSummary { print(summary) }
        if let summary = status.certificateSummary { print(summary) }
        if let summary = status.backupSummary { print(summary) }
        for note in status.notes { print(TerminalText.escaped(note)) }
      }
      if status.leader == nil || status.stallNote != nil || host?.addressCommand != nil {
        throw ExitCode(1)
      }
    }
  }

  struct KillLeader: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "kill-leader",
      abstract: "Kill or pause the leader and verify that no write is lost and reconciling resumes.",
      discussion: """
        Moves the controller manager's and the scheduler's Leases to the Raft leader, then kills it \
        (SIGKILL) while writers create objects, a watcher follows them and a Deployment grows from \
        4 to 12 pods. With --silent, pauses it (SIGSTOP) until reconciling has resumed without it. \
        Prints a timeline, then checks that every acknowledged write exists, that the watcher saw \
        every event once and in order, and that no pod was created or bound twice. Exits with \
        status 1 if a check fails. The pods start no containers, and the drill deletes its \
        namespace, also when interrupted.

        With a cluster.conf, a leader on this machine gets the signal directly. Any other leader is \
        asked through the API, which requires `drills: true` in its configuration; a pause then \
        lasts three seconds, or up to 30 on slow servers.
        """)

    @OptionGroup var target: ClusterTarget
    @Option(
      name: [.customLong("times"), .customLong("repeat")],
      help: "Number of rounds. With more than one, prints the median failover time.")
    var times = 1
    @Flag(help: "Pause the leader instead of killing it, so its connections stay open.")
    var silent = false
    @Option(name: .long, help: "Number of concurrent writers.")
    var writers = 4

    func validate() throws {
      guard (1...1000).contains(times) else {
        throw ValidationError("--times must be 1 to 1000, not \(times)")
      }
      guard (1...64).contains(writers) else {
        throw ValidationError("--writers must be 1 to 64, not \(writers)")
      }
    }

    func run() async throws {
      try await target.requireBuiltInStore(or: MemberRequest.etcdLeaderMessage)
      let clients = try await target.connect(userAgent: "taffrail-drill")
      defer { clients.shutDown() }
      let (times, writers, silent) = (times, writers, silent)
      // An interrupted drill still resumes a paused leader and deletes its namespace.
      let drills = await Signals.interruptibleTask {
        try await Self.run(clients, times: times, writers: writers, silent: silent)
      }
      do {
        try await drills.value
      } catch _ where drills.isCancelled {
        throw ExitCode(130)
      }
    }

    private static func run(_ clients: ClusterClients, times: Int, writers: Int, silent: Bool)
      async throws
    {
      var failovers: [Double] = []
      var failed = false
      for round in 1...times {
        if times > 1 { print("round \(round) of \(times)") }
        let report = try await FailoverDrill(
          clients: clients, writers: writers, fault: silent ? .silence : .kill
        ).run {
          print($0)
          fflush(nil)
        }
        for (label, milliseconds) in report.timeline {
          let time = figure(milliseconds)
          print(String(repeating: " ", count: max(0, 10 - time.count)) + "\(time) ms  \(label)")
        }
        failovers.append(report.failoverMilliseconds)
        if report.violations.isEmpty {
          print(
            "no acknowledged write was lost (\(report.acknowledgedWrites)); the watcher saw"
              + " every event once and in order (\(report.watchedEvents))")
          if let pods = report.pods {
            print("no pod was created or bound twice (\(pods.created) created, \(pods.bound) bound)")
          }
        } else {
          failed = true
          for violation in report.violations { print("BROKEN: \(violation)") }
        }
      }
      if times > 1 {
        print(
          "failover after \(silent ? "SIGSTOP" : "SIGKILL"), median of \(times): "
            + "\(figure(LatencySummary.median(failovers))) ms, maximum "
            + "\(figure(failovers.max() ?? 0)) ms")
      }
      if failed { throw ExitCode(1) }
    }
  }
}
