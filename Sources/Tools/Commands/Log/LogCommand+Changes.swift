import ArgumentParser
import Foundation
import LogRevert
import LogTools

extension LogCommand {
  struct Changes: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
      abstract: "List what people and outside tools changed, one entry per run, sync or release.",
      discussion: """
        Leaves out the writes of the built-in controllers, the scheduler and the kubelets, as well \
        as Events, Lease renewals and routine writes. An entry names the application or release that \
        made it, or from which it drifted. The filters select entries; an \
        entry always has all writes of its run. `taffrail revert --change CHANGE` undoes \
        an entry. With a namespace, standard error names the cluster-scoped changes that affect it.
        """)

    private static let mentionedChanges: Int = 10

    @OptionGroup var log: LogOptions
    @OptionGroup var redaction: RedactionOptions
    @OptionGroup var filters: LogFilterOptions
    @Argument(help: "Resources or one object: TYPE[,TYPE], TYPE NAME or TYPE/NAME.")
    var resources: [String] = []
    @OptionGroup var times: LogTimeOptions
    @Option(help: "Print only this many of the most recent entries.")
    var tail: Int?
    @Flag(help: "Include operators' reports, autoscaling, and nodes that come and go.")
    var routine: Bool = false
    @Option(
      name: .shortAndLong,
      help: "Output format; wide lists every write, and json prints one entry per line.")
    var output: EventFormat = .text

    func validate() throws {
      if let tail, tail < 0 { throw ValidationError("--tail must not be negative") }
      if filters.internal {
        throw ValidationError("only the servers write internal keys; use `log list --internal`")
      }
    }

    func run() async throws {
      let opened = try await log.open(
        showsSecrets: redaction.showSecrets, namespace: filters.namedNamespace(resources))
      var filter = try await filters.filter(resources, in: opened)
      (filter.sinceMilliseconds, filter.untilMilliseconds) = try times.range()
      filter.includesRoutine = routine
      let sets = try await opened.source.changeSets(ChangeQuery(filter), last: tail ?? .max)
      // A closed pipe ends the program, as it does other filters.
      signal(SIGPIPE, SIG_DFL)
      if output == .json {
        for set in sets { print(TerminalText.escaped(ChangeSetLine.json(set).text)) }
      } else if sets.isEmpty {
        LogOutput.note("No changes by people or outside tools match.")
      } else {
        print(ChangeSetLine.table(sets, filter: filter, wide: output == .wide), terminator: "")
      }
      try await mentionClusterScopedChanges(besides: sets, filter, in: opened)
    }

    private func mentionClusterScopedChanges(
      besides shown: [ChangeSet], _ filter: LogFilter, in log: OpenedLog
    ) async throws {
      guard let namespace = filter.namespace, log.restrictedNamespace == nil, tail != 0,
        filter.resources == nil, filter.reference == nil, filter.labels == nil
      else { return }
      let sets = try await log.source.clusterScopedChanges(
        affecting: filter, after: shown.count == tail ? shown.first?.firstRevision ?? 0 : 0,
        except: shown, limit: Self.mentionedChanges)
      guard !sets.isEmpty else { return }
      let table = ChangeSetLine.table(sets, filter: LogFilter(), wide: false)
      LogOutput.note(
        "\nRecent cluster-scoped changes that affect namespace \(TerminalText.escaped(namespace)) "
          + "(-A lists all):\n\(table.dropLast())")
    }
  }
}
