import Testing

@testable import KubernetesClient

@Suite struct GatheredWakeTests {
  @Test func eventsShareThePassOfTheEarliestDeadline() async {
    let queue = WorkQueue<String>()
    queue.wake("key", by: 1, withinMilliseconds: 3_600_000)
    #expect(queue.readyCount == 0)
    queue.wake("key", by: 2, withinMilliseconds: 1)
    let item = await queue.next()
    #expect(item == WorkQueue<String>.Item(key: "key", cause: 2, isFallback: true))
    queue.done("key")
    #expect(queue.isIdle)
    #expect(queue.statistics.retries == 0)
  }

  @Test func aScopeDoesNotWait() async {
    await ReconcileScope(baseRevision: 0).run {
      let queue = WorkQueue<String>()
      queue.wake("key", by: 1, withinMilliseconds: 3_600_000)
      #expect(queue.readyCount == 1)
    }
  }
}
