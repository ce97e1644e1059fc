import Synchronization

/// Warnings of one call, each once, in order.
public final class WarningCollector: Sendable {
  /// More have no room, however short they are.
  static let maximumCount = 400
  /// Upstream's bounds, in characters: on all of them, and on each once they are too many.
  private static let maximumTotal = 4096
  private static let maximumLength = 256

  private let messages = Mutex<[String]>([])

  public init() {}

  public var all: [String] { messages.withLock { $0 } }

  public func add(_ message: String) {
    // A header can't say it.
    guard !message.isEmpty, message.unicodeScalars.allSatisfy({ !Self.isControl($0) }) else {
      return
    }
    messages.withLock { messages in
      if messages.count < Self.maximumCount, !messages.contains(message) {
        messages.append(message)
      }
    }
  }

  private static func isControl(_ scalar: Unicode.Scalar) -> Bool {
    scalar.value < 0x20 || (0x7F..<0xA0).contains(scalar.value)
  }

  /// As headers have them: all as they are, or as many as fit of all cut short.
  package var shown: [String] {
    let all = all
    let length = all.reduce(0) { $0 + $1.unicodeScalars.count }
    guard length > Self.maximumTotal else { return all }
    var written = 0
    var shown: [String] = []
    for message in all where written < Self.maximumTotal {
      let text = String(String.UnicodeScalarView(message.unicodeScalars.prefix(Self.maximumLength)))
      written += text.unicodeScalars.count
      shown.append(text)
    }
    return shown
  }
}
