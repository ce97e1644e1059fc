/// The pauses between a client's attempts to reach the API servers.
///
/// A refused or lost connection costs a server nothing, and another one may be ready, so the caller
/// chooses that backoff. A timeout or a 429 shows an overload, which a prompt retry would sustain.
/// Only `wait` and `retry` use a clock and randomness.
public struct RetryPolicy: Sendable {
  public enum Failure: Sendable, Hashable {
    case unreachable
    case overloaded(retryAfterSeconds: Int = 0)

    /// Classifies the error of a request.
    public init(_ error: any Error) {
      switch error {
      case let status as APIStatus where status.code == 429:
        self = .overloaded(retryAfterSeconds: status.retryAfterSeconds)
      // With Retry-After, a timeout is that of a replica that lags behind the client.
      case let status as APIStatus
      where status.reason == "Timeout" && status.retryAfterSeconds == 0:
        self = .overloaded()
      default: self = .unreachable
      }
    }
  }

  /// The first and the longest pause of a client-go reflector.
  public static let overloadMilliseconds: ClosedRange<Int64> = 800...30_000

  /// Caps the backoff after an overload, and the server's Retry-After; 0 for no pause.
  public var overloadLimitMilliseconds: Int64
  private var unreachable: Backoff
  private var overloaded: Backoff = Backoff(
    initialMilliseconds: RetryPolicy.overloadMilliseconds.lowerBound,
    maximumMilliseconds: RetryPolicy.overloadMilliseconds.upperBound)

  /// - Parameter unreachableMilliseconds: The first and the longest pause without an overload.
  public init(
    unreachableMilliseconds: ClosedRange<Int64> = 50...5_000,
    overloadLimitMilliseconds: Int64 = RetryPolicy.overloadMilliseconds.upperBound
  ) {
    unreachable = Backoff(
      initialMilliseconds: unreachableMilliseconds.lowerBound,
      maximumMilliseconds: unreachableMilliseconds.upperBound)
    self.overloadLimitMilliseconds = overloadLimitMilliseconds
  }

  /// Counts a failure and returns its pause in milliseconds.
  ///
  /// - Parameter jitter: From 0 to 1. It shortens a backoff, and lengthens a Retry-After, by up to
  ///   a half.
  public mutating func next(after failure: Failure, jitter: Double) -> Int64 {
    guard case .overloaded(let seconds) = failure else { return unreachable.next(jitter: jitter) }
    let limit = Double(overloadLimitMilliseconds)
    let backoff = min(Double(overloaded.next()), limit)
    let requested = min(Double(seconds) * 1_000, limit)
    return Int64(max(backoff * (0.5 + jitter / 2), requested * (1 + jitter / 2)))
  }

  /// Records a success.
  public mutating func reset() {
    unreachable.reset()
    overloaded.reset()
  }

  /// Counts a failure and sleeps for its pause. Throws if the task is cancelled.
  public mutating func wait(after failure: Failure) async throws {
    try await Task.sleep(for: .milliseconds(next(after: failure, jitter: .random(in: 0..<1))))
  }

  /// Repeats `attempt` until it succeeds or the task is cancelled.
  public func retry(_ attempt: () async throws -> Void, onFailure: (any Error) -> Void) async {
    var policy = self
    while !Task.isCancelled {
      do { return try await attempt() } catch {
        onFailure(error)
        try? await policy.wait(after: Failure(error))
      }
    }
  }
}
