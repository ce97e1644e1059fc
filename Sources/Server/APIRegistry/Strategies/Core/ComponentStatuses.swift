import JSONDocument
import Keyspace
import KubernetesCore

/// The health of the cluster's own parts, as the old kind ComponentStatus tells it. It is stored
/// nowhere, but found out when somebody asks.
enum ComponentStatuses {
  /// The name of a part in this API, and the lease that its leader renews; nil: the store itself.
  static let parts: [(name: String, lease: String?)] = [
    ("controller-manager", "kube-controller-manager"), ("etcd-0", nil),
    ("scheduler", "kube-scheduler"),
  ]

  /// Pure.
  static func status(of name: String, problem: String?) -> JSONValue {
    [
      "kind": "ComponentStatus", "apiVersion": "v1", "metadata": ["name": .string(name)],
      "conditions": [
        [
          "type": "Healthy", "status": problem == nil ? "True" : "False",
          "message": .string(problem ?? "ok"),
        ]
      ],
    ]
  }

  /// Why a part that leads by a lease does not work; nil: it does. Pure.
  static func problem(of lease: JSONValue?, now: Timestamp) -> String? {
    guard let spec = lease?["spec"], !(spec["holderIdentity"]?.stringValue ?? "").isEmpty,
      let renewed = spec["renewTime"]?.stringValue.flatMap({ Timestamp(parsing: $0) })
    else { return "not running on any server" }
    let end = renewed.adding(seconds: spec["leaseDurationSeconds"]?.intValue ?? 0)
    return now <= end ? nil : "its leader last renewed the lease at \(renewed.rfc3339())"
  }
}

extension Registry {
  /// All parts, sorted by name.
  package func componentStatuses(_ info: ResourceInfo) async throws(APIStatus) -> ListResult {
    // What can be read from the store as it is now says that the store works.
    let reader = try await reader(resourceVersion: "")
    let leases = try resource(.leases)
    let now = Timestamp(milliseconds: Int64(WallClock.milliseconds()))
    var objects: [StoredObject] = []
    for part in ComponentStatuses.parts {
      var problem: String?
      if let name = part.lease {
        var lease: JSONValue?
        if let entry = reader.get(key(leases, namespace: "kube-system", name: name)) {
          lease = try StoredObject(entry).value()
        }
        problem = ComponentStatuses.problem(of: lease, now: now)
      }
      objects.append(
        StoredObject(
          key: key(info, namespace: nil, name: part.name),
          bytes: ComponentStatuses.status(of: part.name, problem: problem).serialized(),
          revision: reader.revision))
    }
    return ListResult(objects: objects, revision: reader.revision, continueToken: "")
  }
}
