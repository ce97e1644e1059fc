import Dispatch
import NIOCore
import Synchronization

/// The threads that may encode one list at a time.
let listParallelism: Int = min(System.coreCount, 4)

extension Array where Element: Sendable {
  /// Transforms the elements on this thread and on idle ones, and returns when all are done.
  func parallelMap<Output: Sendable, Failure>(
    _ transform: @Sendable (Element) throws(Failure) -> Output
  ) -> [Result<Output, Failure>] {
    @Sendable func result(_ element: Element) -> Result<Output, Failure> {
      do { return .success(try transform(element)) } catch { return .failure(error) }
    }
    let parts = Swift.min(count, listParallelism)
    guard parts > 1 else { return map(result) }
    let results = Mutex([[Result<Output, Failure>]](repeating: [], count: parts))
    DispatchQueue.concurrentPerform(iterations: parts) { part in
      let output = self[(count * part / parts)..<(count * (part + 1) / parts)].map(result)
      results.withLock { $0[part] = output }
    }
    return results.withLock { [Result<Output, Failure>]($0.joined()) }
  }
}
