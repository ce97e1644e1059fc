import ArgumentParser
import Foundation
import LogTools

extension LogCommand {
  struct Show: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
      abstract: "Show one event with a diff against the previous version of its object.")

    @OptionGroup var log: LogOptions
    @OptionGroup var redaction: RedactionOptions
    @Argument(help: "The event's revision.")
    var revision: UInt64
    @Option(name: .shortAndLong, help: "The namespace, if you may not read the whole history.")
    var namespace: String?
    @Flag(help: "Use color even if the output is not a terminal.")
    var color: Bool = false
    @Option(name: .shortAndLong, help: "Output format; wide adds the whole object.")
    var output: EventFormat = .text

    func run() async throws {
      let opened = try await log.open(showsSecrets: redaction.showSecrets, namespace: namespace)
      let changes = try await opened.source.changes(at: revision)
      let ownership = Ownership(in: opened.source)
      for change in changes {
        let origin = try await ownership.origin(of: change)
        if output == .json {
          print(
            TerminalText.escaped(EventLine(change, origin: origin).json(includeObject: true).text))
        } else {
          print(
            EventReport.text(
              change, origin: origin, whole: output == .wide, color: color || isatty(1) == 1),
            terminator: "")
        }
      }
      redaction.report(isRedacted: changes.contains { $0.event.isRedacted })
    }
  }
}
