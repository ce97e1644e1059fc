import HTTPServing
import NIOCore
import NIOHTTP1
import Synchronization

/// Long answers to clients that take gzip, while there are few at a time: each takes memory that plain ones do
/// not, and a server that has all informers of a cluster to answer at once has better things to do.
final class Compressions: Sendable {
  /// One answer that is compressed; it counts until it is let go.
  final class Share: Sendable {
    private let all: Compressions

    fileprivate init(_ all: Compressions) { self.all = all }

    deinit { all.active.subtract(1, ordering: .relaxed) }

    /// Whether no other response is being compressed.
    var isAlone: Bool { all.active.load(ordering: .relaxed) == 1 }
  }

  static let maximum = 32

  private let active = Atomic<Int>(0)

  /// Nil where there are enough.
  func begin() -> Share? {
    guard active.add(1, ordering: .relaxed).newValue <= Self.maximum else {
      active.subtract(1, ordering: .relaxed)
      return nil
    }
    return Share(self)
  }
}

extension HTTPResponse {
  /// What is shorter goes as it is. As upstream.
  static let shortBytes: Int = 128 * 1024

  /// The response in gzip's form, where it is long and the client takes that.
  func compressed(for request: APIRequest, among compressions: Compressions) -> HTTPResponse {
    if case .bytes(let bytes) = body, bytes.count <= Self.shortBytes { return self }
    guard status == .ok, request.method != .HEAD, request.streamed == nil,
      Self.takesGzip(request.headers), !headers.contains(name: "Content-Encoding")
    else { return self }
    var first: [ByteBuffer] = []
    let rest: ResponsePieces
    let share: Compressions.Share
    switch body {
    case .bytes(let bytes):
      guard bytes.count > Self.shortBytes, let begun = compressions.begin() else { return self }
      share = begun
      rest = ResponsePieces(bytes, endsLine: endsLine)
    case .pieces(let pieces):
      guard let begun = compressions.begin() else { return self }
      share = begun
      rest = pieces
      var count = 0
      while count <= Self.shortBytes {
        guard let piece = pieces.next() else { return plain(first) }
        count += piece.readableBytes
        first.append(piece)
      }
    case .stream, .upgraded: return self
    }
    return withGzipBody(Self.compressed(first, then: rest, share))
  }

  /// Returns the response with an already compressed body, and the headers for it.
  func withGzipBody(_ body: ResponsePieces) -> HTTPResponse {
    var response = self
    response.headers.replaceOrAdd(name: "Content-Encoding", value: "gzip")
    response.headers.add(name: "Vary", value: "Accept-Encoding")
    response.body = .pieces(body)
    return response
  }

  /// The response with a body that turned out to be short.
  private func plain(_ pieces: [ByteBuffer]) -> HTTPResponse {
    var response = self
    response.body = .bytes(pieces.flatMap { Array($0.readableBytesView) })
    // They say how they end.
    response.endsLine = false
    return response
  }

  /// Whether `gzip` stands in the list, as upstream reads it: who gives it a weight does not get it.
  static func takesGzip(_ headers: HTTPHeaders) -> Bool {
    guard let accepted = headers.first(name: "accept-encoding") else { return false }
    return accepted.utf8.split(separator: UInt8(ascii: ",")).contains {
      Substring($0).trimmed == "gzip"
    }
  }

  private static func compressed(
    _ first: [ByteBuffer], then rest: ResponsePieces, _ share: Compressions.Share
  ) -> ResponsePieces {
    let gzip = GzipStream()
    let state = LockedValue((first: first[...], isEnded: false))
    return ResponsePieces {
      var (first, isEnded) = state.get()
      guard !isEnded else { return nil }
      var output = ByteBuffer()
      // One chunk at a time, even if it yields no output yet, so that the event loop can move on.
      if let piece = first.popFirst() ?? rest.next() {
        gzip.compress(piece, to: &output)
      } else {
        gzip.finish(to: &output)
        isEnded = true
      }
      // What is left of nothing holds what there was.
      state.set((first.isEmpty ? [] : first, isEnded))
      // Held until the last piece is made or the client has gone.
      _ = share
      return output
    }
  }
}
