import Logging
import Synchronization

/// A value built from files and rebuilt when one of them changes.
///
/// The files are checked when the value is used, not on a timer, so a suspended process never
/// resumes with stale credentials. A failed reload keeps the previous value: a certificate and its
/// key that are replaced one after the other take effect together.
public final class Reloading<Value: Sendable>: Sendable {
  private struct State {
    var value: Value
    /// The file versions of the latest load attempt; nil if unknown.
    var versions: [FileVersion]?
    var checked: ContinuousClock.Instant
    var hasFailed = false
  }

  /// The delay before a failed load of unchanged files is retried.
  private static var retryDelay: Duration { .seconds(1) }

  private let paths: [String]
  private let checkInterval: Duration
  private let load: @Sendable (_ previous: Value) throws -> Value
  private let state: Mutex<State>
  private let logger: Logger = Logger(label: "taffrail.certificates")

  /// Loads the value now.
  ///
  /// - Throws: The error of this first call of `load`.
  public init<Failure: Error>(
    paths: [String], load: @escaping @Sendable () throws(Failure) -> Value
  ) throws(Failure) {
    // Versions are read first, so that a change during the load causes another one.
    let versions = paths.map(FileVersion.init(path:))
    state = Mutex(State(value: try load(), versions: versions, checked: .now))
    self.paths = paths
    self.load = { _ in try load() }
    checkInterval = .zero
  }

  /// Starts with `initial`, which the first check replaces.
  ///
  /// - Parameter checkInterval: The minimum time between checks, for values used on every request.
  public init(
    initial: Value, paths: [String], checkInterval: Duration = .zero,
    load: @escaping @Sendable (_ previous: Value) throws -> Value
  ) {
    state = Mutex(State(value: initial, versions: nil, checked: .now))
    self.paths = paths
    self.load = load
    self.checkInterval = checkInterval
  }

  /// The latest value that loaded. Costs one `stat` per file unless a file has changed.
  public var current: Value {
    state.withLock { state in
      if !paths.isEmpty { refresh(&state) }
      return state.value
    }
  }

  private func refresh(_ state: inout State) {
    let now = ContinuousClock.now
    let elapsed = now - state.checked
    guard elapsed >= checkInterval else { return }
    let versions = paths.map(FileVersion.init(path:))
    let isChanged = versions != state.versions
    if state.hasFailed, !isChanged, elapsed < Self.retryDelay { return }
    state.checked = now
    guard isChanged || state.hasFailed, !versions.contains(.special) else { return }
    state.versions = versions
    do {
      state.value = try load(state.value)
      state.hasFailed = false
    } catch {
      state.hasFailed = true
      guard isChanged else { return }
      logger.warning(
        "cannot reload credentials; the previous ones stay in use until the files are corrected",
        metadata: ["files": "\(paths.joined(separator: ", "))", "error": "\(error)"])
    }
  }
}
