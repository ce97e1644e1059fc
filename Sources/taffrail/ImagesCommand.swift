import ArgumentParser
import Supervision

struct ImagesCommand: AsyncParsableCommand {
  static let configuration: CommandConfiguration = CommandConfiguration(
    commandName: "images",
    abstract: "Write the built-in pause and busybox images as OCI archives.",
    discussion: """
      Taffrail's own nodes import them automatically. Use the archives for other container \
      runtimes or a registry. Existing files are kept.
      """)

  @Argument(help: "Directory for pause.tar and busybox.tar.") var directory: String

  func run() async throws {
    for warning in try await BuiltInImages.write(to: directory) { print(warning) }
  }
}
