import Synchronization

/// The bounded queue between the sources of audit events and the writer.
final class AuditInbox: Sendable {
  private static let capacity: Int = 20_000

  /// Requests that ended earlier match no write that the recorder remembers.
  let oldest: UInt64
  private let requests: Mutex<[AuditedRequest]> = Mutex([])
  private let rejected: Mutex<[UInt: Int]> = Mutex([:])

  init(oldest: UInt64) { self.oldest = oldest }

  /// A source adds one more batch only if this is false.
  var isFull: Bool { requests.withLock { $0.count >= Self.capacity } }

  /// Adds an `Event` or an `EventList`, and returns whether the document is one.
  func add(_ document: UnsafeRawBufferPointer) -> Bool {
    var writes: [AuditedRequest] = []
    let isValid = AuditEventScanner(bytes: document).forEachEvent { event in
      if let write = AuditedRequest(event), write.period.upperBound >= oldest {
        writes.append(write)
      }
    }
    guard isValid else { return false }
    requests.withLock { $0 += writes }
    return true
  }

  /// The numbers of rejected deliveries, by status code.
  var rejections: [UInt: Int] { rejected.withLock { $0 } }

  func countRejection(code: UInt) { rejected.withLock { $0[code, default: 0] += 1 } }

  func take() -> [AuditedRequest] { requests.withLock { exchange(&$0, with: []) } }
}
