/// What another server answered.
struct DNSAnswer: Sendable, Hashable {
  /// The whole message, with the id of the question that it answers.
  var bytes: [UInt8]
  var code: UInt16
  var isTruncated: Bool

  /// Nil for what does not answer `question`, or is no message.
  init?(_ bytes: [UInt8], id: UInt16, question: DNSQuestion) {
    var reader = DNSReader(bytes)
    guard let received = try? reader.uint16(), received == id,
      let flags = try? reader.uint16(), flags & DNSQuery.Flag.response != 0,
      let questions = try? reader.uint16(), (try? reader.data(6)) != nil
    else { return nil }
    if questions > 0 {
      guard let name = try? reader.name(), name == question.name,
        let type = try? reader.uint16(), type == question.type.rawValue
      else { return nil }
    }
    self.bytes = bytes
    code = flags & 0xF
    isTruncated = flags & DNSQuery.Flag.truncated != 0
  }

  /// The same message as the answer to another query of the same question.
  func bytes(id: UInt16) -> [UInt8] {
    [UInt8(id >> 8), UInt8(id & 0xFF)] + bytes.dropFirst(2)
  }

  /// The response without records and with the TC flag, which makes the client retry over TCP.
  func truncated(to question: DNSQuestion) -> DNSAnswer {
    var result = self
    result.bytes = Array(bytes.prefix(4)) + question.query(id: 0, edns: nil).dropFirst(4)
    result.bytes[2] |= UInt8(DNSQuery.Flag.truncated >> 8)
    result.isTruncated = true
    return result
  }

  /// The addresses and aliases that it holds.
  var records: [DNSRecord] {
    var reader = DNSReader(bytes)
    var records: [DNSRecord] = []
    do {
      _ = try reader.uint32()
      let questions = try reader.uint16()
      let answers = try reader.uint16()
      _ = try reader.uint32()
      for _ in 0..<questions {
        _ = try reader.name()
        _ = try reader.uint32()
      }
      for _ in 0..<answers {
        if let record = try reader.record() { records.append(record) }
      }
    } catch {
      // What came before the damage is as good as ever.
    }
    return records
  }
}

extension DNSQuestion {
  /// A query for it, as a resolver takes it.
  ///
  /// - Parameter edns: of the client, so that the answer suits it.
  func query(id: UInt16, edns: DNSQuery.Extension?) -> [UInt8] {
    var writer = DNSWriter()
    writer.write(id)
    writer.write(DNSQuery.Flag.recursionDesired)
    for count: UInt16 in [1, 0, 0, edns == nil ? 0 : 1] { writer.write(count) }
    writer.write(name)
    writer.write(type.rawValue)
    writer.write(recordClass)
    if let edns {
      writer.write(DNSName.root)
      writer.write(DNSRecordType.opt.rawValue)
      writer.write(UInt16(DNSQuery.maximumDatagramBytes(edns)))
      writer.write(UInt32(edns.wantsSignatures ? 0x8000 : 0))
      writer.write(UInt16(0))
    }
    return writer.bytes
  }
}
