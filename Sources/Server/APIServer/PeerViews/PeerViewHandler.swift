import HTTPServing
import JSONDocument
import Keyspace
import KubernetesCore
import MetricFamilies
import NIOCore
import PeerViews

/// Serves lists and watches of the peer views, as JSON.
final class PeerViewHandler: Sendable {
  private struct WatchOptions: Sendable {
    var timeoutSeconds: Int64
    /// Nil without bookmarks.
    var bookmarks: BookmarkSchedule?
    var marksInitialEvents: Bool
  }

  private let registry: Registry
  private let metrics: Metrics
  private let expiry: WatchExpiry
  private let feeds: [PeerView: PeerFeed]
  private let limiter: RequestLimiter

  init(registry: Registry, metrics: Metrics, expiry: WatchExpiry, limiter: RequestLimiter) {
    self.limiter = limiter
    self.expiry = expiry
    self.registry = registry
    self.metrics = metrics
    feeds = Dictionary(
      uniqueKeysWithValues: PeerView.allCases.map { ($0, PeerFeed($0, store: registry.store)) })
  }

  /// Keeps the broadcast views current. Cancellation ends all watches.
  func run() async {
    for (view, feed) in feeds where view.isBroadcast { await feed.keepResident() }
    while (try? await Task.sleep(for: .seconds(3_600))) != nil {}
    for feed in feeds.values { await feed.shutDown() }
  }

  func families() async -> [MetricFamily] {
    var pending = MetricFamily(
      "taffrail_peer_view_pending_changes", .gauge,
      "Changes of a peer view that have not been sent yet, summed over its watches.")
    for view in PeerView.allCases where view.isBroadcast {
      pending.add(await feeds[view]?.pendingChanges ?? 0, ["resource": view.resource.resource])
    }
    return [pending]
  }

  func respond(to request: APIRequest, _ info: RequestInfo, view: PeerView, user: UserInfo)
    async throws(APIStatus) -> HTTPResponse
  {
    guard let feed = feeds[view], info.name.isEmpty, view == .pods || info.namespace.isEmpty
    else { throw .unknownResource }
    guard request.method == .GET else { throw .methodNotAllowed }
    let query = request.query
    let version = try Self.resourceVersion(query, isWatch: info.verb == "watch")
    let selection = PeerSelection(
      namespace: info.namespace, labels: try LabelSelector(parsing: query["labelSelector"] ?? ""))
    guard !view.isBroadcast || query["labelSelector"]?.isEmpty ?? true else {
      throw .badRequest("\(view.resource) does not support labelSelector; remove the parameter")
    }
    func list() async throws(APIStatus) -> (objects: [PeerObject], revision: Revision) {
      let revision = try await registry.reader(resourceVersion: version).revision
      return try await feed.list(selection, notOlderThan: revision)
    }
    guard info.verb == "watch" else {
      let list = try await list()
      let seat = try await limiter.admit(list.objects, for: user.name)
      return Self.response(list, of: view, holding: seat)
    }

    let after = Revision(version) ?? 0
    let sendsState =
      query["sendInitialEvents"] == nil ? after == 0 : query.isTrue("sendInitialEvents")
    let options = try Self.watchOptions(query, sendsState: sendsState, user: user)
    if !sendsState, after > 0 { try await expiry.check(resuming: after) }
    let state: (objects: [PeerObject], revision: Revision) =
      sendsState || after == 0 ? try await list() : ([], after)
    // The closure lives as long as the watch, and must not keep the objects.
    let initial = LockedValue(sendsState ? state.objects : [])
    let seat = LockedValue(try await limiter.admit(initial.get(), for: user.name))
    let start = state.revision
    return HTTPResponse(contentType: "application/json") { [metrics, expiry] stream in
      metrics.watchStarted(info)
      defer { metrics.watchEnded(info) }
      let watch = PeerWatchStream(view, stream: stream)
      let end = stream.eventLoop.now + .seconds(options.timeoutSeconds)
      stream.schedule(at: end) { stream.finish() }
      expiry.follow(stream) { watch.fail($0) }
      await watch.sendInitialEvents(initial.get())
      initial.set([])
      seat.set(nil)
      if options.marksInitialEvents { watch.bookmark(start, endsInitialEvents: true) }
      await watch.follow(feed, selection, after: start, bookmarks: options.bookmarks, until: end)
    }
  }

