import Foundation
import TestSupport
import Testing

@testable import ClusterHarness

/// Damages each file of a host in turn, and follows the remedy that `run`, `join` or `init` names.
@Suite(.needsRunner) struct DamagedHostTests {
  enum Role: Int, Sendable, CaseIterable { case worker, onlyServer, oneOfThreeServers }

  enum Damage: Int, Sendable, CaseIterable {
    case missing, empty, corrupt
    /// The spare copy is missing too, as on a host that has run only an earlier build.
    case corruptWithoutSpare
  }

  /// The replica of one of three servers is the slowest to damage, and has its own tests.
  private static let cases: [(Role, Damage)] =
    [.worker, .onlyServer].flatMap { role in Damage.allCases.map { (role, $0) } }
    + [(.oneOfThreeServers, .corruptWithoutSpare)]

  @Test(arguments: cases) func everyFileHasARemedyThatKeepsTheData(role: Role, damage: Damage)
    async throws
  {
    try await withHosts { folder, running in
      let first = 100 + role.rawValue * 20 + damage.rawValue * 4
      let names =
        role == .onlyServer ? ["one"] : role == .worker ? ["one", "w"] : ["one", "a", "b"]
      let hosts = try names.enumerated().map { try LoopbackHost($1, first + $0, in: folder) }
      try await hosts[0].initialize()
      running.append(try hosts[0].start())
      try await hosts[0].client().untilReady(running[0])
      for host in hosts.dropFirst() {
        running.append(try await host.start(joining: hosts[0], asServer: role != .worker))
      }
      var subject = Subject(
        host: hosts[hosts.count - 1], server: hosts[0], role: role,
        token: try await hosts[0].token("--server"), backup: folder.path + "/backup")
      try await subject.written.write(2, to: hosts[0].client())
      try await subject.secret.write(to: hosts[0].client())
      let volume = try subject.host.makeVolume()
      try await running[running.count - 1].stop()
      try await hosts[0].taffrail(["backup", subject.backup]).expect(status: 0)
      try await subject.runAndVerify()

      let files = subject.files(onlyWithSpare: damage == .corruptWithoutSpare)
      #expect(files.contains("host.json") && files.contains("pki/ca.crt"), "\(files)")
      for file in files {
        try await subject.expectResetKeepsData(after: damage, to: file, in: folder)
      }
      // A recovery replaces the replica's files, so they come last.
      for file in files.sorted(by: { !$0.hasPrefix("server-") && $1.hasPrefix("server-") }) {
        try FileHandle.standardError.write(contentsOf: Data("damaging \(file)\n".utf8))
        if !file.hasPrefix("server-") {
          try Subject.apply(damage, to: file, in: subject.host.home)
          let end = try await subject.repeatSetup()
          if end.status != 0 { try await subject.follow(end.output) }
          if damage == .corruptWithoutSpare { try await subject.runAndVerify() }
        }
        try Subject.apply(damage, to: file, in: subject.host.home)
        try await subject.runAndVerify()
      }
      #expect(FileManager.default.contents(atPath: volume) == Data("precious".utf8))
    }
  }

  @Test func theOnlyServerDoesNotStartEmptyWithoutItsReplica() async throws {
    try await withHosts { folder, running in
      let host = try LoopbackHost("one", 99, in: folder)
      try await host.initialize()
      running.append(try host.start())
      try await running[0].printed("server is a voter")
      try await running[0].stop()
      try FileManager.default.removeItem(atPath: host.home + "/server-1")
      try await host.taffrail(["run"]).expect("only replica", "init --restore")
    }
  }
}

/// The host under test, with the data that it must keep.
private struct Subject {
  let host: LoopbackHost
  let server: LoopbackHost
  let role: DamagedHostTests.Role
  let token: String
  let backup: String
  var written: Acknowledged = Acknowledged()
  let secret: RandomSecret = RandomSecret("kept")

  /// The host's files, relative to its data directory, without volumes and spare copies.
  func files(onlyWithSpare: Bool) -> [String] {
    let all = (try? FileManager.default.subpathsOfDirectory(atPath: host.home)) ?? []
    return all.sorted().filter { file in
      var isDirectory: ObjCBool = false
      _ = FileManager.default.fileExists(atPath: "\(host.home)/\(file)", isDirectory: &isDirectory)
      return !isDirectory.boolValue && !file.hasPrefix("node/") && !file.hasPrefix("spare/")
        && (!onlyWithSpare || all.contains("spare/\(file)") && !file.hasPrefix("server-"))
    }
  }

