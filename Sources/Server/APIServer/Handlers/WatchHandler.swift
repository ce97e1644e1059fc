import HTTPServing
import JSONDocument
import Keyspace
import KubernetesCore
import KubernetesRules
import NIOCore

/// Serves watches over HTTP and WebSocket.
struct WatchHandler: Sendable {
  let registry: Registry
  let metrics: Metrics
  let expiry: WatchExpiry

  func respond(to call: ResourceCall) async throws(APIStatus) -> HTTPResponse {
    let query = call.request.query
    let selection = try RequestDecoder.selection(call)
    var sendInitialEvents = query["sendInitialEvents"].map { $0 != "false" && $0 != "0" }
    // Without a resource version, `sendInitialEvents` defaults to true, except on the deprecated
    // `/watch/` paths.
    if sendInitialEvents == nil, ["", "0"].contains(selection.resourceVersion),
      query.isTrue("watch")
    {
      sendInitialEvents = true
    }
    let request = WatchRequest(
      selection: selection, sendInitialEvents: sendInitialEvents,
      allowBookmarks: query.isTrue("allowWatchBookmarks"))
    var timeout = query["timeoutSeconds"].flatMap(Int64.init) ?? 0
    // The default is random, so that watches do not all end at once.
    if timeout == 0 { timeout = Int64.random(in: 1800...3600) }
    let seconds = max(0, min(timeout, 24 * 3600))
    let socket = try WebSocketOutput(
      eventsFor: call.request.headers, isText: call.representation.format != .protobuf)
    // The start is fixed before the response begins, so a client that then writes sees its change.
    let start = await start(call, request)
    let run: @Sendable (ResponseStream) async -> Void = { stream in
      let session = WatchSession(registry: registry, call: call, stream: stream, socket: socket)
      await self.run(call, request, from: start, session, timeoutSeconds: seconds, on: stream)
    }
    return socket?.response(run)
      ?? HTTPResponse(contentType: call.representation.streamContentType, stream: run)
  }

  private func start(_ call: ResourceCall, _ request: WatchRequest) async
    -> Result<WatchStart, APIStatus>
  {
    var request = request
    if call.resource.custom?.conversion != nil {
      // Selectors apply to the converted objects.
      request.selection.labels = nil
      request.selection.fields = nil
    }
    do {
      if request.sendInitialEvents != true,
        let revision = Revision(request.selection.resourceVersion), revision > 0
      {
        try await expiry.check(resuming: revision)
      }
      return .success(
        try await registry.watchStart(
          call.resource, namespace: call.namespace,
          name: call.info.name.isEmpty ? nil : call.info.name, request: request))
    } catch {
      return .failure(error)
    }
  }

  private func run(
    _ call: ResourceCall, _ request: WatchRequest, from start: Result<WatchStart, APIStatus>,
    _ session: WatchSession, timeoutSeconds: Int64, on stream: ResponseStream
  ) async {
    // Events are delivered on the connection's event loop, which saves a thread hop.
    let loop = stream.eventLoop
    metrics.watchStarted(call.info)
    defer { metrics.watchEnded(call.info) }
    let end = loop.now + .seconds(timeoutSeconds)
    stream.schedule(at: end) { session.finish() }
    expiry.follow(stream) { session.receive(.failure($0)) }
    if let custom = call.resource.custom, let webhook = custom.conversion {
      return await runConverted(
        call, request, from: start, custom, webhook, session, until: end, on: stream)
    }
    do throws(APIStatus) {
      let start = try start.get()
      guard try await sendState(start, to: session, on: stream) else { return }
      if request.sendInitialEvents == true, request.allowBookmarks {
        session.receive(.initialEventsEnd(start.after))
      }
      let watch = try registry.watch(
        from: start, loop: loop, takesEvents: true, isPaced: true,
        backpressure: { stream.callWhenTaken($0) }, receive: { session.receive($0) })
      if request.allowBookmarks {
        BookmarkSchedule(of: call).run(on: stream, end: end) {
          watch.deliverProgress()
          session.bookmark()
        }
      }
      var forget: (@Sendable () -> Void)?
      if call.resource.custom != nil {
        // The watch ends when its CRD is no longer served.
        forget = registry.customResources.whenGone(call.resource.gvr) {
          loop.execute { session.finish() }
        }
      }
      await stream.waitUntilClosed()
      forget?()
      watch.cancel()
    } catch {
      session.receive(.failure(error))
    }
  }

  /// Sends the initial events in chunks, as fast as the client reads them.
  ///
  /// - Returns: False if the stream has ended.
  private func sendState(
    _ start: WatchStart, to session: WatchSession, on stream: ResponseStream
  ) async throws(APIStatus) -> Bool {
    var position: Key? = start.reader == nil ? nil : start.prefix
    var limit = 1
    var slice = TimeSlice()
    while let key = position {
      // The client may have disconnected before this task ran.
      if Task.isCancelled { return false }
      let (objects, next) = try start.objects(from: key, limit: limit)
      // Sizes the next chunk by this one, to bound the memory of many concurrent watches.
      let bytes = objects.reduce(0) { $0 + $1.bytes.count }
      limit =
        bytes == 0
        ? ListPieces.objects
        : max(1, min(ListPieces.objects, ListPieces.largeBytes * objects.count / bytes))
      session.receive(
        .changes(
          objects.map { WatchChange(kind: .added, source: .object($0)) },
          upTo: next == nil ? start.after : 0))
      position = next
      if slice.isOver(afterBytes: ListPieces.largeBytes) { try await slice.yield() }
      await stream.waitUntilTaken()
      if stream.isClosed { return false }
    }
    return true
  }
}
