import Synchronization

/// A value that is derived from immutable data on first use and then cached.
package final class Memo<Value: Sendable>: Sendable {
  private let cached: Mutex<Value?> = Mutex(nil)

  package init() {}

  /// Returns the cached value. Concurrent first callers wait for a single call of `make`.
  package func value(_ make: () -> Value) -> Value {
    cached.withLock { cached in
      let value = cached ?? make()
      cached = value
      return value
    }
  }
}
