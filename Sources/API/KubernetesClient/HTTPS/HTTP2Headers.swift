import NIOHPACK
import NIOHTTP1

/// Converts between the heads of HTTP/1.1 and the header blocks of HTTP/2 (RFC 9113, section 8.3).
enum HTTP2Headers {
  /// Headers whose values rarely repeat, and would push the others out of the HPACK table.
  private static let unindexed: Set<String> = [
    "content-length", "taffrail-cause", "taffrail-reason",
  ]

  static func request(_ head: HTTPRequestHead) -> HPACKHeaders {
    var block = HPACKHeaders()
    block.reserveCapacity(head.headers.count + 3)
    block.add(name: ":method", value: head.method.rawValue)
    block.add(name: ":scheme", value: "https")
    block.add(name: ":authority", value: head.headers.first(name: "Host") ?? "")
    block.add(name: ":path", value: head.uri, indexing: .nonIndexable)
    for (name, value) in head.headers where name != "Host" {
      let name = name.lowercased()
      block.add(
        name: name, value: trimmed(value),
        indexing: unindexed.contains(name) ? .nonIndexable : .indexable)
    }
    return block
  }

  /// Returns nil for a block without a status, such as trailers.
  static func response(_ block: HPACKHeaders) -> HTTPAnswer? {
    guard let status = block.first(name: ":status").flatMap({ Int($0) }) else { return nil }
    let headers = block.compactMap { name, value, _ in
      name.utf8.first == UInt8(ascii: ":") ? nil : (name: name, value: value)
    }
    return HTTPAnswer(status: status, headers: headers, body: [], keepsAlive: true)
  }

  /// HTTP/1.1 ignores whitespace around a value, but HTTP/2 forbids it.
  private static func trimmed(_ value: String) -> String {
    var bytes = value.utf8[...]
    while bytes.first == 0x20 || bytes.first == 0x09 { bytes.removeFirst() }
    while bytes.last == 0x20 || bytes.last == 0x09 { bytes.removeLast() }
    return bytes.count == value.utf8.count ? value : String(decoding: bytes, as: UTF8.self)
  }
}
