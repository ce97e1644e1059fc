import AdaptiveTimeout
import Foundation

/// The time limit of a wait. It restarts with progress, and grows while the API is slow. Pure.
public struct ProgressDeadline: Sendable {
  /// No wait exceeds this multiple of its limit.
  private static let largestFactor: Int = 10

  private let limit: Duration
  /// In thousandths of `limit`, so that each second of response time stands for two limits.
  private var scale: AdaptiveTimeout = AdaptiveTimeout(
    minimum: 1_000, maximum: ProgressDeadline.largestFactor * 1_000)
  private var mostWork: Int?
  private var lastProgress: Duration = .zero

  /// - Parameter limit: The time without progress that a healthy system gets.
  public init(limit: Duration) { self.limit = limit }

  /// Records the duration of a successful request.
  public mutating func observe(responseTime: Duration) {
    scale.observe(Int(responseTime / .milliseconds(1)))
  }

  /// - Parameters:
  ///   - elapsed: The time since the wait began.
  ///   - work: A measure of the work done so far. Only a new maximum counts as progress.
  public mutating func isExpired(at elapsed: Duration, work: Int = 0) -> Bool {
    if let mostWork, work > mostWork { lastProgress = elapsed }
    mostWork = max(work, mostWork ?? work)
    return elapsed >= min(lastProgress + limit * scale.value / 1_000, limit * Self.largestFactor)
  }
}

extension ProgressDeadline {
  /// Returns the bytes in a replica's directory, which grow while it bootstraps or catches up.
  public static func work(inReplica directory: String) -> Int {
    let paths = (try? FileManager.default.subpathsOfDirectory(atPath: directory)) ?? []
    return paths.reduce(0) { sum, path in
      var status = stat()
      return lstat("\(directory)/\(path)", &status) == 0 ? sum + status.st_size : sum
    }
  }
}
