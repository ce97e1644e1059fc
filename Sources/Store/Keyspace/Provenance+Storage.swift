/// The stored form of a reason.
///
/// Version 1 of the log and the projection has no field for a reason, so it follows the user agent
/// after a NUL byte, which no HTTP header can contain. Earlier builds read both as the user agent.
extension Provenance {
  /// The most UTF-8 bytes of a reason that are stored.
  public static let maximumReasonBytes: Int = 256

  /// Creates a provenance from its stored strings.
  public init(
    user: String, impersonator: String, storedAgent: String, verb: String, subresource: String,
    cause: Revision = 0
  ) {
    self.init(
      user: user, impersonator: impersonator, agent: storedAgent, verb: verb,
      subresource: subresource, cause: cause)
    let bytes = storedAgent.utf8
    guard let separator = bytes.firstIndex(of: 0) else { return }
    agent = String(decoding: bytes[..<separator], as: UTF8.self)
    reason = String(decoding: bytes[separator...].dropFirst(), as: UTF8.self)
  }

  /// The user agent, followed by NUL and the reason if there is one.
  ///
  /// A NUL in the user agent becomes a space, so a user agent cannot supply a reason. A reason is
  /// truncated at a scalar boundary, and never makes a valid user agent exceed its limit.
  public var storedAgent: String {
    var stored = agent
    if agent.utf8.contains(0) {
      stored = String(decoding: agent.utf8.map { $0 == 0 ? 0x20 : $0 }, as: UTF8.self)
    }
    guard !reason.isEmpty else { return stored }
    var available = min(Self.maximumReasonBytes, TransactionLimits.textBytes - agent.utf8.count - 1)
    let kept = reason.unicodeScalars.prefix { scalar in
      available -= UTF8.width(scalar)
      return available >= 0
    }
    return kept.isEmpty ? stored : stored + "\0" + String(kept)
  }
}
