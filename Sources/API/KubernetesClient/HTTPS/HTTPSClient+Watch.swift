import JSONDocument
import KubernetesCore
import NIOConcurrencyHelpers
import NIOCore
import NIOHTTP1

extension HTTPSClient {
  /// The bookmark interval with HTTP/2. It bounds the history that a resumed watch has to skip.
  private static let sharedBookmarkSeconds: Int64 = 30

  /// Calls `receive` on the connection's event loop, once per read from the socket.
  public func watch(
    _ resource: GroupVersionResource, namespace: String?, after resourceVersion: String,
    options: ListOptions, receive: @escaping @Sendable ([WatchEvent]) -> Void
  ) async throws {
    struct Reading {
      var decoder = WatchDecoder()
      var events: [WatchEvent] = []
    }
    let reading = NIOLockedValueBox(Reading())
    try await watchBytes(resource, namespace: namespace, after: resourceVersion, options: options) {
      buffer in
      guard let buffer else {
        let events = reading.withLockedValue { reading in
          defer { reading.events = [] }
          return reading.events
        }
        if !events.isEmpty { receive(events) }
        return
      }
      do {
        try reading.withLockedValue { reading in
          reading.events += try reading.decoder.decode(buffer.readableBytesView)
        }
      } catch {
        // What came before the failure is handed over first, in order.
        let events = reading.withLockedValue { $0.events }
        if !events.isEmpty { receive(events) }
        throw error
      }
    }
  }

  /// Watches without decoding. `receive` gets each chunk, and nil after each read from the socket.
  package func watchBytes(
    _ resource: GroupVersionResource, namespace: String?, after resourceVersion: String,
    options: ListOptions, receive: @escaping @Sendable (ByteBuffer?) throws -> Void
  ) async throws {
    let failsOver = rules == .failover
    // The random time keeps the watches of a client from ending together.
    let seconds = failsOver ? self.options.watchTimeoutSeconds : .random(in: 300..<600)
    var query = Self.selectors(options)
    query.append(("watch", "true"))
    query.append(("allowWatchBookmarks", "true"))
    query.append(("resourceVersion", resourceVersion))
    query.append(("timeoutSeconds", String(seconds)))
    let silence = self.options.silenceTimeoutSeconds
    // A watch that ran its full time resumes on a new connection. Clients thereby leave a server
    // that is cut off from the others, and return to one that has restarted.
    let age: TimeAmount? = failsOver ? .milliseconds(seconds * 900) : nil
    try await streamed(maximumAge: age) { credential, isShared in
      // With HTTP/1.1, bookmarks keep a quiet watch from looking silent; if the server ignores the
      // parameter, the informer resumes on a new connection. With HTTP/2, one PING serves all.
      let interval = isShared || !failsOver ? Self.sharedBookmarkSeconds : max(1, (silence - 2) / 2)
      let path = ResourcePath.path(
        of: resource, namespace: namespace, query: query + [("bookmarkSeconds", String(interval))])
      return HTTPExchange.Request(
        head: head(.GET, path, contentType: nil, bodyBytes: nil, credential: credential),
        // The server ends the watch; the rest is for one that does not.
        timeout: .seconds(seconds + 30),
        // kube-apiserver promises no bookmarks, and sends none for Events.
        silenceTimeout: failsOver ? .seconds(isShared ? 3 * interval : silence) : nil,
        pingTimeout: .seconds(silence), isWatch: failsOver, receive: receive)
    }
  }

  /// Follows a streamed answer, e.g. a log: `receive` gets the pieces in order, on an event loop,
  /// and must not block. Returns when the server ends it, throws `APIStatus` for a failure; ends
  /// when the task is cancelled.
  public func stream(
    path: String, timeoutSeconds: Int64 = 86_400,
    receive: @escaping @Sendable ([UInt8]) -> Void
  ) async throws {
    try await streamed { credential, _ in
      HTTPExchange.Request(
        head: head(.GET, path, contentType: nil, bodyBytes: nil, credential: credential),
        timeout: .seconds(timeoutSeconds),
        receive: { buffer in
          if let buffer { receive(Array(buffer.readableBytesView)) }
        })
    }
  }

  private func streamed(
    maximumAge: TimeAmount? = nil,
    _ request: (IssuedCredential?, _ isShared: Bool) -> HTTPExchange.Request
  ) async throws {
    do {
      let answer = try await authenticated { credential in
        try await perform(for: credential, isLongRunning: true, maximumAge: maximumAge) {
          request(credential, $0)
        }
      }
      guard (200..<300).contains(answer.status) else {
        var status = Self.status(of: answer, parsed: try? JSONValue(parsing: answer.body))
        if rules != .failover, let wait = answer.retryAfterSeconds {
          status.retryAfterSeconds = wait
        }
        throw status
      }
    } catch let failure as HTTPFailure {
      try Task.checkCancellation()
      throw Self.unavailable(failure)
    }
  }
}
