/// Reads the parts of a message; whatever the bytes are, it ends or throws.
struct DNSReader {
  /// The bytes are no DNS message, or end too early.
  struct Malformed: Error {}

  let bytes: [UInt8]
  private(set) var position = 0

  init(_ bytes: [UInt8]) { self.bytes = bytes }

  mutating func byte() throws(Malformed) -> UInt8 {
    guard position < bytes.count else { throw Malformed() }
    defer { position += 1 }
    return bytes[position]
  }

  mutating func uint16() throws(Malformed) -> UInt16 {
    let high = try byte()
    return UInt16(high) << 8 | UInt16(try byte())
  }

  mutating func uint32() throws(Malformed) -> UInt32 {
    let high = try uint16()
    return UInt32(high) << 16 | UInt32(try uint16())
  }

  mutating func data(_ count: Int) throws(Malformed) -> [UInt8] {
    guard count <= bytes.count - position else { throw Malformed() }
    defer { position += count }
    return Array(bytes[position..<position + count])
  }

  /// A name that may go on at an earlier place of the message (RFC 1035, section 4.1.4). Each
  /// pointer must lead further back than all before it, so that none leads round in circles.
  mutating func name() throws(Malformed) -> DNSName {
    var labels: [[UInt8]] = []
    var total = 1
    var end: Int?
    var limit = position
    while true {
      let length = try byte()
      switch length {
      case 0:
        if let end { position = end }
        guard let name = DNSName(labels: labels) else { throw Malformed() }
        return name
      case 1...63:
        total += Int(length) + 1
        guard total <= DNSName.maximumBytes else { throw Malformed() }
        labels.append(try data(Int(length)))
      case 0xC0...:
        let target = Int(length & 0x3F) << 8 | Int(try byte())
        guard target < limit else { throw Malformed() }
        if end == nil { end = position }
        limit = target
        position = target
      default: throw Malformed()
      }
    }
  }

  /// A record; nil for one of a kind or class that nobody here reads.
  mutating func record() throws(Malformed) -> DNSRecord? {
    let name = try name()
    let type = DNSRecordType(rawValue: try uint16())
    let isInternet = try uint16() == DNSQuestion.internet
    let ttl = try uint32()
    let count = Int(try uint16())
    let end = position + count
    guard end <= bytes.count else { throw Malformed() }
    var value: DNSRecord.Value?
    switch type {
    case .a where count == 4, .aaaa where count == 16: value = .address(try data(count))
    case .cname: value = .canonicalName(try self.name())
    default: break
    }
    if value != nil, position != end { throw Malformed() }
    position = end
    guard isInternet, let value else { return nil }
    // RFC 2181, section 8: a TTL with the highest bit set counts as zero.
    return DNSRecord(name: name, ttlSeconds: ttl >> 31 == 0 ? ttl : 0, value: value)
  }
}
