import ArgumentParser
import ClusterBackups
import ClusterConfiguration
import ClusterTools
import ControlPlane
import HostAgent

struct InitCommand: AsyncParsableCommand {
  static let configuration: CommandConfiguration = CommandConfiguration(
    commandName: "init",
    abstract: "Make this host the first server of a new cluster, or restore a backup.",
    discussion: """
      Writes keys and configuration to TAFFRAIL_HOME (default: /var/lib/taffrail), starts \
      taffrail.service and waits until the node is Ready. Add hosts with `taffrail token create` \
      and `taffrail join`.

      Safe to repeat: on a configured server it keeps all data and repairs lost files. On the only \
      server it also applies a new --address, --node-external-ip, --san or port.
      """)

  struct Source: ParsableArguments {
    @Option(
      help: ArgumentHelp(
        """
        Start from a backup, s3://BUCKET/PREFIX or a server's data directory, with its objects, \
        CAs and settings. Changes nothing while the backup's cluster is known to run.
        """, valueName: "source"))
    var restore: String?
  }

  struct TokenLifetime: ParsableArguments {
    @Option(
      help: ArgumentHelp(
        "Lifetime of the pre-shared tokens, such as 1h; 0 never expires.", valueName: "duration"))
    var tokenTtl: String = "0"
  }

  // The help shows the titled groups in this order, and options without a title after them.
  @OptionGroup(title: "Common options") var host: HostArguments
  @OptionGroup(title: "Common options") var source: Source
  @OptionGroup(title: "Cluster settings") var cluster: NewClusterOptions
  @OptionGroup(title: "Tokens") var tokens: TokenOptions
  @OptionGroup(title: "Tokens") var lifetime: TokenLifetime
  @OptionGroup(title: "Node and ports") var node: NodeArguments
  @OptionGroup(title: "With --restore") var restoring: RestoreOptions
  @OptionGroup(title: "With --restore") var mode: RestoreMode

  func validate() throws {
    guard source.restore != nil || restoring.isEmpty && !mode.trial && !mode.yes else {
      throw ValidationError(
        "--trial, --yes, --at, --passphrase-file, --keys, --revision-margin and --s3 flags require "
          + "--restore")
    }
  }

  func run() async throws {
    let preshared = try tokens.records(
      lifetimeSeconds: TokenOptions.seconds(lifetime.tokenTtl, flag: "--token-ttl"))
    let isNew = (try? HostConfiguration.load(home: .host())) == nil
    var backup: HostRestore?
    if let path = source.restore { backup = try await read(path, mode: mode, checksRivals: isNew) }
    var options = HostOptions(host, node)
    if backup?.isTrial == true { options.common.noNode = true }
    let requested: ClusterSettings
    if backup == nil, let stored = try? ClusterView.load(home: .host()).settings,
      let current = try? ClusterSettings.parse(settings: stored, path: "")
    {
      requested = try cluster.applied(to: current)
    } else {
      requested = try cluster.settings(restoring: backup)
    }
    for error in requested.settings.accessFileErrors(in: .host()) {
      // A restore or a repair must not fail for want of these files.
      guard backup != nil || !isNew else { throw ValidationError(error) }
      print("warning: \(error)")
    }
    for warning in requested.settings.warnings { print("warning: \(warning)") }
    var install: HostInit.Restore?
    let etcd = requested.settings.etcd
    if let backup { install = { try await backup.install(in: $0, serverID: $1, etcd: etcd) } }
    if isNew { try await etcd.requireUnused() }
    var setup = HostInit(
      home: .host(), options: options, settings: try requested.settingsText(), restore: install)
    setup.tokens = preshared
    try await backup == nil ? setup.run() : runInterruptibly(setup)
    for line in try backup?.summary() ?? [] { print(line) }
    await warnIfUnusable(requested.settings.backups)
  }

  /// Reads and checks `source`. Throws while its cluster is alive, and asks if newer writes are known.
  private func read(_ source: String, mode: RestoreMode, checksRivals: Bool) async throws
    -> HostRestore
  {
    let kept = LocalReplica.kept(in: .host())
    let known = kept.map(\.knowledge.revision).max() ?? 0
    let backup = try await restoring.withSource(source, defaults: cluster.bucket(), mode: mode) {
      try HostRestore(from: $0, at: $1, keys: $2, margin: restoring.revisionMargin, beyond: known)
    }
    let requested = try cluster.settings(restoring: backup)
    try backup.checkRanges(of: requested)
    guard checksRivals, !mode.trial else { return backup }
    let original = (try? backup.configuration())?.settings
    let usesEtcd = original?.etcd.isEnabled == true
    var census: ServerCensus?
    if let (servers, authority) = backup.servers {
      census = await ServerCensus(of: servers, authority: authority)
    } else if backup.isImport {
      print("note: stop the imported cluster if it still runs, or both will run its workloads")
    } else {
      print("warning: the source has no CA, so its servers cannot be asked whether they still run")
    }
    let own = requested.settings.backups.s3
    let given = try restoring.bucket.settings(for: source, defaults: cluster.bucket())
    let s3 =
      given ?? (own.location == nil ? original?.backups.s3 ?? own : own).resolved(in: .host())
    var newer = try backup.newerWrites()
    // The source does not list servers that joined later, but their uploads show them.
    var isAlive = census?.isAlive(usesEtcd: usesEtcd) == true
    if !isAlive { isAlive = await newer.isShipping(to: s3) }
    // Before --trial existed, the manual gave this setting for a rehearsal.
    if isAlive, cluster.disablesShipping {
      print("The backup's cluster is running, so this copy without shipping becomes a --trial.")
      var trial = mode
      trial.trial = true
      return try await read(source, mode: trial, checksRivals: false)
    }
    let responding = try census?.requireLostCluster(backup.sourceClusterID, usesEtcd: usesEtcd)
    if isAlive { throw NewerWrites.liveCluster }
    // With --at, the user has chosen an older state.
    if restoring.at == nil {
      if given == nil { await newer.addBucket(s3) }
      newer.add(kept)
    }
    for line in (responding?.rivals ?? []) + newer.unchecked { print("warning: \(line)") }
    if backup.isImport {
      let options = HostOptions(host, node)
      if host.optionsFile == nil, !host.noNode {
        print(
          "note: without --options-file, this host does not get the address, certificate names, pod "
            + "limit and reservations that the import has written for it")
      }
      try mode.acceptImport(
        as: host.noNode ? nil : options.chosenName, among: backup.nodeNames(),
        leaving: newer.sources)
    } else {
      try mode.accept((responding?.survivors ?? []) + newer.sources)
    }
    return backup
  }

  /// Turns a signal into a cancellation, so that the setup removes the keys that it has written.
  private func runInterruptibly(_ setup: HostInit) async throws {
    let task = await Signals.interruptibleTask { try await setup.run() }
    do { try await task.value } catch  where task.isCancelled {
      let isDone = (try? HostConfiguration.load(home: .host())) != nil
      throw ClusterAccessError(
        isDone
          ? "interrupted after the restore; run `taffrail init` to start the host"
          : "interrupted; nothing was restored")
    }
  }

  /// Only warns: the files may follow later, and a restore must not fail for want of them.
  private func warnIfUnusable(_ backups: ServerSettings.Backups) async {
    guard backups.s3.location != nil else { return }
    do { try await BackupShipper.Configuration(backups, home: .host()).checkFiles() } catch {
      print("warning: continuous backup cannot start until this is corrected: \(error)")
    }
  }
}
