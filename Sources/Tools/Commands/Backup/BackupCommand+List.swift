import ArgumentParser
import ClusterBackups
import ClusterConfiguration
import EventStore
import Foundation
import KubernetesCore
import S3Client

extension BackupCommand {
  struct List: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
      abstract: "List the backups in a directory, or the streams in a bucket.",
      discussion: """
        Without an argument, it lists this machine's scheduled backups and the bucket of its \
        cluster. It reads only names and headers; `taffrail backup verify` checks a backup.
        """)

    @OptionGroup var options: ConfigurationOptions
    @OptionGroup var bucket: BucketOptions
    @Argument(help: "A directory, or s3://BUCKET/PREFIX.")
    var source: String?

    func validate() throws {
      guard bucket.s3Stream == nil else { throw ValidationError("list takes no --s3-stream") }
    }

    func run() async throws {
      if let source {
        guard let settings = try bucket.settings(for: source) else { return try list(source) }
        return try await list(settings)
      }
      try options.checkLocalDirectories()
      let isHost = FileManager.default.fileExists(atPath: TaffrailHome.host().hostFile)
      guard isHost || options.existingPath != nil else {
        throw BackupError(
          "this machine has no cluster; pass a directory of backups, or s3://BUCKET/PREFIX")
      }
      let (configuration, home) = try options.loadLocal()
      let backups = configuration.settings.backups
      let directory = home.resolve(backups.directory)
      if FileManager.default.fileExists(atPath: directory) || ReadDenial(directory) != nil {
        try list(directory)
      } else {
        print("\(directory): no backups")
      }
      let (url, s3) = (backups.s3.location?.description ?? "", backups.s3.resolved(in: home))
      if let settings = try bucket.settings(for: url, defaults: s3) { try await list(settings) }
    }

    private func list(_ directory: String) throws {
      try ReadDenial.check([directory])
      guard let names = try? FileManager.default.contentsOfDirectory(atPath: directory) else {
        throw BackupError("\(directory) is not a readable directory")
      }
      var lines: [String] = []
      for name in names.sorted() {
        let path = "\(directory)/\(name)"
        var status = stat()
        guard stat(path, &status) == 0, status.st_mode & S_IFMT == S_IFREG else { continue }
        let shown = name.debugDescription.dropFirst().dropLast()
        do {
          let header = try BackupHeader.read(path)
          let time = Timestamp(milliseconds: Int64(clamping: header.timeMilliseconds)).rfc3339()
          let kind = header.isIncremental ? "since revision \(header.since)" : "full"
          lines.append("\(shown)  \(time), revision \(header.revision), \(kind)")
        } catch {
          if name.hasSuffix(Backup.suffix) { lines.append("\(shown)  unreadable") }
        }
      }
      show(lines, of: directory)
    }

    private func list(_ settings: S3Settings) async throws {
      let bucket = try S3Bucket(settings)
      show(try await BucketContents(reading: bucket).lines, of: bucket.url)
    }

    private func show(_ lines: [String], of place: String) {
      print(lines.isEmpty ? "\(place): no backups" : "\(place):")
      for line in lines { print("  \(line)") }
    }
  }
}
