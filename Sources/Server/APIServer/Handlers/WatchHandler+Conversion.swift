import HTTPServing
import Keyspace
import KubernetesCore
import KubernetesRules
import NIOCore

extension WatchHandler {
  /// The limit of batches that wait for the webhook. Beyond it the watch ends.
  private static let maximumWaiting = 1_000

  /// Runs a watch whose events pass a conversion webhook, in order, before the selectors apply.
  func runConverted(
    _ call: ResourceCall, _ request: WatchRequest, from start: Result<WatchStart, APIStatus>,
    _ custom: CustomResource, _ webhook: ConversionWebhook, _ session: WatchSession,
    until end: NIODeadline, on stream: ResponseStream
  ) async {
    let info = call.resource
    do throws(APIStatus) {
      let start = try start.get()
      var position: Key? = start.reader == nil ? nil : start.prefix
      while let key = position {
        let (objects, next) = try start.objects(from: key, limit: ListPieces.objects)
        let changes = try await registry.converted(
          objects.map { WatchChange(kind: .added, source: .object($0)) }, info, custom, webhook,
          request.selection)
        session.receive(.changes(changes, upTo: next == nil ? start.after : 0))
        position = next
        await stream.waitUntilTaken()
        if stream.isClosed { return }
      }
      if request.sendInitialEvents == true, request.allowBookmarks {
        session.receive(.initialEventsEnd(start.after))
      }
      let (deliveries, waiting) = AsyncStream<WatchDelivery>.makeStream(
        bufferingPolicy: .bufferingOldest(Self.maximumWaiting))
      let watch = try registry.watch(
        from: start, loop: stream.eventLoop, backpressure: { stream.callWhenTaken($0) },
        receive: { delivery in
          if case .dropped = waiting.yield(delivery) { session.finish() }
        })
      let forget = registry.customResources.whenGone(info.gvr) { session.finish() }
      stream.onClose { waiting.finish() }
      if request.allowBookmarks {
        BookmarkSchedule(of: call).run(on: stream, end: end) { session.bookmark() }
      }
      defer {
        forget()
        watch.cancel()
      }
      for await delivery in deliveries {
        guard case .changes(let changes, let upTo) = delivery else {
          session.receive(delivery)
          continue
        }
        let converted = try await registry.converted(
          changes, info, custom, webhook, request.selection)
        session.receive(.changes(converted, upTo: upTo))
      }
    } catch {
      session.receive(.failure(error))
    }
  }
}
