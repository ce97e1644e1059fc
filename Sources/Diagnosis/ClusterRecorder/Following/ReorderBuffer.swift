import ClusterReader
import KubernetesCore

/// Merges the watches of all resources into the order of the source's store. Pure.
///
/// Each watch is in order, but an effect can overtake its cause on another one. Resource versions
/// are etcd revisions, and comparable across resources unless those have an etcd of their own. That
/// is usual only for Events, and costs only the order between resources.
struct ReorderBuffer: Sendable {
  private static let maximumBytes: Int = 32 << 20

  private var held: [Observation] = []
  private var bytes: Int = 0

  var isFull: Bool { bytes >= Self.maximumBytes }

  mutating func add(_ observation: Observation) {
    held.append(observation)
    bytes += observation.object.count
  }

  /// Removes the observations that arrived by a time, and all that precede them in the source.
  mutating func take(arrivedBy time: UInt64 = .max) -> [Observation] {
    let newest = held.lazy.filter { $0.time <= time && $0.kind != .bookmark }
      .filter { $0.request.source != .events }.map(\.version).max()
    // Everything before a due observation of a resource is due too, also if the clock went back.
    var limits: [GroupVersionResource: UInt64] = [:]
    for each in held where each.time <= time {
      limits[each.request.source] = max(each.version, limits[each.request.source] ?? 0)
    }
    func isDue(_ each: Observation) -> Bool {
      each.time <= time || each.version <= max(newest ?? 0, limits[each.request.source] ?? 0)
    }
    var due = held.filter(isDue).sorted { $0.version < $1.version }
    held.removeAll(where: isDue)
    var earliest = UInt64.max
    for index in due.indices.reversed() {
      // A write happened before the arrival of any later one.
      earliest = min(earliest, due[index].time)
      due[index].time = earliest
      bytes -= due[index].object.count
    }
    return due
  }
}
