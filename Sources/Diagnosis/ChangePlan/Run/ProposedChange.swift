/// The files or the command of `plan` and `try`.
public struct ProposedChange: Sendable {
  public enum Content: Sendable {
    case manifests(PlanManifests)
    case command([String], contexts: ForkContexts, isolation: Isolation)
  }

  public var content: Content
  /// The value of `-n`.
  public var namespace: String?
  /// Nil if a command inherits standard input.
  public var input: RepeatableInput?

  public init(_ content: Content, namespace: String?) {
    (self.content, self.namespace) = (content, namespace)
  }

  /// Nil for manifests.
  public var isolation: Isolation? {
    guard case .command(_, _, let isolation) = content else { return nil }
    return isolation
  }
}
