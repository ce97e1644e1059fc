/// One run of a client program, as kubectl names it in `Kubectl-Command` and `Kubectl-Session`.
///
/// The log has no field for it, so it is stored as a comment at the end of the user agent:
/// `kubectl/v1.36.0 (linux/amd64) (kubectl apply; session=1b9d6bcd)`. Like the user agent, it is
/// the client's own claim.
public struct ClientSession: Sendable, Hashable {
  private static let separator: String = "; session="
  private static let maximumBytes: Int = 64

  /// The command without arguments, such as `kubectl rollout restart`; may be empty.
  public let command: String
  public let id: String

  /// Keeps only ASCII letters, digits, hyphens and spaces. Fails if nothing of `id` remains.
  public init?(command: String, id: String) {
    self.command = Self.sanitized(command)
    self.id = Self.sanitized(id)
    if self.id.isEmpty { return nil }
  }

  /// Returns the user agent with this session as its last comment.
  public func appended(to agent: String) -> String {
    "\(agent) (\(command)\(Self.separator)\(id))"
  }

  /// Removes the comment that `appended(to:)` added, and returns its session.
  static func extract(from agent: inout String) -> ClientSession? {
    let bytes = agent.utf8
    guard bytes.last == UInt8(ascii: ")"), let open = bytes.lastIndex(of: UInt8(ascii: "(")),
      bytes[..<open].last == UInt8(ascii: " ")
    else { return nil }
    let comment = bytes[open...].dropFirst().dropLast()
    let command = comment.prefix { $0 != UInt8(ascii: ";") }
    let rest = comment[command.endIndex...]
    guard rest.starts(with: separator.utf8),
      let session = ClientSession(
        command: String(decoding: command, as: UTF8.self),
        id: String(decoding: rest.dropFirst(separator.utf8.count), as: UTF8.self))
    else { return nil }
    agent = String(decoding: bytes[..<open].dropLast(), as: UTF8.self)
    return session
  }

  private static func sanitized(_ text: String) -> String {
    let kept = text.utf8.filter { byte in
      let character = Character(Unicode.Scalar(byte))
      return character.isASCII
        && (character.isLetter || character.isNumber || character == "-" || character == " ")
    }
    return String(decoding: kept.prefix(maximumBytes), as: UTF8.self)
  }
}
