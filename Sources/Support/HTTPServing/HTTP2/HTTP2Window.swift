/// How much a client may still send, on one stream or on all of a connection.
struct HTTP2Window {
  /// What every client may send of a body before it hears anything: the protocol's default.
  static let initialBytes = 65_535
  /// How many bytes a client may send ahead on all streams, or of a body that is passed on.
  static let bytes = 1024 * 1024
  /// What a client may send beyond the bytes of a body, to fill up its frames.
  static let paddingBytes = 16 * 1024

  private(set) var left = Self.initialBytes
  /// Whether it was widened and is not wider yet: while the client takes nothing, that waits too. Were it
  /// said again with each frame that comes meanwhile, the client might send without end afterwards.
  private var isWidened = false

  mutating func changed(to bytes: Int) {
    if bytes > left { isWidened = false }
    left = bytes
  }

  /// - Returns: by how much to widen it now; nil while more than `least` is left.
  mutating func widen(to bytes: Int = Self.bytes, whenLeft least: Int = Self.bytes / 2) -> Int? {
    guard !isWidened, left <= least else { return nil }
    isWidened = true
    return bytes - left
  }
}
