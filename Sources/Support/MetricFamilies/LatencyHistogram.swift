/// How often something took how long, in buckets as Prometheus has them.
public struct LatencyHistogram: Sendable {
  /// For a disk's sync and for what memory does.
  public static let storeBounds = [
    0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 10,
  ]
  /// Those of kube-apiserver's `apiserver_request_duration_seconds`.
  public static let requestBounds = [
    0.005, 0.025, 0.05, 0.1, 0.2, 0.4, 0.6, 0.8, 1, 1.25, 1.5, 2, 3, 4, 5, 6, 8, 10, 15, 20, 30,
    45, 60,
  ]

  /// Upper bounds in seconds, growing; what is beyond the last has a bucket too.
  public let bounds: [Double]
  public private(set) var counts: [Int]
  public private(set) var sumSeconds: Double = 0

  public init(bounds: [Double] = LatencyHistogram.storeBounds) {
    self.bounds = bounds
    counts = Array(repeating: 0, count: bounds.count + 1)
  }

  /// Returns the bounds of Prometheus' `ExponentialBuckets`, with the same rounding.
  public static func exponentialBounds(from start: Double, factor: Double, count: Int) -> [Double] {
    Array(sequence(first: start) { $0 * factor }.prefix(count))
  }

  public var count: Int { counts.reduce(0, +) }

  /// Adds the observations of a histogram with the same bounds.
  public mutating func merge(_ other: LatencyHistogram) {
    precondition(bounds == other.bounds)
    sumSeconds += other.sumSeconds
    for (index, count) in other.counts.enumerated() { counts[index] += count }
  }

  public mutating func record(nanoseconds: UInt64) { record(Double(nanoseconds) / 1e9) }

  /// Records a value in the unit of the bounds, which need not be seconds.
  public mutating func record(_ value: Double) {
    sumSeconds += value
    var low = 0
    var high = bounds.count
    while low < high {
      let middle = (low + high) / 2
      if bounds[middle] < value { low = middle + 1 } else { high = middle }
    }
    counts[low] += 1
  }
}
