import Keyspace
import KubernetesCore
import KubernetesRules
import NIOCore
import Synchronization

/// Recent and running webhook conversions, so that all watches and lists of a version share them.
final class SharedConversions: Sendable {
  typealias Outcome = Result<[StoredObject], APIStatus>

  private struct Name: Hashable {
    var version: ObjectIdentifier
    var key: Key
    var revision: Revision
  }

  private struct Call {
    var id: Int
    var task: Task<Outcome, Never>
  }

  private struct Place {
    var call: Call
    var index: Int
  }

  private struct Batch {
    /// Retained, so that no other version gets its identifier.
    var version: CustomResource
    var callID: Int
    var names: [Name]
    var bytes: Int
    var expiry: NIODeadline
  }

  private struct State {
    var places: [Name: Place] = [:]
    /// The oldest first.
    var batches: CircularBuffer<Batch> = CircularBuffer()
    var bytes: Int = 0

    mutating func forget(_ names: [Name], of callID: Int) {
      for name in names where places[name]?.call.id == callID { places[name] = nil }
    }

    mutating func trim(at now: NIODeadline) {
      while let oldest = batches.first, bytes > SharedConversions.capacity || oldest.expiry < now {
        batches.removeFirst()
        bytes -= oldest.bytes
        forget(oldest.names, of: oldest.callID)
      }
    }
  }

  /// In bytes of the stored objects. One batch can exceed it.
  private static let capacity: Int = 32 << 20
  private static let objectOverhead: Int = 256
  /// The time after which a corrected webhook is asked again.
  private static let lifetime: TimeAmount = .seconds(60)

  private let state: Mutex<State> = Mutex(State())
  private let lastID: Atomic<Int> = Atomic(0)

  /// Returns stored objects in a version. A failure is shared with the waiting callers, and not kept.
  ///
  /// - Parameter convert: Converts the objects that no other caller has asked for, in their order.
  ///   It goes on if this caller is cancelled.
  func objects(
    _ stored: [StoredObject], in version: CustomResource, now: NIODeadline = .now(),
    convert: @escaping @Sendable ([StoredObject]) async -> Outcome
  ) async throws(APIStatus) -> [StoredObject] {
    let names = stored.map {
      Name(version: ObjectIdentifier(version), key: $0.key, revision: $0.revision)
    }
    let sizes = stored.map { $0.bytes.count + Self.objectOverhead }
    let places: [Place] = state.withLock { state in
      state.trim(at: now)
      var seen: Set<Name> = []
      let new = names.indices.filter { state.places[names[$0]] == nil }
        .filter { seen.insert(names[$0]).inserted }
      if !new.isEmpty {
        let (objects, added) = (new.map { stored[$0] }, new.map { names[$0] })
        let call = start(for: added) { await convert(objects) }
        let batch = Batch(
          version: version, callID: call.id, names: added,
          bytes: new.reduce(0) { $0 + sizes[$1] }, expiry: now + Self.lifetime)
        for (index, name) in added.enumerated() {
          state.places[name] = Place(call: call, index: index)
        }
        state.batches.append(batch)
        state.bytes += batch.bytes
      }
      return names.compactMap { state.places[$0] }
    }
    // All calls end before a failure is thrown, so that none outlives its request and the server.
    for place in places { _ = await place.call.task.value }
    var result: [StoredObject] = []
    for place in places { result.append(try await place.call.task.value.get()[place.index]) }
    return result
  }

  private func start(for names: [Name], _ convert: @escaping @Sendable () async -> Outcome) -> Call
  {
    let id = lastID.add(1, ordering: .relaxed).newValue
    return Call(
      id: id,
      task: Task {
        let outcome = await convert()
        if case .failure = outcome { state.withLock { $0.forget(names, of: id) } }
        return outcome
      })
  }
}
