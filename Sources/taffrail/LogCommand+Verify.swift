import ArgumentParser
import LogTools

extension LogCommand {
  struct Verify: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
      abstract: "Verify the checksums and hash chain of every log segment.",
      discussion: "Checks all local servers unless --data is given. Exits with 1 on corruption.")

    @OptionGroup var log: LogOptions

    func validate() throws {
      guard !log.cluster.namesKubeconfig else {
        throw ValidationError("verify reads log files; run it on a server host, or pass --data")
      }
    }

    func run() async throws {
      var isIntact = true
      let directories = try log.directories()
      guard !directories.isEmpty else {
        throw LogToolError("no server data directory found; name one with --data")
      }
      for directory in directories {
        let (text, intact) = try FolderVerification.run(folder: directory)
        print(text, terminator: "")
        isIntact = isIntact && intact
      }
      if !isIntact { throw ExitCode(1) }
    }
  }
}
