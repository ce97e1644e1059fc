import ArgumentParser
import ClusterConfiguration
import ClusterTools
import Foundation
import Keyspace
import LogTools

struct LogCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "log",
    abstract: "Read the event log: changes, their authors and causes, and past states.",
    discussion: """
      Reads a data directory on this machine, whether or not its server is running: the most \
      up-to-date one in cluster.conf, this server host's own, or the one named by --data. Secret \
      values are redacted unless --show-secrets is given.
      """,
    subcommands: [List.self, Show.self, Why.self, At.self, Verify.self, Stats.self])
}

/// Whether a log command prints Secret values.
struct RedactionOptions: ParsableArguments {
  @Flag(help: "Print Secret values instead of redacting them.")
  var showSecrets = false
}

/// Which replica's log to read.
struct LogOptions: ParsableArguments {
  @OptionGroup var options: ConfigurationOptions
  @Option(name: .long, help: "A server's data directory. The server need not be running.")
  var data: String?

  /// The folders to choose from.
  func folders() throws -> [String] {
    if let data { return [data] }
    let (configuration, home) = try options.loadLocal()
    return Self.localServers(configuration, home).map(home.serverFolder)
  }

  private static func localServers(_ configuration: ClusterConfiguration, _ home: TaffrailHome)
    -> [Int]
  {
    (configuration.host?.serverID.map { [$0] } ?? configuration.servers.map(\.id)).filter {
      FileManager.default.fileExists(atPath: home.serverFolder($0))
    }
  }

  /// Opens the log for a command that prints objects.
  func open(_ redaction: RedactionOptions) async throws -> FolderLogSource {
    let source = try await open()
    source.showsSecrets = redaction.showSecrets
    return source
  }

  /// Opens the log. Of a running cluster it waits until all that was written before is in it.
  func open() async throws -> FolderLogSource {
    if let data { return try FolderLogSource(folder: data) }
    let (configuration, home) = try options.loadLocal()
    return try await Self.open(configuration, home)
  }

  /// Opens the most advanced replica on this machine.
  static func open(_ configuration: ClusterConfiguration, _ home: TaffrailHome) async throws
    -> FolderLogSource
  {
    let local = localServers(configuration, home)
    let folders = local.map(home.serverFolder)
    guard !folders.isEmpty else {
      throw LogToolError(
        "no server data directory in \(home.path); start the cluster with `taffrail up`, or"
          + " name a directory with --data")
    }
    let clients = try? ClusterClients(
      configuration: configuration, home: home, userAgent: "taffrail-log")
    let status = await clients?.status()
    clients?.shutDown()
    let running = (status?.replicas ?? []).compactMap { replica in
      replica.number("revision").map { (revision: UInt64(clamping: $0), id: replica.id) }
    }
    let furthest = running.filter { local.contains($0.id) }.max { $0.revision < $1.revision }
    guard let furthest, furthest.revision > 0 else {
      return try FolderLogSource.furthest(of: folders)
    }
    return try await FolderLogSource.live(
      folder: home.serverFolder(furthest.id), revision: running.map(\.revision).max() ?? 0,
      timeoutMilliseconds: 3_000)
  }
}

extension SnapshotView.Format: ExpressibleByArgument {}

enum EventFormat: String, ExpressibleByArgument, CaseIterable { case text, wide, json }

/// A revision, or a moment of which it was the last.
enum Position {
  /// Refuses what is neither a revision nor a time.
  static func validate(_ text: String) throws {
    guard Revision(text) == nil, TimeExpression.parse(text, nowMilliseconds: 0) == nil else {
      return
    }
    throw ValidationError(
      "\"\(text)\" is neither a revision nor a time; write e.g. 214, 10m, 18:04 or"
        + " 2026-01-31T18:04:05Z")
  }

  static func revision(_ text: String, in source: FolderLogSource) throws -> Revision {
    try validate(text)
    let range = source.revisions
    if let revision = Revision(text) {
      guard range.contains(revision) else {
        throw LogToolError(
          "revision \(revision) is not in this log, which covers \(range.lowerBound) to"
            + " \(range.upperBound)")
      }
      return revision
    }
    guard
      let time = TimeExpression.parse(
        text, nowMilliseconds: Int64(Date().timeIntervalSince1970 * 1000))
    else {
      throw LogToolError("\"\(text)\" is not a time")
    }
    guard let revision = try source.revision(atMilliseconds: UInt64(max(0, time))),
      range.contains(revision)
    else {
      throw LogToolError(
        "this log has no events as old as \(text); it starts at revision \(range.lowerBound)")
    }
    return revision
  }

  static func time(_ text: String, option: String) throws -> UInt64 {
    guard
      let time = TimeExpression.parse(
        text, nowMilliseconds: Int64(Date().timeIntervalSince1970 * 1000))
    else {
      throw ValidationError(
        "\(option) \"\(text)\" is not a time; write e.g. 10m, 18:04 or 2026-01-31T18:04:05Z")
    }
    return UInt64(max(0, time))
  }
}