  /// Returns the requested resource version, after rejecting the options that a view lacks.
  private static func resourceVersion(_ query: QueryParameters, isWatch: Bool) throws(APIStatus)
    -> String
  {
    for name in ["fieldSelector", "continue"] where query[name]?.isEmpty == false {
      throw .badRequest("\(PeerView.group) does not support \(name); remove the parameter")
    }
    let selection = ListSelection(
      resourceVersion: query["resourceVersion"] ?? "",
      resourceVersionMatch: query["resourceVersionMatch"] ?? "")
    guard selection.resourceVersionMatch != "Exact" else {
      throw .badRequest("\(PeerView.group) serves no past revisions; use NotOlderThan")
    }
    try ListOptions.check(
      selection, isWatch: isWatch, sendInitialEvents: query["sendInitialEvents"])
    return selection.resourceVersion
  }

  private static func watchOptions(_ query: QueryParameters, sendsState: Bool, user: UserInfo)
    throws(APIStatus) -> WatchOptions
  {
    let timeout = try query.integer("timeoutSeconds") ?? 0
    let interval = try query.integer("bookmarkSeconds")
    let hasBookmarks = query.isTrue("allowWatchBookmarks")
    return WatchOptions(
      timeoutSeconds: timeout == 0 ? .random(in: 1_800...3_600) : max(0, min(timeout, 86_400)),
      bookmarks: hasBookmarks ? BookmarkSchedule(intervalSeconds: interval, user: user) : nil,
      marksInitialEvents: hasBookmarks && sendsState)
  }

  /// Returns a list that is written as the client reads it.
  private static func response(
    _ list: (objects: [PeerObject], revision: Revision), of view: PeerView,
    holding seat: RequestLimiter.Seat?
  ) -> HTTPResponse {
    let held = LockedValue(seat)
    let head =
      #"{"kind":"\#(view.kind)List","apiVersion":"\#(view.resource.apiVersion)","#
      + #""metadata":{"resourceVersion":"\#(list.revision)"},"items":["#
    let position = LockedValue<Int?>(0)
    var response = HTTPResponse(bytes: [])
    response.body = .pieces(
      ResponsePieces {
        guard var next = position.get() else { return nil }
        var output = ByteBuffer()
        if next == 0 { output.writeString(head) }
        while next < list.objects.count, output.readableBytes < ListPieces.smallBytes {
          if next > 0 { output.writeStaticString(",") }
          list.objects[next].write(to: &output)
          next += 1
        }
        if next == list.objects.count {
          output.writeStaticString("]}\n")
          held.set(nil)
        }
        position.set(next < list.objects.count ? next : nil)
        return output
      })
    return response
  }
}

extension RequestLimiter {
  static let largeListBytes: Int = 1 << 20

  /// Returns a seat to keep while `objects` are sent; nil if they are too small to need one.
  ///
  /// - Throws: 429 if no seat is free.
  func admit(_ objects: [PeerObject], for user: String) async throws(APIStatus) -> Seat? {
    var bytes = 0
    let isLarge = objects.contains {
      bytes += $0.fields.count
      return bytes >= Self.largeListBytes
    }
    guard isLarge else { return nil }
    if let seat = await seat(.largeList, user: user) { return seat }
    throw APIStatus(
      code: 429, reason: "TooManyRequests",
      message: "the server is sending large lists to other nodes; try again later",
      retryAfterSeconds: .random(in: 2...5))
  }
}