  static func apply(_ damage: DamagedHostTests.Damage, to file: String, in home: String) throws {
    let path = "\(home)/\(file)"
    guard FileManager.default.fileExists(atPath: path) else { return }
    switch damage {
    case .missing: unlink(path)
    case .empty: try Data().write(to: URL(fileURLWithPath: path))
    case .corrupt, .corruptWithoutSpare:
      try Data((0..<700).map { UInt8(truncatingIfNeeded: $0 &* 167) }).write(
        to: URL(fileURLWithPath: path))
    }
    if damage == .corruptWithoutSpare { unlink("\(home)/spare/\(file)") }
  }

  /// Resets a damaged copy of the host that knows no running server.
  func expectResetKeepsData(
    after damage: DamagedHostTests.Damage, to file: String, in folder: TemporaryDirectory
  ) async throws {
    guard role != .oneOfThreeServers else { return }
    let copy = folder.path + "/copy"
    try? FileManager.default.removeItem(atPath: copy)
    try FileManager.default.copyItem(atPath: host.home, toPath: copy)
    for view in ["cluster.json", "spare/cluster.json"] where role == .worker {
      let text = try String(contentsOfFile: "\(copy)/\(view)", encoding: .utf8)
      try text.replacingOccurrences(of: server.address, with: host.address)
        .write(toFile: "\(copy)/\(view)", atomically: true, encoding: .utf8)
    }
    try Self.apply(damage, to: file, in: copy)
    let environment = ["TAFFRAIL_HOME": copy]
    var kept = ["node"]
    if role == .onlyServer {
      try await runTaffrail(["reset"], environment: environment).expect("othing was changed")
      kept.append("server-1.before-reset-1")
    }
    try await runTaffrail(
      ["reset"] + (role == .worker ? [] : ["--force"]), environment: environment
    )
    .expect("Kept 1 volume", status: 0)
    #expect(LoopbackHost.entries(of: copy).sorted() == kept, "\(file)")
  }

  func repeatSetup() async throws -> ProcessEnd {
    switch role {
    case .worker: try await host.join(server.url, token)
    case .onlyServer: try await host.taffrail(["init"] + host.options)
    case .oneOfThreeServers: try await host.join(server.url, token, "--server")
    }
  }

  /// Starts the host, following remedies until it serves the data, and stops it.
  func runAndVerify() async throws {
    for _ in 0..<4 {
      let log = "\(host.home)/logs/server-1.log"
      unlink(log)
      let process = try host.start()
      let client = host.client(as: server)
      var failure: String?
      try await eventually("readiness or an error after: \(process.output)") {
        if (try? await client.get("/readyz"))?.status == 200 { return true }
        let text = (try? String(contentsOfFile: log, encoding: .utf8)) ?? ""
        if !process.isRunning { failure = process.output }
        if text.contains("Error: ") { failure = text }
        return failure != nil
      }
      if failure == nil {
        try await written.expectAll(from: client)
        try await secret.expectServed(by: client)
      }
      try await process.stop()
      guard let failure else { return }
      try await follow(failure)
    }
    Issue.record("the remedies did not repair the host")
  }

  /// Does what an error message says.
  func follow(_ message: String) async throws {
    if message.contains("If you delete it") {
      unlink(host.home + "/host.json")
    } else if message.contains("delete secret taffrail-host-") {
      let path = "/api/v1/namespaces/kube-system/secrets/taffrail-host-\(host.name)"
      #expect(try await server.client().request("DELETE", path).status == 200)
      try await repeatSetup().expect(status: 0)
    } else if let id = message.firstMatch(of: /`taffrail cluster remove (\d+)`/)?.1 {
      try await server.taffrail(["cluster", "remove", String(id)]).expect(status: 0)
      try await repeatSetup().expect(status: 0)
    } else if message.contains("start the service, which rebuilds it") {
      return
    } else if message.contains("repeat `taffrail join") || message.contains("repeat `taffrail init")
    {
      let end = try await repeatSetup()
      if end.status != 0, end.output != message { try await follow(end.output) }
    } else if message.contains("`taffrail cluster recover`"),
      try await host.taffrail(["cluster", "recover", "--yes"]).status == 0
    {
      return
    } else if message.contains("--restore BACKUP") || message.contains("--from BACKUP") {
      try await host.taffrail(["reset", "--force"]).expect(status: 0)
      try await host.taffrail(["init", "--yes", "--restore", backup] + host.options).expect(
        status: 0)
    } else {
      throw ServerProcess.Failure(description: "this error names no remedy:\n\(message)")
    }
  }
}
