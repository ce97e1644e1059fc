/// What a client wants to know.
public struct DNSQuestion: Sendable, Hashable {
  /// The class IN.
  static let internet: UInt16 = 1

  public var name: DNSName
  public var type: DNSRecordType
  public var recordClass: UInt16

  public init(name: DNSName, type: DNSRecordType, recordClass: UInt16 = 1) {
    self.name = name
    self.type = type
    self.recordClass = recordClass
  }
}

/// How an answer ends (RFC 1035, section 4.1.1; RFC 6891, section 9).
public enum DNSResponseCode: UInt16, Sendable {
  case noError = 0
  case formatError = 1
  case serverFailure = 2
  case nameError = 3
  case notImplemented = 4
  case refused = 5
  case badVersion = 16
}

/// A client's message, as far as an answer depends on it.
public struct DNSQuery: Sendable, Hashable {
  /// What EDNS says (RFC 6891).
  struct Extension: Sendable, Hashable {
    /// What the client can take over UDP.
    var payloadBytes: UInt16
    var version: UInt8
    /// The bit DO of RFC 3225, which an answer repeats.
    var wantsSignatures: Bool
  }

  /// Bits of the header's second word.
  enum Flag {
    static let response: UInt16 = 0x8000
    static let operation: UInt16 = 0x7800
    static let authoritative: UInt16 = 0x0400
    static let truncated: UInt16 = 0x0200
    static let recursionDesired: UInt16 = 0x0100
    static let recursionAvailable: UInt16 = 0x0080
    static let checkingDisabled: UInt16 = 0x0010
  }

  static let headerBytes = 12

  var id: UInt16
  var flags: UInt16
  /// Nil where it could not be read, or there is more than one.
  var question: DNSQuestion?
  var edns: Extension?
  /// Why the query can't be answered; `noError` where it can.
  var problem = DNSResponseCode.noError

  /// Nil for what gets no answer at all: too short for a header, or itself an answer, so that two
  /// servers never talk to each other for ever.
  init?(_ bytes: [UInt8]) {
    var reader = DNSReader(bytes)
    do {
      id = try reader.uint16()
      flags = try reader.uint16()
      let questions = try reader.uint16()
      let others = [try reader.uint16(), try reader.uint16()]
      let additional = try reader.uint16()
      guard flags & Flag.response == 0 else { return nil }
      guard flags & Flag.operation == 0 else {
        problem = .notImplemented
        return
      }
      guard questions == 1, others == [0, 0] else {
        problem = .formatError
        return
      }
      do {
        let name = try reader.name()
        question = DNSQuestion(
          name: name, type: DNSRecordType(rawValue: try reader.uint16()),
          recordClass: try reader.uint16())
        for _ in 0..<additional { try readAdditional(&reader) }
      } catch {
        problem = .formatError
      }
    } catch {
      return nil
    }
  }

  private mutating func readAdditional(_ reader: inout DNSReader) throws(DNSReader.Malformed) {
    let name = try reader.name()
    let type = DNSRecordType(rawValue: try reader.uint16())
    let payload = try reader.uint16()
    let more = try reader.uint32()
    _ = try reader.data(Int(try reader.uint16()))
    guard type == .opt else { return }
    guard edns == nil, name == .root else { throw DNSReader.Malformed() }
    edns = Extension(
      payloadBytes: payload, version: UInt8(more >> 16 & 0xFF),
      wantsSignatures: more & 0x8000 != 0)
    if edns?.version != 0 { problem = .badVersion }
  }

  /// How long an answer over UDP may be. RFC 6891, section 6.2.3, makes less than 512 mean 512.
  var maximumDatagramBytes: Int { Self.maximumDatagramBytes(edns) }

  static func maximumDatagramBytes(_ edns: Extension?) -> Int {
    min(max(Int(edns?.payloadBytes ?? 512), 512), Self.largestDatagramBytes)
  }

  /// More would be lost with any fragment of it.
  private static let largestDatagramBytes = 4096
}
