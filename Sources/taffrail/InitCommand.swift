import ArgumentParser
import ClusterBackups
import ClusterConfiguration
import ClusterTools
import ControlPlane
import EtcdStore
import HostAgent

struct InitCommand: AsyncParsableCommand {
  static let configuration: CommandConfiguration = CommandConfiguration(
    commandName: "init",
    abstract: "Make this host the first server of a new cluster.",
    discussion: """
      Writes keys and configuration to TAFFRAIL_HOME (default: /var/lib/taffrail), starts \
      taffrail.service and waits until the node is Ready. Add hosts with `taffrail token create` \
      and `taffrail join`.

      Safe to repeat: on a configured server it keeps all data and repairs lost files. On the only \
      server it also applies a new --address, --san or port.
      """)

  @OptionGroup var host: HostArguments
  @Option(
    help: ArgumentHelp(
      """
      Range of pod IPs: IPv4, IPv6 such as fd00:10:244::/56, or both; the first is of the primary \
      family (default: 10.244.0.0/16).
      """, valueName: "cidr[,cidr]"))
  var podRange: String?
  @Option(
    help: ArgumentHelp(
      """
      Range of cluster IPs, such as fd00:10:96::/112, with the families of --pod-range in the same \
      order (default: 10.96.0.0/16).
      """, valueName: "cidr[,cidr]"))
  var serviceRange: String?
  @Option(
    help: ArgumentHelp("YAML file with cluster-wide keys of cluster.conf.", valueName: "file"))
  var config: String?
  @OptionGroup(title: "Cluster settings") var network: ClusterNetworkOptions
  @OptionGroup(title: "Cluster settings") var overrides: SettingsOptions
  @Option(
    help: ArgumentHelp(
      """
      Start from a backup, s3://BUCKET/PREFIX or a server's data directory, with its objects, CAs \
      and settings. Changes nothing while a quorum of the backup's servers responds.
      """, valueName: "source"))
  var restore: String?
  @OptionGroup(title: "With --restore") var restoring: RestoreOptions
  @OptionGroup(title: "With --restore") var mode: RestoreMode

  func validate() throws {
    guard restore != nil || restoring.isEmpty && !mode.trial && !mode.yes else {
      throw ValidationError(
        "--trial, --yes, --at, --passphrase-file, --keys, --revision-margin and --s3 flags require "
          + "--restore")
    }
  }

  func run() async throws {
    let configured = try config.map(ClusterConfiguration.load(settingsFile:))
    var backup: HostRestore?
    if let restore {
      let s3 = try overrides.applied(to: configured?.settings ?? ServerSettings()).backups.s3
      backup = try await restoring.withSource(
        restore, defaults: s3.resolved(in: .host()), mode: mode
      ) { try HostRestore(from: $0, at: $1, keys: $2, margin: restoring.revisionMargin) }
    }
    let defaults = try ClusterConfiguration.parse(settings: "", path: "")
    var requested = try configured ?? backup?.configuration() ?? defaults
    var options = host.options
    if mode.trial {
      requested.settings.controllers = ["none"]
      requested.settings.backups.s3.location = nil
      requested.settings.audit.webhookConfigFile = ""
      options.runsNode = false
    }
    // The store is always chosen explicitly: the backup's etcd may still serve the old cluster.
    if config == nil { requested.settings.etcd = ServerSettings.Etcd() }
    requested.settings = try overrides.applied(to: network.applied(to: requested.settings))
    if mode.trial, requested.settings.backups.s3.location != nil {
      throw ValidationError("a trial ships no backups; omit --set backups.s3.url")
    }
    if let error = requested.settings.controllerError { throw ValidationError(error) }
    if let error = requested.settings.backups.s3Error { throw ValidationError(error) }
    for error in requested.settings.accessFileErrors(in: .host()) {
      // A restore must not fail for want of these files.
      guard restore != nil else { throw ValidationError(error) }
      print("warning: \(error)")
    }
    for warning in requested.settings.warnings { print("warning: \(warning)") }
    let settings = try requested.settingsText(podRange: podRange, serviceRange: serviceRange)
    try backup?.checkRanges(of: try ClusterConfiguration.parse(settings: settings, path: ""))
    if let backup, !mode.trial, try HostConfiguration.load(home: .host()) == nil {
      try await checkRivals(of: backup, s3: requested.settings.backups.s3)
    }
    var install: HostInit.Restore?
    let etcd = requested.settings.etcd
    if let backup { install = { try await backup.install(in: $0, serverID: $1, etcd: etcd) } }
    if etcd.isEnabled, try HostConfiguration.load(home: .host()) == nil {
      let cluster = StoredCluster(try EtcdConfiguration(etcd.resolved(in: .host())))
      guard try await cluster.clusterID() == nil else {
        throw ClusterAccessError(
          "\(cluster.name) already holds a cluster; add this host to it with `taffrail join "
            + "--server`, choose another --etcd-prefix, or delete it with `etcdctl del --prefix`")
      }
    }
    try await HostInit(
      home: .host(), options: options, settings: settings,
      hasCustomSettings: settings != defaults.settingsText(), restore: install
    ).run()
    for line in try backup?.summary() ?? [] { print(line) }
    await warnIfUnusable(requested.settings.backups)
  }

  /// Throws while the backup's cluster is alive, and asks if newer writes are known.
  private func checkRivals(of backup: HostRestore, s3: S3Settings) async throws {
    if let (servers, authority) = backup.servers {
      for line in try await ServerCensus(of: servers, authority: authority).requireLostCluster() {
        print("warning: \(line)")
      }
    }
    // With --at, the user has chosen an older state.
    guard restoring.at == nil else { return }
    var newer = try backup.newerWrites()
    if restore?.hasPrefix(S3Settings.Location.scheme) != true {
      let original = (try? backup.configuration())?.settings.backups.s3
      await newer.addBucket((s3.location == nil ? original ?? s3 : s3).resolved(in: .host()))
    }
    newer.addKeptReplicas(in: .host())
    try mode.accept(newer)
  }

  /// Only warns: the files may follow later, and a restore must not fail for want of them.
  private func warnIfUnusable(_ backups: ServerSettings.Backups) async {
    guard backups.s3.location != nil else { return }
    do { try await BackupShipper.Configuration(backups, home: .host()).checkFiles() } catch {
      print("warning: continuous backup cannot start until this is corrected: \(error)")
    }
  }
}
