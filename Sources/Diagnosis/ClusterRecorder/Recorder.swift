import EventStore
import Keyspace
import KubernetesClient
import KubernetesCore
import LogTools
import RecordedLog
import Synchronization

/// A failure after which the recorder cannot continue.
public struct RecorderError: Error, Sendable, CustomStringConvertible {
  public let description: String

  init(_ description: String) { self.description = TerminalText.escaped(description) }
}

/// Writes the changes of any Kubernetes cluster to an event log. It sends only GET requests.
public struct Recorder: Sendable {
  public struct Options: Sendable {
    public var directory: String
    /// By default all, or the context's if the user may not list pods in all.
    public var namespaces: [String] = []
    /// Plurals or kinds, each with an optional `.GROUP`.
    public var exclusions: [String] = []
    /// The listener for probes and metrics.
    public var monitoring: (host: String, port: Int)?
    public var storesSecretValues: Bool = false
    public var retentionMilliseconds: UInt64 = 0
    public var retentionBytes: UInt64 = 0
    public var auditLogs: [String] = []
    public var auditWebhook: AuditWebhook.Options?

    public init(directory: String) { self.directory = directory }
  }

  static let userAgent: String = "taffrail-record"

  private let options: Options
  private let connect: @Sendable () throws -> KubeConfiguration
  private let report: @Sendable (String) -> Void

  /// - Parameters:
  ///   - connect: Called for each connection, so that renewed credentials take effect.
  ///   - report: Receives lines for the operator, with control characters escaped.
  public init(
    options: Options, connect: @escaping @Sendable () throws -> KubeConfiguration,
    report: @escaping @Sendable (String) -> Void
  ) {
    self.options = options
    self.connect = connect
    self.report = { report(TerminalText.escaped($0)) }
  }

  /// Records until the task is cancelled.
  ///
  /// - Throws: If the directory cannot be used, or the source of a new recording cannot be read.
  public func run() async throws {
    guard let (host, port) = options.monitoring else { return try await run { _, _ in } }
    // Liveness probes must succeed while a large directory opens.
    let opened = Mutex<(RecordingWriter, AuditInbox)?>(nil)
    let status: @Sendable () async -> RecorderStatus = {
      guard let (writer, inbox) = opened.withLock({ $0 }) else {
        return RecorderStatus(now: unixTime())
      }
      return await RecorderStatus(
        progress: writer.progress, counters: writer.counters,
        errors: writer.cluster?.withheld.map(\.value) ?? [], auditRejections: inbox.rejections,
        now: unixTime())
    }
    let server = MonitoringServer(host: host, port: port) {
      await status().isConnected ? nil : "not following the cluster; see the recorder's output"
    } metrics: {
      await status().families
    }
    try await server.serve {
      try await run { writer, inbox in opened.withLock { $0 = (writer, inbox) } }
    }
  }

  private func run(opened: (RecordingWriter, AuditInbox) -> Void) async throws {
    let configuration = try connect()
    let logs = try options.auditLogs.map { try AuditLogReader(path: $0, report: report) }
    let directory = try await RecordingDirectory(options)
    do {
      let writer = try await RecordingWriter(
        directory, isAudited: !logs.isEmpty || options.auditWebhook != nil, report: report)
      let seen = await writer.cluster == nil ? unixTime() : writer.progress.seenThrough
      let inbox = AuditInbox(oldest: seen - min(seen, AuditMatcher.lifetimeMilliseconds))
      try await writer.saveProgress(interruption: "the recorder is starting")
      opened(writer, inbox)
      try await withThrowingTaskGroup(of: Void.self) { group in
        for log in logs { group.addTask { try await log.follow(into: inbox) } }
        if let webhook = options.auditWebhook {
          group.addTask { try await AuditWebhook(webhook, inbox: inbox, report: report).serve() }
        }
        group.addTask { try await record(configuration, writer, inbox) }
        defer { group.cancelAll() }
        try await group.next()
      }
    } catch {
      await directory.replica.shutdown()
      throw error
    }
  }

  private func record(_ first: KubeConfiguration, _ writer: RecordingWriter, _ inbox: AuditInbox)
    async throws
  {
    var (configuration, recovery) = (first, SessionRecovery())
    var scope = RecordingScope(
      namespaces: Set(options.namespaces).sorted(), exclusions: options.exclusions)
    while true {
      if scope.namespaces.isEmpty { scope.namespaces = await writer.cluster?.namespaces ?? [] }
      do {
        try await SourceSession(configuration, writer: writer, scope: scope, report: report)
          .run(gapCause: recovery.gapCause, audit: inbox) {
            recovery.synchronized()
            announce(writer.state)
          }
      } catch let error as RecorderError {
        throw error
      } catch {
        guard !Task.isCancelled else {
          try await writer.saveProgress(interruption: "the recorder is not running")
          throw CancellationError()
        }
        let cause = Self.describe(error)
        let hasHistory = await writer.cluster != nil
        switch recovery.failed(cause, hasHistory: hasHistory, jitter: .random(in: 0..<1)) {
        case .exit: throw RecorderError("cannot record \(configuration.server): \(cause)")
        case .retry(let milliseconds, let reports):
          if reports { report("Interrupted: \(cause). Retrying.") }
          try await writer.saveProgress(interruption: cause)
          try await Task.sleep(for: .milliseconds(milliseconds))
        }
      }
      // The user may have switched the current context to another cluster.
      if let renewed = try? connect(), renewed.server == first.server { configuration = renewed }
    }
  }

  private func announce(_ state: any KeyspaceReader) {
    guard
      let cluster = try? state.get(RecordedCluster.key).map({
        try RecordedCluster(stored: $0.value)
      })
    else { return }
    let forbidden = cluster.withheld.filter(\.value.isEmpty).keys.sorted()
    if !forbidden.isEmpty {
      report("Not recording what this user may not list: \(forbidden.joined(separator: ", ")).")
    }
    for (resource, error) in cluster.withheld.sorted(by: <) where !error.isEmpty {
      report("Not recording \(resource): \(error).")
    }
    let scope = cluster.scope.map { "\($0) of " } ?? ""
    report(
      "Recording \(scope)Kubernetes \(cluster.gitVersion) at \(cluster.server) in "
        + "\(options.directory), from revision \(state.revision).")
  }

  private static func describe(_ error: any Error) -> String {
    guard let status = error as? APIStatus else { return String("\(error)".prefix(400)) }
    let message = status.message.prefix(300)
    return status.code == 401
      ? "the credentials are not accepted (\(message)); renew those of the kubeconfig"
      : String(message)
  }
}

/// Returns the wall clock in Unix milliseconds.
func unixTime() -> UInt64 { UInt64(clamping: Timestamp.now.milliseconds) }
