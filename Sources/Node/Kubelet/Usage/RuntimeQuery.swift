import Logging

/// A runtime call that must not delay or fail a metrics page.
///
/// At most one call is in flight. Callers wait until `patience` after its start and then get the
/// last successful result.
actor RuntimeQuery<Value: Sendable> {
  struct Result: Sendable {
    /// Nil until a call has succeeded.
    var value: Value?
    /// False if the latest call failed or is overdue.
    var isCurrent: Bool
  }

  private let logInterval: Duration = .seconds(60)
  private let name: String
  private let patience: Duration
  private let logger: Logger
  private let call: @Sendable () async throws -> Value
  private var result: Result = Result(value: nil, isCurrent: false)
  /// Set while a call is in flight; finishes with the call or when `patience` runs out.
  private var timer: Task<Void, Never>?
  private var lastWarning: ContinuousClock.Instant?

  init(
    _ name: String, patience: Duration, logger: Logger,
    call: @escaping @Sendable () async throws -> Value
  ) {
    self.name = name
    self.patience = patience
    self.logger = logger
    self.call = call
  }

  func latest() async -> Result {
    await (timer ?? start()).value
    return result
  }

  private func start() -> Task<Void, Never> {
    let timer = Task {
      try? await Task.sleep(for: patience)
      if !Task.isCancelled { fail("is taking longer than \(patience)") }
    }
    self.timer = timer
    Task {
      do {
        result = Result(value: try await call(), isCurrent: true)
      } catch {
        fail("failed: \(error)")
      }
      self.timer = nil
      timer.cancel()
    }
    return timer
  }

  private func fail(_ cause: String) {
    result.isCurrent = false
    let now = ContinuousClock.now
    if let lastWarning, now - lastWarning < logInterval { return }
    lastWarning = now
    logger.warning(
      "\(name) \(cause); metrics use its last result; if this persists, check the runtime's log")
  }
}
