import JSONDocument
import KubernetesCore
import Testing

@testable import KubernetesClient

/// Checks that state ends with the object, term or deadline that it belongs to.
struct RetainedStateTests {
  @Test func anEndedInformerReleasesItsHandlersAndIndexFunctions() async throws {
    let client = ScriptedClient([.list([object("p", version: "1")], version: "1")])
    let informer = Informer(client: client, resource: .pods)
    weak var captured: WorkQueue<ObjectKey>?
    do {
      let queue = WorkQueue<ObjectKey>()
      captured = queue
      informer.addHandler { queue.add($0.key, cause: 0) }
      informer.addIndex("all") { _ in withExtendedLifetime(queue) { [""] } }
    }
    let running = Task { await informer.run() }
    try await informer.waitForSync()
    #expect(captured != nil)
    running.cancel()
    await running.value
    #expect(captured == nil)
    #expect(informer.list(index: "all", value: "").map(\.meta.name) == ["p"])
  }

  @Test func aSampleEndsWithTheLastObjectOfItsOwner() {
    var sharing = TemplateSharing()
    let pods = ["x", "y"].map { sharing.share(object($0, version: "1", owner: "o")) }
    let (x, y, orphan) = (pods[0], pods[1], object("y", version: "2"))
    let changes: [(JSONValue?, JSONValue?)] = [
      (.none, x), (.none, y), (x, x), (x, .none), (y, orphan),
    ]
    let counts = changes.map { old, new in
      sharing.observe(InformerDelta(key: (old ?? new ?? x).key, old: old, new: new, revision: 1))
      return sharing.ownerCount
    }
    #expect(counts == [1, 1, 1, 1, 0])
  }

  @Test func aDistantDeadlineHasOneTimer() {
    var timers = QueueTimers()
    var started: [Int64] = []
    for near: Int64 in 1...3 {
      started += [100, near, near].filter { timers.start(for: $0) }
      timers.fired(near)
    }
    timers.fired(100)
    started += [200].filter { timers.start(for: $0) }
    #expect(started == [100, 1, 2, 3, 200])
  }
}
