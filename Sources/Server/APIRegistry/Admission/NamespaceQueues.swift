import KubernetesCore
import Synchronization

/// Serializes the writes of each namespace on one server, so that writes counted by a quota do not
/// keep failing each other's compares. The requests in flight bound the number of waiters.
final class NamespaceQueues: Sendable {
  private let waiting: Mutex<[String: [CheckedContinuation<Void, Never>]]> = Mutex([:])

  func run<Result>(
    _ namespace: String, _ body: () async throws(APIStatus) -> Result
  ) async throws(APIStatus) -> Result {
    await enter(namespace)
    do throws(APIStatus) {
      let result = try await body()
      leave(namespace)
      return result
    } catch {
      leave(namespace)
      throw error
    }
  }

  private func enter(_ namespace: String) async {
    await withCheckedContinuation { continuation in
      let isFirst = waiting.withLock { waiting in
        guard waiting[namespace] != nil else {
          waiting[namespace] = []
          return true
        }
        waiting[namespace]?.append(continuation)
        return false
      }
      if isFirst { continuation.resume() }
    }
  }

  private func leave(_ namespace: String) {
    let next: CheckedContinuation<Void, Never>? = waiting.withLock { waiting in
      guard let queue = waiting[namespace], !queue.isEmpty else {
        waiting[namespace] = nil
        return nil
      }
      return waiting[namespace]?.removeFirst()
    }
    next?.resume()
  }
}
