import NIOConcurrencyHelpers

/// Makes one system call in a row of them fail.
final class FailingCalls: Sendable {
  private struct State {
    var made = 0
    var failed: String?
  }

  private let number: Int
  private let code: Int32
  private let state = NIOLockedValueBox(State())

  /// - Parameter number: of the call that fails, from 1; 0: none.
  init(number: Int, code: Int32) {
    self.number = number
    self.code = code
  }

  /// Calls until now.
  var made: Int { state.withLockedValue { $0.made } }
  /// Which one failed.
  var failed: String? { state.withLockedValue { $0.failed } }

  /// The error number with which this call fails.
  func next(_ name: String) -> Int32? {
    state.withLockedValue { state in
      state.made += 1
      guard state.made == number else { return nil }
      state.failed = name
      return code
    }
  }
}
