import Logging
import NIOCore
import Synchronization

/// Logs that a listener cannot take connections, at most once in ten seconds.
public final class SaturationLog: Sendable {
  private static let interval = TimeAmount.seconds(10)

  private let listener: String
  private let write: @Sendable (String) -> Void
  private let state = Mutex((next: NIODeadline.distantPast, suppressed: 0))

  /// - Parameters:
  ///   - listener: The subject of each line, such as "the API server".
  ///   - write: Receives the lines. By default they are logged as warnings.
  public init(listener: String, write: (@Sendable (String) -> Void)? = nil) {
    self.listener = listener
    self.write = write ?? { Logger(label: "taffrail.listener").warning("\($0)") }
  }

  /// Reports a connection that was closed because `maximum` are open.
  ///
  /// - Parameter isFileLimit: Whether `maximum` results from the open file limit.
  public func rejected(maximum: Int, isFileLimit: Bool = false, now: NIODeadline = .now()) {
    report(now: now) {
      "rejecting connections at its limit of \(maximum); "
        + (isFileLimit ? Self.fileLimitAdvice : "look for clients that leak connections")
    }
  }

  /// Reports a failure of accept(2).
  public func acceptFailed(_ error: IOError, now: NIODeadline = .now()) {
    report(now: now) { "cannot accept connections: \(error); \(Self.fileLimitAdvice)" }
  }

  private static var fileLimitAdvice: String {
    "raise the hard open file limit (ulimit -Hn, or LimitNOFILE in systemd) and restart"
  }

  private func report(now: NIODeadline, _ cause: () -> String) {
    let suppressed = state.withLock { state -> Int? in
      guard now >= state.next else {
        state.suppressed += 1
        return nil
      }
      defer { state = (now + Self.interval, 0) }
      return state.suppressed
    }
    guard let suppressed else { return }
    let repeats = suppressed > 0 ? " (\(suppressed) more since the last report)" : ""
    write("\(listener) is saturated: \(cause())\(repeats)")
  }
}
