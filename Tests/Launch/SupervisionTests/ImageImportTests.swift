import ClusterConfiguration
import ContainerRuntime
import Foundation
import TestSupport
import Testing

@testable import Supervision

final class ImageImportTests {
  private let directory: TemporaryDirectory
  private let runtime: NodeRuntime
  private let own: ProcessIdentity

  init() throws {
    directory = try TemporaryDirectory()
    runtime = NodeRuntime(cluster: "a", node: "n", directory: directory.path)
    own = try #require(ProcessIdentity.running(pid: getpid()))
    try FileManager.default.createDirectory(
      atPath: runtime.runDirectory, withIntermediateDirectories: true)
  }

  private var wait: ImageImportWait {
    ImageImportWait(
      runtimes: [runtime], supervisor: own, home: TaffrailHome(path: directory.path),
      progress: ProgressReport(isTerminal: false))
  }

  @Test func theSandboxImageIsFirst() throws {
    for name in ["app.tar", "busybox.tar", "notes.txt", "pause.tar", "0.tar"] {
      try Data().write(to: URL(fileURLWithPath: "\(directory.path)/\(name)"))
    }
    #expect(
      ImageImport.archives(in: directory.path)
        == ["pause.tar", "busybox.tar", "0.tar", "app.tar"].map { "\(directory.path)/\($0)" })
  }

  @Test func anImportThatDoesNotEndIsNamed() async throws {
    try ImageImportProgress(pending: ["/app.tar", "/b.tar"], failed: []).write(
      for: runtime, by: own)
    var wait = self.wait
    wait.archiveLimit = .zero
    let error = await #expect(throws: OperationError.self) {
      try await wait.run(isNewSupervisor: true)
    }
    #expect(error.map { "\($0)" }?.hasPrefix("/app.tar is still being imported") == true)
  }

  @Test func aFailedImportIsAWarning() async throws {
    try ImageImportProgress(pending: [], failed: ["/app.tar"]).write(for: runtime, by: own)
    let warnings = try await wait.run(isNewSupervisor: true)
    #expect(warnings.map { $0.hasPrefix("the import of /app.tar failed") } == [true])
  }

  @Test func theRecordOfAnEarlierSupervisorIsIgnored() async throws {
    let earlier = ProcessIdentity(pid: own.pid, startTime: own.startTime - 1)
    try ImageImportProgress(pending: [], failed: ["/app.tar"]).write(for: runtime, by: earlier)
    #expect(try await wait.run(isNewSupervisor: false) == [])
  }
}
