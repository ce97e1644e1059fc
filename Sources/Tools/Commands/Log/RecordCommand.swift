import ArgumentParser
import ClusterConfiguration
import ClusterRecorder
import Foundation
import KubernetesClient
import KubernetesCore
import LogTools

/// `taffrail record`.
struct RecordCommand: AsyncParsableCommand {
  static let configuration: CommandConfiguration = CommandConfiguration(
    commandName: "record",
    abstract: "Record the changes of any Kubernetes cluster in an event log.",
    discussion: """
      Follows every resource that you may list and watch, until it is interrupted. It needs no \
      root and never writes to the cluster. Pass the same --data to `log`, `why`, `check`, `ui`, \
      `fork` and `revert`. Authors and causes are inferred; audit events supply the real users.
      """)

  @Option(
    help: ArgumentHelp(
      "Path to a kubeconfig (default: KUBECONFIG, ~/.kube/config, or the pod's account).",
      valueName: "file"))
  var kubeconfig: String?
  @Option(help: ArgumentHelp("Kubeconfig context (default: the current one).", valueName: "name"))
  var context: String?
  @Option(help: ArgumentHelp("The recording to create or continue.", valueName: "directory"))
  var data: String
  @Option(
    name: .shortAndLong,
    help:
      "Record only this namespace. Repeatable. (default: all, or the context's if you may not read all)"
  )
  var namespace: [String] = []
  @Option(
    help: ArgumentHelp(
      "Leave out a resource, such as events or jobs.batch. Repeatable.", valueName: "resource"))
  var exclude: [String] = []
  @Flag(help: "Store Secret values, encrypted with a key in the directory, instead of digests.")
  var secretValues: Bool = false
  @Option(help: ArgumentHelp("Age at which history is compacted.", valueName: "duration"))
  var retention: String = "7d"
  @Option(help: ArgumentHelp("Size at which history is compacted.", valueName: "size"))
  var retentionBytes: String = "4GiB"
  @Option(help: ArgumentHelp("An API server's audit log to follow. Repeatable.", valueName: "file"))
  var auditLog: [String] = []
  @Option(help: ArgumentHelp("Receive an audit webhook at /TOKEN.", valueName: "host:port"))
  var auditListen: String?
  @Option(help: ArgumentHelp("The webhook's TOKEN; created if it is missing.", valueName: "file"))
  var auditTokenFile: String?
  @Option(help: ArgumentHelp("The webhook's certificate, unless on loopback.", valueName: "file"))
  var auditTlsCert: String?
  @Option(help: ArgumentHelp("The key of that certificate.", valueName: "file"))
  var auditTlsKey: String?
  @Option(
    help: ArgumentHelp("Serve /livez, /readyz and /metrics over HTTP.", valueName: "address:port"))
  var metricsListen: String?

  func validate() throws {
    guard !data.isEmpty else { throw ValidationError("--data is empty; name a directory") }
    for name in Self.items(namespace) { try LogCommand.validate(namespace: name) }
    guard !Self.items(exclude).contains("") else {
      throw ValidationError("--exclude has an empty name; name a resource, such as events")
    }
    if let metricsListen, HostPort(metricsListen) == nil {
      throw ValidationError("--metrics-listen needs ADDRESS:PORT, such as 0.0.0.0:9090")
    }
    _ = try (limits(), auditAddress())
  }

  func run() async throws {
    try ReadDenial.check(data: data)
    var options = Recorder.Options(directory: data)
    (options.namespaces, options.exclusions) = (Self.items(namespace), Self.items(exclude))
    options.storesSecretValues = secretValues
    options.monitoring = metricsListen.flatMap { HostPort($0) }.map { ($0.host, $0.port) }
    (options.retentionMilliseconds, options.retentionBytes) = try limits()
    options.auditLogs = auditLog
    if let address = try auditAddress(), let auditTokenFile {
      options.auditWebhook = AuditWebhook.Options(
        host: address.host, port: address.port,
        token: try AccessToken.load(orCreateAt: auditTokenFile))
      if let auditTlsCert, let auditTlsKey {
        options.auditWebhook?.tls = (auditTlsCert, auditTlsKey)
      }
    }
    let recorder = Recorder(options: options) { [kubeconfig, context] in
      try ClusterTarget.load(kubeconfig: kubeconfig, context: context)
    } report: {
      LogOutput.note("\(Timestamp.now.rfc3339()) \($0)")
    }
    try await Signals.untilStopped(withinMilliseconds: 10_000) { try await recorder.run() }
  }

  private static func items(_ values: [String]) -> [String] {
    values.flatMap { $0.components(separatedBy: ",") }
  }

  private func limits() throws -> (milliseconds: UInt64, bytes: UInt64) {
    guard let time = TimeExpression.durationMilliseconds(retention), time >= 60_000 else {
      throw ValidationError("--retention needs a duration of at least a minute, such as 12h or 7d")
    }
    let size = retentionBytes.hasSuffix("B") ? String(retentionBytes.dropLast()) : retentionBytes
    guard let bytes = Quantity(parsing: size)?.value, bytes >= 16 << 20 else {
      throw ValidationError("--retention-bytes needs a size of at least 16MiB, such as 4GiB")
    }
    return (UInt64(time), UInt64(bytes))
  }

  private func auditAddress() throws -> HostPort? {
    guard let auditListen else {
      guard (auditTokenFile ?? auditTlsCert ?? auditTlsKey) != nil else { return nil }
      throw ValidationError("--audit-token-file and the --audit-tls flags need --audit-listen")
    }
    guard let address = HostPort(auditListen), auditTokenFile != nil else {
      throw ValidationError("--audit-listen needs HOST:PORT, and --audit-token-file")
    }
    let isLoopback = ["127.0.0.1", "::1", "localhost"].contains(address.host)
    guard (auditTlsCert == nil) == (auditTlsKey == nil), isLoopback || auditTlsCert != nil else {
      throw ValidationError(
        "pass both --audit-tls-cert and --audit-tls-key, or neither and listen on 127.0.0.1")
    }
    return address
  }
}
