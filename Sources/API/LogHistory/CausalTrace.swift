import Keyspace

/// A chain of causes or a tree of effects. The first link is the requested change.
///
/// In a tree, a transaction that changed several objects has one link for each.
public struct CausalTrace: Sendable, Hashable {
  public struct Link: Sendable, Hashable {
    public enum Content: Sendable, Hashable {
      /// A change without its values.
      case change(Change)
      /// One or more consecutive writes that the caller may not see.
      case hidden
      case compacted
    }

    public var revision: Revision
    /// The revision of the link under which this one is shown; 0 for the first link.
    public var parent: Revision
    public var content: Content

    public var change: Change? {
      if case .change(let change) = content { change } else { nil }
    }
  }

  public var links: [Link]
  /// Whether a limit ended the search, so that more links may exist.
  public var isTruncated: Bool
}
