/// An upstream response that may be reused, with the positions of its TTLs.
struct CacheableResponse: Sendable {
  static let maximumSeconds: UInt32 = 3_600
  /// Short, so that a name which was just created soon resolves.
  static let maximumNegativeSeconds: UInt32 = 30

  /// The lowest TTL of its records, within the limits above; at least 1.
  let lifetimeSeconds: UInt32
  private let answer: DNSAnswer
  private let ttls: [(offset: UInt16, seconds: UInt32)]

  /// Returns nil for an error, a truncated or malformed message, a TTL of zero, and a negative
  /// response without an SOA record (RFC 2308, section 5).
  init?(_ answer: DNSAnswer, to question: DNSQuestion) {
    let codes = [DNSResponseCode.noError.rawValue, DNSResponseCode.nameError.rawValue]
    guard codes.contains(answer.code), !answer.isTruncated, answer.bytes.count <= UInt16.max,
      let scan = try? Self.scan(answer.bytes, question: question)
    else { return nil }
    let isNegative = answer.code != DNSResponseCode.noError.rawValue || !scan.hasAnswer
    guard !isNegative || scan.hasSOA else { return nil }
    let limit = isNegative ? Self.maximumNegativeSeconds : Self.maximumSeconds
    lifetimeSeconds = scan.ttls.reduce(limit) { min($0, $1.seconds) }
    guard lifetimeSeconds > 0 else { return nil }
    self.answer = answer
    ttls = scan.ttls
  }

  /// Returns the response with its TTLs reduced, and with the letter case of `question`, which
  /// clients may randomize and compare.
  ///
  /// - Parameter seconds: Less than `lifetimeSeconds`.
  func aged(by seconds: UInt32, for question: DNSQuestion) -> DNSAnswer {
    var result = answer
    let name = Self.wireForm(question.name)
    result.bytes.replaceSubrange(
      DNSQuery.headerBytes..<DNSQuery.headerBytes + name.count, with: name)
    for ttl in ttls {
      for (index, shift) in [24, 16, 8, 0].enumerated() {
        result.bytes[Int(ttl.offset) + index] = UInt8((ttl.seconds - seconds) >> shift & 0xFF)
      }
    }
    return result
  }

  private struct Scan {
    var ttls: [(offset: UInt16, seconds: UInt32)] = []
    /// Whether the answer section has a record of the requested type.
    var hasAnswer: Bool = false
    var hasSOA: Bool = false
  }

  private static func wireForm(_ name: DNSName) -> [UInt8] {
    var writer = DNSWriter()
    writer.write(name)
    return writer.bytes
  }

  private static func scan(_ bytes: [UInt8], question: DNSQuestion) throws(DNSReader.Malformed)
    -> Scan
  {
    var reader = DNSReader(bytes)
    _ = try reader.uint32()
    let questions = try reader.uint16()
    let answers = Int(try reader.uint16())
    let records = answers + Int(try reader.uint16()) + Int(try reader.uint16())
    // `aged` overwrites the name in place, so it must not be compressed.
    guard questions == 1, try reader.name() == question.name,
      reader.position == DNSQuery.headerBytes + wireForm(question.name).count
    else { throw DNSReader.Malformed() }
    _ = try reader.uint32()
    var scan = Scan()
    for index in 0..<records {
      _ = try reader.name()
      let type = DNSRecordType(rawValue: try reader.uint16())
      _ = try reader.uint16()
      let offset = UInt16(reader.position)
      var ttl = try reader.uint32()
      let data = try reader.data(Int(try reader.uint16()))
      guard type != .opt else {
        // This field of an OPT record begins with the upper bits of the response code.
        guard ttl >> 24 == 0 else { throw DNSReader.Malformed() }
        continue
      }
      // RFC 2181, section 8: a TTL with the highest bit set counts as zero.
      if ttl >> 31 != 0 { ttl = 0 }
      if index < answers {
        scan.hasAnswer = scan.hasAnswer || type == question.type
      } else if type == .soa {
        scan.hasSOA = true
        // The last field of the record limits the TTL of a negative response.
        ttl = min(ttl, data.suffix(4).reduce(0) { $0 << 8 | UInt32($1) })
      }
      scan.ttls.append((offset, ttl))
    }
    return scan
  }
}
