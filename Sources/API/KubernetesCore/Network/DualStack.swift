/// A value that belongs to one IP family.
public protocol DualStackElement: Sendable, Hashable, CustomStringConvertible {
  var family: IPFamily { get }

  /// Parses the form that configuration files and flags require.
  init?(strict text: String)
}

/// One value, or two of different families. The first is of the primary family.
public struct DualStack<Element: DualStackElement>: Sendable, Hashable {
  public let primary: Element
  public let secondary: Element?

  public init(_ primary: Element) {
    self.primary = primary
    secondary = nil
  }

  /// Returns nil unless there is one element, or one of each family.
  public init?(_ elements: [Element]) {
    guard let first = elements.first, Set(elements.map(\.family)).count == elements.count
    else { return nil }
    primary = first
    secondary = elements.dropFirst().first
  }

  /// Parses one value, or two separated by a comma. Spaces around a value are ignored.
  public init?(parsing text: String) {
    let parts = text.split(separator: ",", maxSplits: 2, omittingEmptySubsequences: false)
    let elements = parts.compactMap { part -> Element? in
      let words = part.split(separator: " ")
      return words.count == 1 ? Element(strict: String(words[0])) : nil
    }
    guard elements.count == parts.count else { return nil }
    self.init(elements)
  }

  public var families: [IPFamily] { map(\.family) }

  public subscript(family: IPFamily) -> Element? { first { $0.family == family } }
}

extension DualStack: RandomAccessCollection {
  public var startIndex: Int { 0 }
  public var endIndex: Int { secondary == nil ? 1 : 2 }

  public subscript(position: Int) -> Element {
    precondition(position >= startIndex && position < endIndex, "index out of range")
    return position == 0 ? primary : secondary ?? primary
  }
}

extension DualStack: CustomStringConvertible {
  /// The values separated by a comma, as `init(parsing:)` reads them.
  public var description: String { map(\.description).joined(separator: ",") }
}

/// At most one range per family, such as the pod ranges of a cluster.
public typealias IPRanges = DualStack<IPRange>
/// At most one address per family, such as the addresses of a node.
public typealias IPAddresses = DualStack<IPAddress>

extension DualStack where Element == IPRange {
  /// Returns whether a range overlaps the range of the same family in `other`.
  public func overlaps(_ other: IPRanges) -> Bool {
    contains { range in other.contains { $0.overlaps(range) } }
  }

  /// Returns whether each range of `other` is inside the range of its family.
  public func covers(_ other: IPRanges) -> Bool {
    other.allSatisfy { self[$0.family]?.contains($0) ?? false }
  }

  /// Returns the address `offset` after the first of each range; nil if one is too small.
  public func addresses(at offset: Int) -> IPAddresses? {
    let addresses = compactMap { $0.address(at: offset) }
    return addresses.count == count ? IPAddresses(addresses) : nil
  }
}
