import Synchronization

/// Allocates the addresses of pods that do not run.
package final class HollowAddresses: Sendable {
  private let next: Mutex<Int>

  /// - Parameter offset: The number of addresses to skip.
  package init(offset: Int = 0) { next = Mutex(offset) }

  /// From the range for carriers' own use (RFC 6598), which no pod or service range overlaps
  /// by accident: four million, then over again.
  package func take() -> String {
    let number = next.withLock { number in
      number = (number + 1) % (1 << 22)
      return number
    }
    return "100.\(64 + number >> 16).\(number >> 8 & 255).\(number & 255)"
  }
}
