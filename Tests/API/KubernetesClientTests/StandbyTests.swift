import JSONDocument
import KubernetesCore
import NIOConcurrencyHelpers
import Testing

@testable import KubernetesClient

@Suite struct StandbyTests {
  @Test func newWorkOvertakesTheBacklogWhichEndsNewestFirst() async {
    let queue = StandbyQueues.creating { WorkQueue<Int>() }
    for key in 0..<100 { queue.add(key, cause: UInt64(key)) }
    queue.add(7, cause: 200)
    #expect(queue.readyCount == 0 && !queue.isIdle)
    var order: [Int] = []
    while order.count < 100, let item = await queue.next() {
      if order.isEmpty { queue.add(3, cause: 0) }
      #expect(item.cause == (item.key == 7 ? 200 : UInt64(item.key)))
      order.append(item.key)
      queue.done(item.key)
    }
    #expect(order.firstIndex(of: 3) ?? .max < 50)
    #expect(order.filter { $0 != 3 } == [7] + (0..<100).reversed().filter { $0 != 7 && $0 != 3 })
    #expect(queue.isIdle)
  }

  @Test func aBacklogHoldsEachKeyOnce() {
    var backlog = Backlog<Int>()
    for step in 0..<1_000 { backlog.add(step % 3, cause: QueuedCause(UInt64(step))) }
    #expect((0..<4).map { _ in backlog.popNewest()?.cause.revision } == [999, 998, 997, nil])
  }

  @Test func writesNeedACurrentTerm() async throws {
    let term = LeaderTerm {}
    await #expect(throws: APIStatus.self) { try await term.fence() }
    let acquiring = Task { try await term.acquire() }
    while term.phase != .campaigning { await Task.yield() }
    term.confirm(revision: 5, validUntil: 0)
    #expect(try await acquiring.value == 5)
    // The renewal is overdue, so the write waits for the next one, which keeps the fence.
    let writing = Task { try await term.fence() }
    term.confirm(revision: 9, validUntil: .max)
    term.withdraw()
    #expect(try await writing.value == 5)
    term.confirm(revision: 10, validUntil: 0)
    let late = Task { try await term.fence() }
    term.end()
    await #expect(throws: APIStatus.self) { try await late.value }
  }

  @Test func aStandbyRestartsAfterMoreDeletionsThanObjects() async {
    let churn = (1...10).flatMap { number in
      [WatchEvent.Kind.added, .deleted].map {
        WatchEvent(kind: $0, object: object("p\(number)", version: "\(number + 1)"))
      }
    }
    let term = LeaderTerm {}
    let informers = SharedInformers(
      client: ScriptedClient([.list([], version: "1"), .watch(churn)]), term: term)
    _ = informers.informer(.pods)
    informers.boundStandbyState(minimumDeletions: 4)
    let running = Task { await informers.run() }
    await term.waitForEnd()
    running.cancel()
    #expect(term.phase == .ended)
  }

  /// The stored object has the UID `a`. The result lists each delta's old and new UID.
  @Test(arguments: [
    ("a", false, ["a>a"]), ("a", true, ["a>"]), ("b", false, ["a>", ">b"]), ("b", true, ["a>"]),
  ])
  func aMirrorSkipsToTheLastChange(uid: String, isDeleted: Bool, expected: [String]) {
    var store = ObjectStore()
    let last = object("p", version: "9", uid: uid)
    store.set(last.key, object("p", version: "1", uid: "a"))
    let deltas = store.skip(
      to: InformerDelta(key: last.key, old: last, new: isDeleted ? nil : last, revision: 9))
    #expect(deltas.map { "\($0.old?.meta.uid ?? "")>\($0.new?.meta.uid ?? "")" } == expected)
  }

  @Test func podsOfOneOwnerShareEqualSubtrees() throws {
    var sharing = TemplateSharing()
    let pods = try ["x", "y"].map { name in
      var pod = object(name, version: "1", owner: "o")
      let spec = #"{"containers":[{"name":"c"}],"volumes":[{"name":"\#(name)"}]}"#
      pod["spec"] = try JSONValue(parsing: Array(spec.utf8))
      return pod
    }
    let shared = pods.map { sharing.share($0) }
    #expect(shared == pods)
    let containers = shared.compactMap { $0.at("spec", "containers") }
    #expect(containers[0].isIdentical(to: containers[1]))
  }

  /// Each thread of the pool spins until the executor's timer has fired.
  @Test func aDedicatedExecutorRunsWhileThePoolIsBlocked() async {
    let executor = DedicatedExecutor(label: "test")
    let hasFired = NIOLockedValueBox(false)
    await withTaskGroup(of: Bool.self) { group in
      for _ in 0..<256 {
        group.addTask {
          let deadline = ContinuousClock.now + .seconds(20)
          while !hasFired.withLockedValue({ $0 }), ContinuousClock.now < deadline {}
          return hasFired.withLockedValue { $0 }
        }
      }
      group.addTask(executorPreference: executor) {
        try? await executor.sleep(milliseconds: 20)
        hasFired.withLockedValue { $0 = true }
        return true
      }
      #expect(await group.allSatisfy { $0 })
    }
  }
}
