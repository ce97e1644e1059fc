import ArgumentParser
import Foundation
import Keyspace
import LogTools
import RecordedLog

extension LogCommand {
  struct List: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
      abstract: "List events: revision, time, user, verb, object, change and cause.",
      discussion: """
        Lists events of API objects in the whole cluster, unless -n or the context names a \
        namespace. The text formats leave out Lease renewals unless --leases is given. --internal \
        and -o wide add the servers' internal keys: allocations/… (Service IPs and ports), \
        apiservers/… (server leases) and cluster/… (feature reports and encryption key IDs). \
        Times are UTC; -o wide and -o json print them in RFC 3339 with milliseconds.
        """)

    @OptionGroup var log: LogOptions
    @OptionGroup var redaction: RedactionOptions
    @OptionGroup var filters: LogFilterOptions
    @Argument(help: "Resources or one object: TYPE[,TYPE], TYPE NAME or TYPE/NAME.")
    var resources: [String] = []
    @OptionGroup var times: LogTimeOptions
    @Option(help: "Print only this many of the most recent events.")
    var tail: Int?
    @Flag(name: .shortAndLong, help: "Keep printing new events.")
    var follow: Bool = false
    @Option(name: .shortAndLong, help: "Output format; json prints one object per line.")
    var output: EventFormat = .text

    func validate() throws {
      if let tail, tail < 0 { throw ValidationError("--tail must not be negative") }
    }

    func run() async throws {
      let (source, filter, covered) = try await showPast()
      guard follow else { return }
      try await source?.follow(filter, after: covered) { await show($0, in: source) }
      guard let recording = log.recording else { return }
      try await RecordingReader(recording, showsSecrets: redaction.showSecrets).follow(
        filter, after: covered, notice: { LogOutput.note(TerminalText.escaped($0)) },
        receive: { await show($0, in: $1) })
    }

    /// Returns no source for a recording, whose view must not stay open.
    private func showPast() async throws -> ((any LogSource)?, LogFilter, covered: Revision) {
      let opened = try await log.open(
        showsSecrets: redaction.showSecrets, namespace: filters.namedNamespace(resources))
      let source = opened.source
      var filter = try await filters.filter(resources, in: opened)
      (filter.sinceMilliseconds, filter.untilMilliseconds) = try times.range()
      if output == .wide { filter.includesInternal = true }
      if output == .json {
        filter.includesLeaseRenewals = true
      } else {
        printRow(EventLine.header + (output == .wide ? ["AGENT"] : []))
      }
      // A closed pipe ends the program, as it does other filters.
      signal(SIGPIPE, SIG_DFL)
      let covered: Revision
      if let tail {
        var newest: [Change] = []
        covered = try await source.forEachPage(
          ChangeQuery(filter, newestFirst: true, limit: min(tail, ChangeQuery.maximumLimit))
        ) { changes in
          newest += changes
          return newest.count < tail
        }
        await show(newest.prefix(tail).reversed(), in: source)
      } else {
        covered = try await source.forEachPage(ChangeQuery(filter)) { changes in
          await show(changes, in: source)
          return true
        }
      }
      return (source.recording == nil ? source : nil, filter, covered)
    }

    private func show(_ changes: [Change], in source: (any LogSource)?) async {
      // A failed lookup must not end a list that follows the log.
      let origins = try? await source.map { Ownership(in: $0) }?.origins(of: changes)
      for line in changes.map({ EventLine($0, origin: origins?[$0.event.version]) }) {
        if output == .json {
          print(TerminalText.escaped(line.json(includeObject: false).text))
        } else {
          printRow(line.cells(wide: output == .wide))
        }
      }
      fflush(nil)
    }

    private func printRow(_ cells: [String]) {
      print(ColumnText.line(cells, widths: EventLine.widths(wide: output == .wide)))
    }
  }
}
