import ClusterReader
import JSONDocument
import Keyspace
import KubernetesCore
import LogHistory
import LogTools

/// The differences between a list of one feed and its objects in the recording.
struct Relisting: Sendable {
  let feed: Feed
  /// The resource version from which to watch.
  var position: UInt64 = 0
  /// Set if the list failed, as in `RecordedCluster.withheld`.
  var error: String?
  var puts: [Observation] = []
  private var removals: [(observation: Observation, metadata: MetaV1.ObjectMeta)] = []
  private var seen: Set<Key> = []

  init(_ feed: Feed) { self.feed = feed }

  var request: ListRequest { feed.request }
  var isEmpty: Bool { puts.isEmpty && removals.isEmpty }

  /// - Parameter wasRecorded: Whether an object that the recording lacks is known to be new.
  mutating func compare(
    _ items: [JSONValue], with state: any KeyspaceReader, coder: ObjectCoder, minor: Int,
    wasRecorded: Bool
  ) throws {
    guard let resource = request.storage else { return }
    var converter = ObjectConverter(request, minor: minor, keepsUnknownFields: true)
    for item in items {
      let key = resource.key(namespace: item.meta.namespace, name: item.meta.name)
      seen.insert(key)
      let entry = state.get(key)
      if let entry, !coder.isOutdated(entry), let object = converter.convert(item) {
        let versions = [try coder.object(of: entry), coder.comparable(object, key: key)]
          .map { Heartbeat.erased(from: $0, of: resource) }
        let write = SourceWrite(resource: resource, key: key, old: versions[0], new: versions[1])
        if Heartbeat.isAll(of: write) { continue }
      }
      puts.append(
        Observation(
          request: request, kind: .put, object: item.serialized(),
          version: UInt64(item.meta.resourceVersion) ?? 0, time: 0,
          sighting: wasRecorded || entry != nil ? .relisted : .existing))
    }
  }

  /// Adds the removal of each recorded object that no page had, except in some namespaces.
  mutating func finish(
    with state: any KeyspaceReader, coder: ObjectCoder, keeping namespaces: [String] = []
  ) throws {
    for entry in state.entries(prefix: Key(feed.name + "/"))
    where !seen.contains(entry.key) && !namespaces.contains(where: entry.key.belongs) {
      var object: JSONValue = [:]
      let recorded = try coder.object(of: entry)
      if ClusterReader.isBuiltInOutline(recorded) { continue }
      let metadata = recorded.meta
      (object.meta.name, object.meta.namespace) = (metadata.name, metadata.namespace)
      (object.meta.uid, object.meta.ownerReferences) = (metadata.uid, metadata.ownerReferences)
      let observation = Observation(
        request: request, kind: .delete, object: object.serialized(), version: 0, time: 0,
        sighting: .relisted)
      removals.append((observation, object.meta))
    }
    seen = []
  }

  /// Orders differences so that likely causes come first. A removal has no resource version.
  static func ordered(_ lists: [Relisting], unseenSince: UInt64?, time: UInt64) -> [Observation] {
    let removals = lists.flatMap(\.removals)
    let owners = Dictionary(
      removals.compactMap { _, meta in meta.ownerReferences.first.map { (meta.uid, $0.uid) } }
    ) { first, _ in first }
    let ranked = removals.map { observation, meta -> (rank: Int, observation: Observation) in
      let resource = observation.request.source
      if resource == .namespaces || resource == ClusterReader.definitions {
        return (-1, observation)
      }
      // Owners may form a cycle.
      let depth = Array(sequence(first: meta.uid) { owners[$0] }.prefix(8)).count - 1
      return (resource == .endpoints ? 1 : depth, observation)
    }.sorted { $0.rank < $1.rank }
    var all = ranked.filter { $0.rank <= 0 }.map(\.observation)
    all += lists.flatMap(\.puts).sorted { $0.version < $1.version }
    all += ranked.filter { $0.rank > 0 }.map(\.observation)
    for index in all.indices { (all[index].time, all[index].unseenSince) = (time, unseenSince) }
    return all
  }
}
