import ChildProcesses
import ClusterConfiguration
import Foundation
import TestSupport
import Testing

@testable import Supervision

struct SupervisorTests {
  let folder: TemporaryDirectory
  var home: TaffrailHome { TaffrailHome(path: folder.path) }

  init() throws {
    folder = try TemporaryDirectory()
    try home.prepare()
  }

  func shell(_ name: String, _ script: String) -> ProcessSpecification {
    ProcessSpecification(name: name, stage: .server, command: ["/bin/sh", "-c", script])
  }

  @Test func aKilledProcessIsStartedAgainAndStopEndsIt() async throws {
    let supervisor = Supervisor(home: home)
    supervisor.add(shell("server-1", "echo up; exec sleep 1000"))
    let first = try #require(supervisor.process(named: "server-1"))
    #expect(ProcessIdentity.running(pidFile: home.pidFile("server-1")) == first)
    // It must have written its line before it dies.
    try await eventually { (try? AtomicFile.read(home.logFile("server-1"))) == "up\n" }
    first.signal(SIGKILL)
    try await eventually {
      let next = supervisor.process(named: "server-1")
      return next != nil && next != first
    }
    let second = try #require(supervisor.process(named: "server-1"))
    try await eventually {
      (try? AtomicFile.read(home.logFile("server-1"))) == "up\nup\n"
    }
    supervisor.stop()
    await supervisor.waitUntilFinished()
    #expect(!second.isRunning)
    #expect(try AtomicFile.read(home.pidFile("server-1")) == nil)
  }

  @Test func aServerLearnsHowItsPredecessorEnded() async throws {
    let supervisor = Supervisor(home: home)
    let script = #"[ -n "$TAFFRAIL_RESTARTS" ] || exit 3; echo $TAFFRAIL_RESTARTS; exec sleep 1000"#
    supervisor.add(shell("server-1", script))
    let restarts = try await poll("the second start") {
      (try? AtomicFile.read(home.logFile("server-1"))).flatMap(ProcessRestarts.init(parsing:))
    }
    #expect(restarts.count == 1 && restarts.lastReason == "exited with status 3\n")
    supervisor.stop()
    await supervisor.waitUntilFinished()
  }

  @Test func anotherSupervisorAdoptsWhatRuns() async throws {
    let started = try SupervisedProcess(["/bin/sleep", "1000"], logFile: home.logFile("endpoint"))
    let process = started.identity
    started.whenEnded { _ in }
    try AtomicFile.write(process.text, to: home.pidFile("endpoint"), mode: 0o644)
    let supervisor = Supervisor(home: home)
    supervisor.add(shell("endpoint", "exit 1"))
    #expect(supervisor.process(named: "endpoint") == process)
    supervisor.stop()
    await supervisor.waitUntilFinished()
    #expect(!process.isRunning)
  }

  @Test func aMissingProgramIsTriedAgainUntilStopped() async throws {
    let supervisor = Supervisor(home: home)
    supervisor.add(
      ProcessSpecification(name: "x", stage: .endpoint, command: ["/nonexistent/program"]))
    #expect(supervisor.process(named: "x") == nil)
    supervisor.stop()
    await supervisor.waitUntilFinished()
  }

  @Test func processesHaveASessionOfTheirOwn() async throws {
    let started = try SupervisedProcess(["/bin/sleep", "1000"], logFile: home.logFile("x"))
    let process = started.identity
    #expect(getsid(process.pid) == process.pid)
    process.signal(SIGKILL)
    let reason = await withCheckedContinuation { continuation in
      started.whenEnded { continuation.resume(returning: $0) }
    }
    #expect(reason == "killed by signal 9")
    #expect(!process.isRunning)
  }

  @Test func largeLogsAreRotated() throws {
    try AtomicFile.write("0123456789", to: home.logFile("a"), mode: 0o600)
    try AtomicFile.write("01234", to: home.logFile("b"), mode: 0o600)
    LogRotation.rotate(folder: home.logsFolder, maximumBytes: 8)
    #expect(try AtomicFile.read(home.logFile("a")) == "")
    #expect(try AtomicFile.read(home.logFile("a") + ".1") == "0123456789")
    #expect(try AtomicFile.read(home.logFile("b")) == "01234")
    #expect(LogRotation.tail(home.logFile("b"), lines: 3) == "01234")
    #expect(LogRotation.tail(home.logFile("none"), lines: 3) == nil)
  }
}
