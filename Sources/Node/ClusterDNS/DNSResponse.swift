/// An answer to a query.
public struct DNSResponse: Sendable, Hashable {
  var code: DNSResponseCode = .noError
  var isAuthoritative = false
  var answers: [DNSRecord] = []
  var authorities: [DNSRecord] = []
  /// What the client will want to know next; left out where there is no room.
  var additional: [DNSRecord] = []

  /// What this server takes over UDP: it fits into every network's packets (DNS Flag Day 2020).
  private static let payloadBytes: UInt16 = 1232

  /// The message. Where it would exceed `limit` bytes, records are left out from the end, and the
  /// client is told to ask over TCP if an answer is among them.
  func bytes(to query: DNSQuery, limit: Int) -> [UInt8] {
    var writer = DNSWriter()
    typealias Flag = DNSQuery.Flag
    var flags = Flag.response | Flag.recursionAvailable | code.rawValue & 0xF
    flags |=
      query.flags & (Flag.operation | Flag.recursionDesired | Flag.checkingDisabled)
    if isAuthoritative { flags |= Flag.authoritative }
    writer.write(query.id)
    writer.write(flags)
    for _ in 0..<4 { writer.write(UInt16(0)) }
    if let question = query.question {
      writer.write(question.name)
      writer.write(question.type.rawValue)
      writer.write(question.recordClass)
      writer.replace(1, at: 4)
    }
    // The root, type, size, code, version and flags, and the length of no options.
    let room = limit - (query.edns == nil ? 0 : 11)
    var isFull = false
    for (records, place) in [(answers, 6), (authorities, 8), (additional, 10)] {
      var count: UInt16 = 0
      for record in records where !isFull && count < UInt16.max - 1 {
        let end = writer.bytes.count
        writer.write(record)
        if writer.bytes.count > room {
          writer.cut(to: end)
          isFull = true
          if place != 10 { writer.replace(flags | Flag.truncated, at: 2) }
        } else {
          count += 1
        }
      }
      writer.replace(count, at: place)
    }
    if let edns = query.edns {
      writer.write(DNSName.root)
      writer.write(DNSRecordType.opt.rawValue)
      writer.write(Self.payloadBytes)
      writer.write(UInt8(code.rawValue >> 4))
      writer.write(UInt8(0))
      writer.write(UInt16(edns.wantsSignatures ? 0x8000 : 0))
      writer.write(UInt16(0))
      writer.replace(UInt16(writer.bytes[10]) << 8 | UInt16(writer.bytes[11]) + 1, at: 10)
    }
    return writer.bytes
  }
}
