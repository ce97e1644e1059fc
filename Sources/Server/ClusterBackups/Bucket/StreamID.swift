import Foundation

/// Names a stream: the backups of one unbranched history, in their own directory of the bucket.
///
/// A restored or recovered cluster starts a new stream in the same family, so it never shares an
/// object with the cluster it came from.
public struct StreamID: Sendable, Hashable, CustomStringConvertible {
  /// Common to all clusters that descend from one cluster.
  public let family: UInt32
  private let member: UInt64

  /// Creates a random ID, in the family of `parent` if there is one.
  public init(parent: StreamID?) {
    family = parent?.family ?? .random(in: 0 ... .max)
    member = .random(in: 0 ... .max)
  }

  public init?(_ text: some StringProtocol) {
    let parts = text.split(separator: "-")
    guard parts.count == 2, let family = UInt32(parts[0], radix: 16),
      let member = UInt64(parts[1], radix: 16)
    else { return nil }
    self.family = family
    self.member = member
    guard description == text else { return nil }
  }

  public var description: String { String(format: "%08x-%016lx", family, member) }
}
