import NIOCore
import NIOPosix
import Synchronization

/// Measures how long event loops take to get back to their sockets, which is how long a request
/// waits before any flow control sees it.
final class LoopLag: NIOEventLoopMetricsDelegate {
  private struct State {
    /// The start of the probe of each loop that has not finished its turn since.
    var probes: [ObjectIdentifier: NIODeadline] = [:]
    var longest: TimeAmount = .zero
  }

  private let state: Mutex<State> = Mutex(State())

  func processedTick(info: NIOEventLoopTickInfo) {
    state.withLock { state in
      guard !state.probes.isEmpty, let start = state.probes.removeValue(forKey: info.eventLoopID)
      else { return }
      state.longest = max(state.longest, info.endTime - start)
    }
  }

  /// Returns the longest wait of the probes since the last call, and starts the next ones.
  ///
  /// - Parameter group: Has this object as its metrics delegate.
  func sample(_ group: any EventLoopGroup) -> TimeAmount {
    let (now, loops) = (NIODeadline.now(), Array(group.makeIterator()))
    let lag = state.withLock { state in
      let open = now - (state.probes.values.min() ?? now)
      for id in loops.map({ ObjectIdentifier($0) }) where state.probes[id] == nil {
        state.probes[id] = now
      }
      return max(open, exchange(&state.longest, with: .zero))
    }
    // Wakes an idle loop.
    for loop in loops { loop.execute {} }
    return lag
  }
}
