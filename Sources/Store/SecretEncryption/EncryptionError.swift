/// A failure of key management. The description names the cause and the next step.
public struct EncryptionError: Error, Sendable, Hashable, CustomStringConvertible {
  public var description: String

  public init(_ description: String) { self.description = description }
}
