import Foundation
import JSONDocument
import TestSupport
import Testing

@testable import ClusterHarness

/// Runs random sequences of server loss, return, `recover`, restore, `join`, clones, snapshots and
/// replacements on real hosts. They run no node; `Tests/EndToEnd/Host/identity` has pods.
///
/// A seed fixes the choices, but not the timing. `TAFFRAIL_RECOVERY_SEEDS=4,5,6` runs other seeds.
@Suite(.needsRunner) struct RecoverySequenceTests {
  static let seeds: [UInt64] =
    (ProcessInfo.processInfo.environment["TAFFRAIL_RECOVERY_SEEDS"] ?? "1,2,3")
    .split(separator: ",").compactMap { UInt64($0) }

  @Test(arguments: seeds) func noWriteDisappearsWithoutConsent(seed: UInt64) async throws {
    try await withHosts { folder, running in
      var sequence = try RecoverySequence(seed: seed, in: folder)
      defer { running = sequence.processes.compactMap { $0 } }
      try await sequence.run(steps: 14)
    }
  }
}

/// Three server hosts, and the writes that each cluster among them owes its clients.
private struct RecoverySequence {
  private enum Action {
    case lose, bringBack, backUp, recover, restore, join, clone, revert, replace
  }

  private static let path: String = "/api/v1/namespaces/default/configmaps"
  /// Covers an election and the delay before a host follows a successor.
  private static let settling: Duration = .seconds(9)

  private(set) var processes: [ServerProcess?] = [nil, nil, nil]
  private var hosts: [LoopbackHost]
  private let folder: TemporaryDirectory
  private let file: String
  private var random: SplitMix64
  private var trace: [String]
  /// By cluster ID: the revision of each write that the cluster must serve.
  private var owed: [String: [String: Int]] = [:]
  /// By cluster ID: the writes that existed when a command named its loss and created that cluster.
  private var givenUp: [String: Set<String>] = [:]
  /// For each host, the writes that it has served since its user last replaced its replica.
  private var served: [Set<String>] = [[], [], []]
  private var serving: [Int] = []
  private var backupCluster: String = ""

  init(seed: UInt64, in folder: TemporaryDirectory) throws {
    hosts = try (0..<3).map {
      try LoopbackHost("h\($0)", 160 + Int(seed % 30) * 3 + $0, in: folder)
    }
    self.folder = folder
    file = folder.path + "/old.backup"
    random = SplitMix64(seed: seed)
    trace = ["seed \(seed)"]
  }

  mutating func run(steps: Int) async throws {
    try await hosts[0].initialize()
    let first = try hosts[0].start()
    processes[0] = first
    try await hosts[0].client().untilReady(first)
    for index in 1...2 {
      processes[index] = try await hosts[index].start(joining: hosts[0], asServer: true)
    }
    try await check()
    try await backUp(on: 0)
    // Two of these need three servers in one cluster, which later steps rarely leave.
    for action in [Action.clone, .revert, .replace].shuffled(using: &random) {
      try await step(action, on: random.pick(serving))
    }
    var count = 0
    // A sequence that creates no second cluster would prove nothing.
    while count < steps || givenUp.isEmpty {
      count += 1
      try #require(count <= 3 * steps, "no recovery or restore succeeded: \(trace)")
      let (action, index) = random.pick(choices)
      try await step(action, on: index)
    }
    #expect(owed.values.contains { $0.count > 1 }, "\(trace)")
  }

  private mutating func step(_ action: Action, on index: Int) async throws {
    trace.append("\(action) \(index)")
    do {
      try await perform(action, on: index)
      try await check()
    } catch {
      Issue.record("the sequence has stopped after \(trace)")
      throw error
    }
  }

  private var choices: [(Action, Int)] {
    (0..<3).flatMap { index -> [(Action, Int)] in
      var actions: [Action] = processes[index] == nil ? [.restore] : [.lose]
      if !hosts[index].isAbsent { actions += processes[index] == nil ? [.bringBack] : [.recover] }
      if serving.contains(index) { actions += [.lose, .backUp, .clone] }
      if serving.count == 3, Set(serving.map(cluster)).count == 1 {
        actions += [.revert, .replace]
      }
      if serving.contains(where: { cluster(of: $0) != cluster(of: index) }) { actions += [.join] }
      return actions.map { ($0, index) }
    }
  }

  private func cluster(of index: Int) -> String? {
    try? String(contentsOfFile: hosts[index].home + "/cluster-id", encoding: .utf8)
  }