extension LogCommand {
  struct List: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "List events: revision, time, user, verb, object, change and cause.",
      discussion: """
        Lists events of API objects. --internal and -o wide add the servers' internal keys: \
        allocations/… (Service IPs and ports), apiservers/… (server leases) and cluster/… \
        (feature reports and encryption key IDs). Times are UTC; -o wide and -o json print them \
        in RFC 3339 with milliseconds.
        """)

    @OptionGroup var log: LogOptions
    @OptionGroup var redaction: RedactionOptions
    @Option(help: "Start time: a duration (10m), a time of day (18:04) or RFC 3339.")
    var since: String?
    @Option(help: "End time, in the same formats as --since.")
    var until: String?
    @Option(
      help:
        "Filter by object (deployments/default/web), namespace (pods/default) or resource (pods).")
    var object: String?
    @Option(help: "Filter by a substring of the user name.")
    var user: String?
    @Option(help: "Filter by kind; a comma-separated list.")
    var kind: String?
    @Option(help: "Filter by verb: create, update, patch or delete.")
    var verb: String?
    @Option(help: "Print only this many of the most recent events.")
    var tail: Int?
    @Flag(help: "Include the servers' internal keys.")
    var `internal` = false
    @Flag(name: .shortAndLong, help: "Keep printing new events.")
    var follow = false
    @Option(name: .shortAndLong, help: "Output format; json prints one object per line.")
    var output: EventFormat = .text

    func filter() throws -> LogFilter {
      var filter = LogFilter()
      filter.reference = try object.map { try ResourceNames.reference($0) }
      filter.user = user
      filter.includesInternal = `internal` || output == .wide
      filter.verb = verb
      if let kind {
        filter.resources = Set(
          try kind.split(separator: ",").map {
            ResourceNames.storageName(of: try ResourceNames.find(String($0)))
          })
      }
      filter.sinceMilliseconds = try since.map { try Position.time($0, option: "--since") }
      filter.untilMilliseconds = try until.map { try Position.time($0, option: "--until") }
      return filter
    }

    /// Those of the API, and of the servers' own writes.
    private static let verbs: Set = [
      "create", "update", "patch", "delete", "deletecollection", "apply", "write", "expire",
      "revoke", "compact", "other",
    ]

    func validate() throws {
      if let tail, tail < 0 { throw ValidationError("--tail must not be negative") }
      if let verb, !Self.verbs.contains(String(verb.prefix { $0 != "/" })) {
        throw ValidationError(
          "unknown verb \"\(verb)\"; use create, update, patch or delete")
      }
      do {
        _ = try filter()
      } catch let error as ResourceNames.Unknown {
        throw ValidationError(error.description)
      }
    }

    func run() async throws {
      let filter = try filter()
      let source = try await log.open(redaction)
      if output != .json {
        let header = EventLine.header + (output == .wide ? ["AGENT"] : [])
        print(ColumnText.line(header, widths: EventLine.widths(wide: output == .wide)))
      }
      // Output into a pipe that nobody reads any more ends the program, as it does others.
      signal(SIGPIPE, SIG_DFL)
      var position: Revision = 0
      var last: [LoggedEvent] = []
      while let page = try next(source, filter, &position) {
        if let tail {
          last = Array((last + page).suffix(tail))
        } else {
          for event in page { try show(event, source) }
        }
      }
      for event in last { try show(event, source) }
      while follow {
        // Readers in other processes are not told of commits, so they look again.
        try await Task.sleep(for: .milliseconds(100))
        try source.refresh()
        while let page = try next(source, filter, &position) {
          for event in page { try show(event, source) }
        }
      }
    }

    /// The next page's events that match; nil at the end.
    func next(_ source: FolderLogSource, _ filter: LogFilter, _ position: inout Revision) throws
      -> [LoggedEvent]?
    {
      let page = try source.events(filter, after: position, limit: 500)
      guard let last = page.last else { return nil }
      position = last.revision
      return page.filter(filter.matches)
    }

    func show(_ event: LoggedEvent, _ source: FolderLogSource) throws {
      let line = try source.line(for: event)
      switch output {
      case .json: print(line.json(includeObject: false).text)
      case .text, .wide:
        let isWide = output == .wide
        print(ColumnText.line(line.cells(wide: isWide), widths: EventLine.widths(wide: isWide)))
      }
      fflush(nil)
    }
  }

  struct Show: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Show one event with a diff against the previous version of its object.")

    @OptionGroup var log: LogOptions
    @OptionGroup var redaction: RedactionOptions
    @Argument(help: "The event's revision.")
    var revision: UInt64
    @Flag(help: "Use color even if the output is not a terminal.")
    var color = false
    @Option(name: .shortAndLong, help: "Output format; wide adds the whole object.")
    var output: EventFormat = .text

    func run() async throws {
      let source = try await log.open(redaction)
      let range = source.revisions
      let events = range.contains(revision) ? try source.events(at: revision) : []
      guard !events.isEmpty else {
        throw LogToolError(
          "no event has revision \(revision); this log covers \(range.lowerBound) to"
            + " \(range.upperBound)")
      }
      for event in events {
        let line = try source.line(for: event)
        if output == .json {
          print(line.json(includeObject: true).text)
          continue
        }
        print(
          EventReport.text(
            line, previous: try source.previous(of: event),
            whole: output == .wide, color: color || isatty(1) == 1), terminator: "")
      }
    }
  }

  struct Why: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Trace the chain of causes from an object back to the original request.")

    @OptionGroup var log: LogOptions
    @OptionGroup var redaction: RedactionOptions
    @Argument(help: "The object, e.g. pods/default/web-xyz.")
    var object: String
    @Option(help: "Start from the state at this revision or time instead of the latest.")
    var at: String?
    @Option(name: .shortAndLong, help: "Output format: text or json.")
    var output: EventFormat = .text

    func validate() throws {
      do {
        guard try ResourceNames.reference(object).name != nil else {
          throw ValidationError("\"\(object)\" is not one object; write RESOURCE/NAMESPACE/NAME")
        }
      } catch let error as ResourceNames.Unknown {
        throw ValidationError(error.description)
      }
      if let at { try Position.validate(at) }
    }

    func run() async throws {
      let reference = try ResourceNames.reference(object)
      let source = try await log.open(redaction)
      let revision = try at.map { try Position.revision($0, in: source) } ?? .max
      guard let last = try source.lastEvent(of: reference.prefix, notAfter: revision) else {
        throw LogToolError("the log has no event for \(reference)")
      }
      var chains = [try CauseChain(of: last) { try source.events(at: $0).first }]
      // How it came to be, where its last change has another story.
      if let creation = try source.events(of: reference.prefix).last(where: {
        $0.previousRevision == 0 && $0.revision <= last.revision
      }), !chains[0].links.contains(where: { $0.revision == creation.revision }) {
        chains.append(try CauseChain(of: creation) { try source.events(at: $0).first })
      }
      for (position, chain) in chains.enumerated() {
        if output == .json {
          for link in chain.links {
            print(try source.line(for: link).json(includeObject: false).text)
          }
          continue
        }
        if position > 0 { print("") }
        let lines = try chain.links.map { try source.line(for: $0) }
        print(CauseText.render(lines, lostCause: chain.lostCause), terminator: "")
      }
    }
  }

  struct At: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Get objects at a past revision: taffrail log at REVISION|TIME get pods -n default.")

    @OptionGroup var log: LogOptions
    @OptionGroup var redaction: RedactionOptions
    @Argument(help: "A revision, or a time: 10m, 18:04, or RFC 3339.")
    var position: String
    @Argument(help: "Must be `get`.")
    var verb: String
    @Argument(help: "Comma-separated resources, or RESOURCE/NAME for one object.")
    var resources: String
    @Argument(help: "Object names; all objects by default.")
    var names: [String] = []
    @Option(name: .shortAndLong, help: "The namespace.")
    var namespace = "default"
    @Flag(name: [.customShort("A"), .long], help: "All namespaces.")
    var allNamespaces = false
    @Option(name: [.customShort("l"), .long], help: "A label selector.")
    var selector: String?
    @Option(name: .shortAndLong, help: "Output format.")
    var output: SnapshotView.Format = .table

    func validate() throws {
      guard verb == "get" else {
        throw ValidationError("history is read-only; use `get`, not `\(verb)`")
      }
      try Position.validate(position)
    }

    func run() async throws {
      let source = try await log.open(redaction)
      let revision = try Position.revision(position, in: source)
      var view = SnapshotView(source: source, revision: revision)
      view.namespace = allNamespaces ? nil : namespace
      view.selector = selector
      view.format = output
      let text = try view.get(resources: resources, names: names)
      print(text.output, terminator: "")
      if let message = text.message {
        FileHandle.standardError.write(Data((message + "\n").utf8))
      }
      if text.isMissing { throw ExitCode(1) }
    }
  }

  struct Verify: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Verify the checksums and hash chain of every log segment.",
      discussion:
        "Checks all local servers unless --data is given. Exits with 1 on corruption.")

    @OptionGroup var log: LogOptions

    func run() async throws {
      var isIntact = true
      let folders = try log.folders()
      guard !folders.isEmpty else {
        throw LogToolError("no server data directory found; name one with --data")
      }
      for folder in folders {
        let (text, intact) = try FolderVerification.run(folder: folder)
        print(text, terminator: "")
        isIntact = isIntact && intact
      }
      if !isIntact { throw ExitCode(1) }
    }
  }

  struct Stats: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Show event counts and sizes by user, resource and verb.")

    @OptionGroup var log: LogOptions

    func run() async throws {
      let source = try await log.open()
      print(try LogStatistics.text(of: source), terminator: "")
    }
  }
}
