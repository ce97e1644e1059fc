/// The flow control window of an HTTP/2 stream or connection, for data from the server.
///
/// The client consumes data as it arrives, so the window bounds no buffer and no stream can use
/// up another's share. TCP slows the server when the client falls behind.
struct ReceiveWindow {
  static let defaultBytes: Int = 1 << 30

  private let target: Int
  private var left: Int
  /// Whether a WINDOW_UPDATE is written but still buffered; a second one could overflow.
  private var isRefilling: Bool = false

  init(bytes: Int) {
    target = bytes
    left = bytes
  }

  /// Records the window's size, and returns the increment to send once half of it is used.
  mutating func update(left bytes: Int) -> Int? {
    if bytes > left { isRefilling = false }
    left = bytes
    guard !isRefilling, left <= target / 2 else { return nil }
    isRefilling = true
    return target - left
  }
}
