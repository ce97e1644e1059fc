/// Writes the parts of a message; a name that stood there before becomes a pointer.
struct DNSWriter {
  private(set) var bytes: [UInt8] = []
  private var places: [DNSName: Int] = [:]

  mutating func write(_ value: UInt8) { bytes.append(value) }

  mutating func write(_ value: UInt16) {
    bytes.append(UInt8(value >> 8))
    bytes.append(UInt8(value & 0xFF))
  }

  mutating func write(_ value: UInt32) {
    write(UInt16(value >> 16))
    write(UInt16(value & 0xFFFF))
  }

  mutating func write(_ name: DNSName, compressed: Bool = true) {
    var rest = name
    while let label = rest.labels.first, let parent = rest.parent {
      if compressed, let place = places[rest] {
        write(0xC000 | UInt16(place))
        return
      }
      // A pointer has 14 bits.
      if bytes.count < 0x4000 { places[rest] = places[rest] ?? bytes.count }
      write(UInt8(label.count))
      bytes += label
      rest = parent
    }
    write(UInt8(0))
  }

  mutating func write(_ record: DNSRecord) {
    write(record.name)
    write(record.type.rawValue)
    write(DNSQuestion.internet)
    write(record.ttlSeconds)
    let start = bytes.count
    write(UInt16(0))
    switch record.value {
    case .address(let address): bytes += address
    case .canonicalName(let name), .nameServer(let name), .pointer(let name): write(name)
    case .text(let texts):
      for text in texts {
        let text = text.utf8.prefix(255)
        write(UInt8(text.count))
        bytes += text
      }
    case .service(let priority, let weight, let port, let target):
      write(priority)
      write(weight)
      write(port)
      // RFC 2782 allows no pointer here.
      write(target, compressed: false)
    case .authority(let authority):
      write(authority.primary)
      write(authority.mailbox)
      for number in [
        authority.serial, authority.refreshSeconds, authority.retrySeconds,
        authority.expireSeconds, authority.minimumSeconds,
      ] {
        write(number)
      }
    }
    let count = UInt16(clamping: bytes.count - start - 2)
    bytes[start] = UInt8(count >> 8)
    bytes[start + 1] = UInt8(count & 0xFF)
  }

  /// Takes back what was written since `bytes` had `count` elements.
  mutating func cut(to count: Int) {
    bytes.removeLast(bytes.count - count)
    places = places.filter { $0.value < count }
  }

  mutating func replace(_ value: UInt16, at place: Int) {
    bytes[place] = UInt8(value >> 8)
    bytes[place + 1] = UInt8(value & 0xFF)
  }
}