  private mutating func perform(_ action: Action, on index: Int) async throws {
    switch action {
    case .lose:
      try await processes[index]?.stop()
      processes[index] = nil
    case .bringBack: processes[index] = try hosts[index].start()
    case .backUp: try await backUp(on: index)
    case .recover: try await recover(index)
    case .restore: try await restore(on: index)
    case .join: try await join(index)
    case .clone: try await clone(index)
    case .revert: try await revert(index)
    case .replace: try await replace(index)
    }
  }

  /// Returns a host with the name and address of another, and with its own directory and ports.
  private func machine(like index: Int) throws -> LoopbackHost {
    var host = try LoopbackHost(hosts[index].name, 0, in: folder, directory: "m\(trace.count)")
    host.address = hosts[index].address
    return host
  }

  /// Starts `host`, which must report `reason` and run nothing, and resets it.
  private func expectHeld(_ host: LoopbackHost, _ reason: String) async throws {
    let process = try host.start()
    defer { process.signal(SIGTERM) }
    try await process.printed(reason)
    #expect(host.processNames.isEmpty, "\(trace)")
    try await host.taffrail(["reset"]).expect(".before-reset-1", status: 0)
    try await process.ended().expect(status: 0)
  }

  private func voters(on index: Int) async throws -> [Int64] {
    let members = try await hosts[index].client().get("/taffrail/status").json["members"]
    return (members?.arrayValue ?? []).filter { $0["member"] == "voter" }
      .compactMap { $0["id"]?.intValue }
  }

  /// Waits until the hosts vote without lag. One that joins serves through its proxy before that.
  private func awaitVoters(_ indices: [Int]) async throws {
    try await eventuallyObserved("voters without lag on \(indices)") {
      let output = try await hosts[indices[0]].taffrail(["cluster", "status", "-o", "json"]).output
      let replicas = (try? JSONValue(parsing: output))?["replicas"]?.arrayValue ?? []
      let ready = replicas.filter {
        $0["member"] == "voter" && $0["lag"] == 0 && $0["changing"] != true
      }.compactMap { $0["address"]?.stringValue }
      return (
        indices.allSatisfy { index in ready.contains { hosts[index].url.hasSuffix($0) } }, output
      )
    }
  }

  private mutating func clone(_ index: Int) async throws {
    try await awaitVoters([index])
    let (copy, before) = (try machine(like: index), try await voters(on: index))
    try await copy.copyDisk(of: hosts[index])
    try await expectHeld(copy, "is not the machine that joined")
    #expect(try await Set(voters(on: index)).isSuperset(of: before), "\(trace)")
  }

  /// Reverts one of three servers to a snapshot, after which its peers have the newer writes.
  private mutating func revert(_ index: Int) async throws {
    try await awaitVoters([0, 1, 2])
    let (home, snapshot) = (hosts[index].home, try machine(like: index).home)
    try await processes[index]?.stop()
    try FileManager.default.copyItem(atPath: home, toPath: snapshot)
    processes[index] = try hosts[index].start()
    try await check()
    try await processes[index]?.stop()
    try FileManager.default.removeItem(atPath: home)
    try FileManager.default.moveItem(atPath: snapshot, toPath: home)
    processes[index] = try hosts[index].start()
  }

  /// Replaces one of three servers as the manual says, and then switches the old machine on.
  private mutating func replace(_ index: Int) async throws {
    try await awaitVoters([0, 1, 2])
    let (former, other) = (hosts[index], hosts[(index + 1) % 3])
    let members = try await other.client().get("/taffrail/status").json["members"]?.arrayValue
    let id = try #require(members?.last { $0["name"]?.stringValue == former.name }?["id"]?.intValue)
    try await processes[index]?.stop()
    processes[index] = nil
    try await other.taffrail(["cluster", "remove", String(id)]).expect(status: 0)
    hosts[index] = try machine(like: index)
    processes[index] = try await hosts[index].start(joining: other, asServer: true)
    try await expectHeld(former, "the cluster has removed")
  }

  private mutating func backUp(on index: Int) async throws {
    try? FileManager.default.removeItem(atPath: file)
    try await hosts[index].taffrail(["backup", file]).expect(status: 0)
    backupCluster = try #require(cluster(of: index))
  }

