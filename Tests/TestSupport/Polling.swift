/// The error of a wait that timed out.
public struct WaitTimeout: Error, CustomStringConvertible {
  public var description: String

  public init(_ description: String) { self.description = description }
}

/// The limit and the pauses of every wait in the tests.
public struct Wait: Sendable {
  /// The limit of one step. It only ends a failing test, so it is generous enough for a loaded
  /// machine.
  public static let limitSeconds: Double = 300
  /// The same limit for kubectl.
  public static let flag: String = "--timeout=\(Int(limitSeconds))s"

  private let start: ContinuousClock.Instant = .now
  private let pauses: ClosedRange<Duration>
  private var isLast: Bool = false

  public init(pauses: ClosedRange<Duration> = .milliseconds(2) ... .milliseconds(100)) {
    self.pauses = pauses
  }

  /// Returns the pause before the next attempt, or nil once an attempt has begun after the limit.
  /// The pauses grow, because attempts cost CPU time, which delays the awaited event.
  public mutating func nextPause() -> Duration? {
    guard !isLast else { return nil }
    let elapsed = ContinuousClock.now - start
    isLast = elapsed >= .seconds(Self.limitSeconds)
    return min(max(elapsed / 8, pauses.lowerBound), pauses.upperBound)
  }
}

/// Polls a state that announces no change, until `value` returns one.
///
/// - Throws: `WaitTimeout` with `expectation` and the caller's location, or the error of `value`.
public func poll<Value>(
  _ expectation: @autoclosure () -> String, file: String = #fileID, line: Int = #line,
  isolation: isolated (any Actor)? = #isolation, _ value: () async throws -> Value?
) async throws -> Value {
  var wait = Wait()
  while true {
    if let value = try await value() { return value }
    guard let pause = wait.nextPause() else {
      throw WaitTimeout("\(file):\(line): timed out waiting for: \(expectation())")
    }
    try await Task.sleep(for: pause)
  }
}

/// Polls until `isMet` returns true.
public func eventually(
  _ expectation: @autoclosure () -> String = "a condition", file: String = #fileID,
  line: Int = #line, isolation: isolated (any Actor)? = #isolation,
  _ isMet: () async throws -> Bool
) async throws {
  _ = try await poll(expectation(), file: file, line: line) { try await isMet() ? true : nil }
}

/// Polls until `check` holds. A timeout includes the last observed state.
public func eventuallyObserved(
  _ expectation: String, file: String = #fileID, line: Int = #line,
  isolation: isolated (any Actor)? = #isolation, _ check: () async throws -> (Bool, seen: String)
) async throws {
  var last = ""
  do {
    try await eventually(expectation, file: file, line: line) {
      let (holds, seen) = try await check()
      last = seen
      return holds
    }
  } catch let error as WaitTimeout {
    throw WaitTimeout("\(error); last observed: \(last)")
  }
}
