/// A timeout that follows measurement, as TCP's retransmission timeout does (RFC 6298).
///
/// It rises at once to twice a measured duration, doubles on each expiry, and decays with faster
/// measurements. The caller chooses the unit, such as milliseconds or ticks. It is an estimate, so
/// only liveness may depend on it.
public struct AdaptiveTimeout: Sendable, Hashable {
  /// The timeout on a healthy system, and the initial value.
  public let minimum: Int
  /// The cap, which bounds the time to detect a silent failure.
  public let maximum: Int
  /// The current timeout, in `minimum...maximum`.
  public private(set) var value: Int

  public init(minimum: Int, maximum: Int) {
    precondition(0 < minimum && minimum <= maximum && maximum <= Int.max / 2)
    self.minimum = minimum
    self.maximum = maximum
    value = minimum
  }

  /// Records the duration of a success, even a late one. A shorter duration than before removes a
  /// quarter of the excess.
  public mutating func observe(_ duration: Int) {
    let target = max(minimum, min(maximum, 2 * min(max(0, duration), maximum)))
    value = target >= value ? target : value - (value - target + 3) / 4
  }

  /// Records that the timeout expired, so that the next attempt gets twice the time.
  public mutating func expire() { value = min(maximum, 2 * value) }

  /// Returns to the minimum, for when earlier measurements no longer apply.
  public mutating func reset() { value = minimum }
}