  private mutating func recover(_ index: Int) async throws {
    let before = try #require(cluster(of: index))
    let unasked = try await hosts[index].taffrail(["cluster", "recover"])
    #expect(unasked.status == 1, "\(unasked)\n\(trace)")
    // The host may have followed a successor meanwhile.
    guard cluster(of: index) == before else { return }
    let end = try await hosts[index].taffrail(["cluster", "recover", "--yes"])
    guard end.status == 0 else { return trace.append(end.output) }
    try begin(on: index, from: before, through: end.output.firstMatch(of: /revision is (\d+)/)?.1)
  }

  /// Restores onto a replacement of the host, whose disk is lost.
  private mutating func restore(on index: Int) async throws {
    try? FileManager.default.removeItem(atPath: hosts[index].home)
    served[index] = []
    let restore = ["init", "--restore", file] + hosts[index].options
    var end = try await hosts[index].taffrail(restore)
    if end.output.contains("Nothing was changed") {
      #expect(hosts[index].isAbsent && end.output.contains("may have newer writes"), "\(end)")
      end = try await hosts[index].taffrail(restore + ["--yes"])
    }
    guard end.status == 0 else {
      #expect(end.output.contains("a quorum") && hosts[index].isAbsent, "\(end)\n\(trace)")
      return trace.append("rejected")
    }
    let named = end.output.firstMatch(of: /Any write after revision (\d+)/)?.1
    try begin(on: index, from: backupCluster, through: named)
    processes[index] = try hosts[index].start()
  }

  /// Records the cluster that a command created, which owes the source's writes up to the revision
  /// that the command named.
  private mutating func begin(on index: Int, from source: String, through named: Substring?) throws
  {
    let revision = try #require(named.flatMap { Int($0) }, "no loss was named: \(trace)")
    let created = try #require(cluster(of: index))
    givenUp[created] = Set(owed.values.flatMap(\.keys))
    owed[created] = (owed[source] ?? [:]).filter { $0.value <= revision }
    trace.append("new cluster from revision \(revision)")
  }

  private mutating func join(_ index: Int) async throws {
    let target = hosts[random.pick(serving.filter { cluster(of: $0) != cluster(of: index) })]
    let token = try await target.taffrail(["token", "create", "--quiet", "--server"])
    guard token.status == 0 else { return trace.append(token.output) }
    let hadReplica = !hosts[index].isAbsent
    let end = try await hosts[index].join(
      target.url, token.output.trimmingCharacters(in: .newlines), "--server", "--yes")
    guard end.status == 0 else { return trace.append(end.output) }
    // The user has asked this host to give up its writes, and the command names their place.
    #expect(
      !hadReplica || end.output.contains(".before-rejoin-") || served[index].isEmpty, "\(end)")
    served[index] = []
    if processes[index] == nil { processes[index] = try hosts[index].start() }
  }

  /// Waits until the running hosts serve or are known not to, checks each, and writes through each.
  private mutating func check() async throws {
    let deadline = ContinuousClock.now + Self.settling
    var pending = (0..<3).filter { processes[$0] != nil }
    serving = []
    try await eventually {
      for index in pending where try await verify(index) {
        serving.append(index)
        pending.removeAll { $0 == index }
      }
      return pending.isEmpty || .now >= deadline
    }
    serving.sort()
    trace.append("serving \(serving)")
  }

  /// Returns whether the host served a write and a linearizable read.
  private mutating func verify(_ index: Int) async throws -> Bool {
    let client = hosts[index].client()
    var write = Acknowledged()
    guard let id = cluster(of: index), (try? await client.get("/readyz"))?.status == 200,
      let created = try? await write.write(to: client), let name = write.values.keys.first,
      cluster(of: index) == id
    else { return false }
    owed[id, default: [:]][name] = try #require(
      created.json.at("metadata", "resourceVersion")?.stringValue.flatMap { Int($0) })
    guard let list = try? await client.get(Self.path), list.status == 200, cluster(of: index) == id
    else { return false }
    let names = Set(
      (list.json["items"]?.arrayValue ?? []).compactMap { $0.at("metadata", "name")?.stringValue })
    let missing = Set((owed[id] ?? [:]).keys).subtracting(names)
    #expect(missing.isEmpty, "the cluster of h\(index) lost writes: \(trace)")
    let dropped = served[index].subtracting(names).subtracting(givenUp[id] ?? [])
    #expect(dropped.isEmpty, "h\(index) gave up writes without consent: \(trace)")
    served[index] = names.intersection(owed.values.flatMap(\.keys))
    return true
  }
}
