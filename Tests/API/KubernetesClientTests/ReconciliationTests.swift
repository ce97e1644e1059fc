import Foundation
import JSONDocument
import KubernetesCore
import NIOConcurrencyHelpers
import TestSupport
import Testing

@testable import KubernetesClient

/// Forces each interleaving of an event, its handler, a reconcile's read and its write.
///
/// The key is always taken for the fallback 5, such as the controller's own earlier write.
@Suite struct ReconciliationTests {
  @Test(arguments: [false, true]) func anEventBeforeTheReadIsTheCause(mirrors: Bool) async throws {
    let causes = try await ReconcileRig.causes(mirrors: mirrors) { rig in
      rig.deliver(.services, at: 7)
      _ = rig.services.list()
    }
    #expect(causes == [7])
  }

  @Test(arguments: [false, true]) func aWriteAwaitsTheHandlerOfAChangeThatWasRead(mirrors: Bool)
    async throws
  {
    let causes = try await ReconcileRig.causes(mirrors: mirrors) { rig in
      let handler = await rig.deliverAndHoldHandler(.services, at: 7)
      #expect(rig.services[ReconcileRig.key] != nil)
      #expect(WriteContext.cause == 5)
      handler.signal()
    }
    #expect(causes == [7])
  }

  @Test(arguments: [false, true]) func anEventAfterTheReadCausesTheNextPass(mirrors: Bool)
    async throws
  {
    let causes = try await ReconcileRig.causes(mirrors: mirrors, passes: 2) { rig in
      rig.deliver(.services, at: 7)
      _ = rig.services.list()
      rig.deliver(.services, at: 8)
    }
    #expect(causes == [7, 8])
  }

  @Test func eachInformerCountsUpToItsOwnRead() async throws {
    let causes = try await ReconcileRig.causes { rig in
      _ = rig.pods.list()
      rig.deliver(.pods, at: 8)
      rig.deliver(.services, at: 7)
      rig.deliver(.services, at: 9, name: "another-key")
      _ = rig.services.list()
    }
    #expect(causes == [7])
  }

  @Test func aWriteDoesNotAwaitTheHandlerOfALaterChange() async throws {
    let causes = try await ReconcileRig.causes { rig in
      _ = rig.services.list()
      let handler = await rig.deliverAndHoldHandler(.services, at: 7)
      #expect(await WriteContext.resolve().revision == 5)
      handler.signal()
    }
    #expect(causes == [5])
  }

  @Test func readsOfChildTasksCountAndAnExplicitCauseWins() async throws {
    let causes = try await ReconcileRig.causes { rig in
      rig.deliver(.services, at: 7)
      async let objects = rig.services.list()
      #expect(await objects.count == 1)
      let explicit = WriteCause(reason: "timer")
      #expect(await WriteContext.with(explicit) { await WriteContext.resolve() } == explicit)
    }
    #expect(causes == [7])
  }

  @Test func aReadFromTheServerAwaitsALaggingWatch() async throws {
    let causes = try await ReconcileRig.causes { rig in
      Reconciliation.current?.didRead(.services, resourceVersion: "7")
      Task.detached { for revision: UInt64 in [7, 8] { rig.deliver(.services, at: revision) } }
    }
    #expect(causes == [7])
  }

  @Test func aMissingObjectAwaitsItsDeletion() async throws {
    let causes = try await ReconcileRig.causes { rig in
      rig.deliver(.services, at: 6)
      Task.detached { rig.deliver(.services, at: 7, kind: .deleted) }
      await Reconciliation.current?.didNotFind(ReconcileRig.key, of: .services)
    }
    #expect(causes == [7])
  }

  @Test func aBrokenWatchDoesNotStopWrites() async throws {
    let causes = try await ReconcileRig.causes(catchUpTimeout: .milliseconds(1)) { rig in
      rig.deliver(.pods, at: 6)
      Reconciliation.current?.didRead(.services, resourceVersion: "7")
      await Reconciliation.current?.didNotFind(ReconcileRig.key, of: .pods)
    }
    #expect(causes == [6])
  }

  @Test func aReadOfHandlerStateCoversTheEventsQueuedSoFar() async throws {
    let causes = try await ReconcileRig.causes { rig in
      rig.deliver(.pods, at: 7)
      Reconciliation.current?.didReadHandlerState()
      rig.deliver(.pods, at: 8)
    }
    #expect(causes == [7])
  }

  @Test func anEventBetweenTheTakeAndTheReconcileIsTheCause() async throws {
    let queue = WorkQueue<String>()
    queue.wake("a", by: 5)
    let item = try #require(await queue.next())
    queue.add("a", cause: 4)
    #expect(queue.beginReconciliation(of: item, informers: nil).cause == QueuedCause(4))
  }

  @Test func aRetryKeepsAFallbackBelowOtherEvents() {
    var queue = WorkQueueState<String>()
    queue.addAfterFailure("a", cause: QueuedCause(0, fallback: 9), now: 0)
    queue.add("a", cause: 7)
    queue.advance(to: .max)
    #expect(queue.take()?.cause == 7)
  }

  @Test func aPassSettlesTheCauseOfAPendingRetry() {
    var queue = WorkQueueState<String>()
    queue.addAfterFailure("a", cause: 5, now: 0)
    let causes = [7, 9].map { (revision: UInt64) -> UInt64? in
      queue.add("a", cause: 0, fallback: revision)
      defer { queue.done("a") }
      return queue.take()?.cause
    }
    #expect(causes == [5, 9])
  }

  @Test func aStandbyKeepsFallbacks() async {
    let queue = StandbyQueues.creating { WorkQueue<String>() }
    queue.wake("a", by: 5)
    #expect(await queue.next()?.cause == 5)
  }

  /// Compares with the definition: the greatest cause whose resource was read at or after it.
  @Test(arguments: 0..<50 as Range<UInt64>) func theGreatestReadEventIsTheCause(seed: UInt64) {
    var random = SplitMix64(seed: seed)
    var observed = ObservedEvents(cause: .unknown)
    var events: [(resource: GroupVersionResource, cause: QueuedCause)] = []
    var reads: [GroupVersionResource: UInt64] = [:]
    for revision: UInt64 in 1...60 {
      let resource: GroupVersionResource = random.pick([.pods, .services, .nodes])
      if random.next(below: 4) == 0 {
        let read = UInt64(random.next(below: Int(revision) + 5))
        reads[resource] = max(reads[resource] ?? 0, read)
        observed.read(resource, at: read)
      } else {
        let cause = QueuedCause(random.next(below: 3) == 0 ? revision : 0, fallback: revision)
        events.append((resource, cause))
        observed.queued(cause, by: resource)
      }
      let visible = events.filter { $0.cause.revision <= reads[$0.resource] ?? 0 }
      #expect(observed.cause == visible.map(\.cause).max() ?? .unknown)
    }
  }

  @Test func aFloodOfEventsKeepsTheNewest() {
    var observed = ObservedEvents(cause: .unknown)
    for revision: UInt64 in 1...10_000 { observed.queued(QueuedCause(revision), by: .pods) }
    observed.read(.pods, at: 10_000)
    #expect(observed.cause.revision == 10_000)
  }
}
