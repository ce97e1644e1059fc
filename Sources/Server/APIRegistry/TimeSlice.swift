import KubernetesCore

/// Lets a loop over many objects share the cooperative pool, and end when its client has left.
package struct TimeSlice {
  private static let length: Duration = .milliseconds(1)
  private static let bytesPerClockReading: Int = 64 << 10

  private var end: ContinuousClock.Instant = .now + Self.length
  private var bytes: Int = 0

  package init() {}

  /// Counts an object of `count` bytes, and returns whether the loop must call `yield`.
  package mutating func isOver(afterBytes count: Int) -> Bool {
    bytes += count
    guard bytes >= Self.bytesPerClockReading else { return false }
    bytes = 0
    return .now >= end
  }

  /// Lets other tasks run, and begins the next slice.
  ///
  /// - Throws: 504 if the task is cancelled.
  package mutating func yield() async throws(APIStatus) {
    await Task.yield()
    guard !Task.isCancelled else {
      throw APIStatus(code: 504, reason: "Timeout", message: "the request was cancelled")
    }
    self = TimeSlice()
  }
}
