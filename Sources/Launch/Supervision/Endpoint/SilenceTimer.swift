import NIOCore
import Synchronization

/// Reports a server as silent while its response is overdue. The request stays in flight, so that
/// a late response counts, and costs no further TLS handshake.
struct SilenceTimer: Sendable {
  private final class Pending: Sendable {
    let state: Mutex<(timer: Scheduled<Void>?, isOver: Bool)> = Mutex((nil, false))
  }

  let eventLoop: any EventLoop
  /// Returns the milliseconds until the first report.
  let timeout: @Sendable (_ isNewConnection: Bool) -> Int64
  /// Reports silence, and returns the milliseconds until the next report.
  let expire: @Sendable () -> Int64

  /// Runs `request`. No report follows its end.
  func run<Value>(isNewConnection: Bool, _ request: () async -> Value) async -> Value {
    let pending = Pending()
    let first = timeout(isNewConnection)
    pending.state.withLock { $0.timer = schedule(in: first, pending) }
    let value = await request()
    pending.state.withLock { exchange(&$0, with: (nil, true)) }.timer?.cancel()
    return value
  }

  private func schedule(in milliseconds: Int64, _ pending: Pending) -> Scheduled<Void> {
    eventLoop.scheduleTask(in: .milliseconds(milliseconds)) {
      pending.state.withLock { state in
        if !state.isOver { state.timer = schedule(in: expire(), pending) }
      }
    }
  }
}
