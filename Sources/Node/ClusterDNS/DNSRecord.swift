/// The type of a record, as a question asks for it. Numbers of IANA's registry "DNS Parameters".
public struct DNSRecordType: RawRepresentable, Sendable, Hashable {
  public var rawValue: UInt16

  public init(rawValue: UInt16) { self.rawValue = rawValue }

  static let a = Self(rawValue: 1)
  static let ns = Self(rawValue: 2)
  static let cname = Self(rawValue: 5)
  static let soa = Self(rawValue: 6)
  static let ptr = Self(rawValue: 12)
  static let txt = Self(rawValue: 16)
  static let aaaa = Self(rawValue: 28)
  static let srv = Self(rawValue: 33)
  static let opt = Self(rawValue: 41)
}

/// One record of the class IN.
public struct DNSRecord: Sendable, Hashable {
  public enum Value: Sendable, Hashable {
    /// 4 bytes of an A record or 16 of an AAAA record.
    case address([UInt8])
    case canonicalName(DNSName)
    case nameServer(DNSName)
    case pointer(DNSName)
    /// Each at most 255 bytes.
    case text([String])
    /// RFC 2782.
    case service(priority: UInt16, weight: UInt16, port: UInt16, target: DNSName)
    case authority(DNSAuthority)
  }

  public var name: DNSName
  public var ttlSeconds: UInt32
  public var value: Value

  public init(name: DNSName, ttlSeconds: UInt32, value: Value) {
    self.name = name
    self.ttlSeconds = ttlSeconds
    self.value = value
  }

  var type: DNSRecordType {
    switch value {
    case .address(let bytes): bytes.count == 16 ? .aaaa : .a
    case .canonicalName: .cname
    case .nameServer: .ns
    case .pointer: .ptr
    case .text: .txt
    case .service: .srv
    case .authority: .soa
    }
  }
}

/// What a SOA record says of a zone (RFC 1035, section 3.3.13).
public struct DNSAuthority: Sendable, Hashable {
  public var primary: DNSName
  public var mailbox: DNSName
  public var serial: UInt32
  public var refreshSeconds: UInt32
  public var retrySeconds: UInt32
  public var expireSeconds: UInt32
  /// For how long a client may remember that something is not there (RFC 2308, section 4).
  public var minimumSeconds: UInt32
}
