import JSONDocument
import KubernetesCore
import NIOConcurrencyHelpers
import NIOCore
import NIOHTTP1

extension HTTPSClient {
  /// Calls `receive` on the connection's event loop, once per read from the socket.
  public func watch(
    _ resource: GroupVersionResource, namespace: String?, after resourceVersion: String,
    options: ListOptions, receive: @escaping @Sendable ([WatchEvent]) -> Void
  ) async throws {
    let seconds = self.options.watchTimeoutSeconds
    var query = Self.selectors(options)
    query.append(("watch", "true"))
    query.append(("allowWatchBookmarks", "true"))
    query.append(("resourceVersion", resourceVersion))
    query.append(("timeoutSeconds", String(seconds)))
    // Bookmarks keep a quiet watch from looking silent. With a server that ignores this parameter,
    // the informer resumes such a watch on a new connection.
    let silence = self.options.silenceTimeoutSeconds
    query.append(("bookmarkSeconds", String(max(1, (silence - 2) / 2))))
    let path = ResourcePath.path(of: resource, namespace: namespace, query: query)
    struct Reading {
      var decoder = WatchDecoder()
      var events: [WatchEvent] = []
    }
    let reading = NIOLockedValueBox(Reading())
    // The server ends the watch; the rest is for one that does not.
    try await streamed(path: path, timeoutSeconds: seconds + 30, silence: .seconds(silence)) {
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

  /// Follows a streamed answer, e.g. a log: `receive` gets the pieces in order, on an event loop,
  /// and must not block. Returns when the server ends it, throws `APIStatus` for a failure; ends
  /// when the task is cancelled.
  public func stream(
    path: String, timeoutSeconds: Int64 = 86_400,
    receive: @escaping @Sendable ([UInt8]) -> Void
  ) async throws {
    try await streamed(path: path, timeoutSeconds: timeoutSeconds) { buffer in
      if let buffer { receive(Array(buffer.readableBytesView)) }
    }
  }

  private func streamed(
    path: String, timeoutSeconds: Int64, silence: TimeAmount? = nil,
    receive: @escaping @Sendable (ByteBuffer?) throws -> Void
  ) async throws {
    do {
      let answer = try await authenticated { credential in
        let connection = try await connector.connect(tls: connector.currentTLS(for: credential))
        defer { connection.close() }
        return try await connection.perform(
          head: head(.GET, path, contentType: nil, bodyBytes: nil, credential: credential),
          body: nil, timeout: .seconds(timeoutSeconds), silenceTimeout: silence, receive: receive)
      }
      guard (200..<300).contains(answer.status) else {
        throw Self.status(of: answer, parsed: try? JSONValue(parsing: answer.body))
      }
    } catch let failure as HTTPFailure {
      try Task.checkCancellation()
      throw Self.unavailable(failure)
    }
  }
}
