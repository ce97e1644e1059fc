/// The error of a wait that timed out.
public struct WaitTimeout: Error, CustomStringConvertible {
  public var description: String

  public init(_ description: String) { self.description = description }
}

/// The limit only ends a failing test, so it is generous enough for a loaded machine.
private let timeout: Duration = .seconds(120)

/// Polls a state that announces no change, until `value` returns one.
///
/// - Throws: `WaitTimeout` with `expectation` and the caller's location, or the error of `value`.
public func poll<Value>(
  _ expectation: @autoclosure () -> String, file: String = #fileID, line: Int = #line,
  isolation: isolated (any Actor)? = #isolation, _ value: () async throws -> Value?
) async throws -> Value {
  let deadline = ContinuousClock.now + timeout
  var interval = Duration.milliseconds(2)
  while true {
    // Read first: one sleep can outlast the limit, and the last attempt must come after it.
    let isLast = ContinuousClock.now >= deadline
    if let value = try await value() { return value }
    if isLast { throw WaitTimeout("\(file):\(line): timed out waiting for: \(expectation())") }
    try await Task.sleep(for: interval)
    interval = min(interval + .milliseconds(1), .milliseconds(50))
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
