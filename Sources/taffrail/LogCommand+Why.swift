import ArgumentParser
import LogTools

extension LogCommand {
  struct Why: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
      abstract: "Trace the chain of causes from an object back to the original request.")

    @OptionGroup var target: LogObjectOptions

    func run() async throws {
      let (source, object, revision) = try await target.open()
      let chains = try await source.chains(of: object, at: revision)
      let text =
        target.output == .json
        ? chains.map { TraceText.jsonLines($0, withParents: false) }.joined()
        : chains.map(TraceText.causes).joined(separator: "\n")
      print(text, terminator: "")
    }
  }
}
