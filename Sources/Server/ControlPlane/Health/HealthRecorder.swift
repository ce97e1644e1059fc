import ClusterConfiguration
import ClusterMessages
import ComponentHealth
import JSONDocument
import Keyspace
import KubernetesClient
import KubernetesCore

/// Writes a server's lasting failures to `ServerHealthObject`, where `check` and the history find
/// them. A healthy cluster writes nothing.
struct HealthRecorder {
  /// The shortest time between two writes that change only the causes, which can contain counts.
  private static let rewordingInterval: Duration = .seconds(300)
  /// The same while a cause has the progress of a snapshot.
  private static let progressInterval: Duration = .seconds(20)
  private static let key: Key = Key(
    resource: "configmaps", group: "", namespace: ServerHealthObject.namespace,
    name: ServerHealthObject.name)

  private let client: any KubernetesClient
  private let store: any ServerStore
  private var lastWrite: ContinuousClock.Instant?

  init(client: any KubernetesClient, store: any ServerStore) {
    self.client = client
    self.store = store
  }

  /// Also deletes the entries of servers that have left or stopped, if this server leads. After a
  /// failed write, the next call tries again.
  mutating func record(_ values: [HealthValue]) async {
    let stored = store.base.current().get(Self.key).flatMap { try? JSONValue(parsing: $0.value) }
    guard stored?["data"]?.objectValue?.isEmpty == false || !values.isEmpty else { return }
    var object =
      stored ?? [
        "apiVersion": "v1", "kind": "ConfigMap",
        "metadata": ["name": .string(ServerHealthObject.name)],
      ]
    let own = ServerHealthObject.keyPrefix + String(store.memberID)
    let earlier = [HealthValue](parsing: object.at("data", own)?.stringValue ?? "")
    let hasProgress = values.contains { $0.component == SlownessComponent.snapshot.rawValue }
    let interval = hasProgress ? Self.progressInterval : Self.rewordingInterval
    let mayReword = lastWrite.map { .now - $0 >= interval } ?? true
    if earlier.map(\.component) != values.map(\.component)
      || earlier.map(\.failure.remedy) != values.map(\.failure.remedy)
      || mayReword && earlier.map(\.failure) != values.map(\.failure)
    {
      object.set(values.isEmpty ? nil : .string(values.json.text), at: "data", own)
    }
    if let view = await store.keyHolders(), view.isLeader {
      // On etcd, every member is running, and none is connected.
      let responsive = await store.hostMembers(registered: [])?.responsive ?? []
      let alive = view.members.filter {
        view.connected.contains($0) || responsive.contains(Int(clamping: $0))
      }
      let current = alive.map { ServerHealthObject.keyPrefix + String($0) } + [own]
      for key in (object["data"]?.objectValue ?? JSONObject()).keys where !current.contains(key) {
        object.set(nil, at: "data", key)
      }
    }
    guard object != stored, (try? await write(object, replacing: stored)) != nil else { return }
    lastWrite = .now
  }

  private func write(_ object: JSONValue, replacing stored: JSONValue?) async throws {
    let (namespace, name) = (ServerHealthObject.namespace, ServerHealthObject.name)
    if stored == nil {
      _ = try await client.create(.configMaps, namespace: namespace, object: object)
    } else {
      _ = try await client.update(.configMaps, namespace: namespace, name: name, object: object)
    }
  }
}
