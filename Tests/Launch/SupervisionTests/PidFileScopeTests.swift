import ChildProcesses
import ClusterConfiguration
import Foundation
import Testing

@testable import Supervision

@Suite struct PidFileScopeTests {
  @Test func pidFileOfAnotherBootNamesNoProcess() throws {
    let own = try #require(ProcessIdentity.running(pid: getpid()))
    let boot = try #require(try AtomicFile.read("/proc/sys/kernel/random/boot_id")).prefix(36)
    let stale = own.text.replacingOccurrences(of: boot, with: UUID().uuidString)
    #expect(ProcessIdentity(text: stale) == nil)
  }

  @Test func readsPidFileOfOlderBuild() {
    #expect(ProcessIdentity(text: "12 34\n") == ProcessIdentity(pid: 12, startTime: 34))
  }
}
