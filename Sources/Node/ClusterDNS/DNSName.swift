/// A domain name, without the empty label of the root. Compares without regard to the case of
/// ASCII letters (RFC 4343), and keeps it.
public struct DNSName: Sendable, Hashable, CustomStringConvertible {
  /// Bounds of RFC 1035, section 2.3.4: of a label, and of a name as it stands in a message.
  static let maximumLabelBytes = 63
  static let maximumBytes = 255

  let labels: [[UInt8]]

  static let root = DNSName(unchecked: [])

  private init(unchecked labels: [[UInt8]]) { self.labels = labels }

  /// Nil where a label is empty or too long, or the whole is.
  init?(labels: [[UInt8]]) {
    guard labels.allSatisfy({ (1...Self.maximumLabelBytes).contains($0.count) }),
      labels.reduce(1, { $0 + $1.count + 1 }) <= Self.maximumBytes
    else { return nil }
    self.labels = labels
  }

  /// Reads `example.com` or `example.com.`; nil for what is no name.
  public init?(_ text: String) {
    let text = text.hasSuffix(".") ? text.dropLast() : text[...]
    if text.isEmpty {
      self = .root
      return
    }
    self.init(
      labels: text.utf8.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false).map {
        Array($0)
      })
  }

  /// This name below another; nil where that is too long.
  func below(_ parent: DNSName) -> DNSName? { DNSName(labels: labels + parent.labels) }

  /// The labels in front of `parent`, in lower case; nil where this name is not in that domain.
  /// Bytes that are no text become what no Kubernetes name holds.
  func relative(to parent: DNSName) -> [String]? {
    let count = labels.count - parent.labels.count
    guard count >= 0, zip(labels[count...], parent.labels).allSatisfy(Self.isSame) else {
      return nil
    }
    return labels[..<count].map { String(decoding: $0.map(Self.lowercase), as: UTF8.self) }
  }

  /// Without its first label; nil for the root.
  var parent: DNSName? { labels.isEmpty ? nil : DNSName(unchecked: Array(labels.dropFirst())) }

  private static func lowercase(_ byte: UInt8) -> UInt8 {
    (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains(byte) ? byte | 0x20 : byte
  }

  private static func isSame(_ left: [UInt8], _ right: [UInt8]) -> Bool {
    left.count == right.count && zip(left, right).allSatisfy { lowercase($0) == lowercase($1) }
  }

  public static func == (left: DNSName, right: DNSName) -> Bool {
    left.labels.count == right.labels.count && zip(left.labels, right.labels).allSatisfy(isSame)
  }

  public func hash(into hasher: inout Hasher) {
    for label in labels {
      hasher.combine(label.count)
      for byte in label { hasher.combine(Self.lowercase(byte)) }
    }
  }

  /// With the dot of the root; bytes that can't be printed as in RFC 1035, section 5.1.
  public var description: String {
    if labels.isEmpty { return "." }
    var text = ""
    for label in labels {
      for byte in label {
        switch byte {
        case UInt8(ascii: "."), UInt8(ascii: "\\"): text += "\\" + String(UnicodeScalar(byte))
        case 0x21...0x7E: text.unicodeScalars.append(UnicodeScalar(byte))
        default: text += "\\" + String(String(1000 + Int(byte)).dropFirst())
        }
      }
      text += "."
    }
    return text
  }
}
