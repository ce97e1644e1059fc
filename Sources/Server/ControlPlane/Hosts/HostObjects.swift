import ClusterConfiguration
import ControllerManager
import HostEnrollment
import JSONDocument
import Keyspace
import KubernetesClient
import KubernetesCore

/// Reads and writes the API objects that describe a cluster's hosts.
struct HostObjects: Sendable {
  static let namespace: String = "kube-system"

  let client: any KubernetesClient

  static func recordKey(host: String) -> Key {
    Key(
      resource: "secrets", group: "", namespace: namespace, name: HostRecord.objectName(host: host))
  }

  func token(id: String) async throws -> TokenRecord? {
    guard JoinToken.isID(id) else { return nil }
    return try await get(.secrets, TokenRecord.objectName(id: id)).flatMap(TokenRecord.init)
  }

  /// Stores a pre-shared token, unless any server has stored it before: it may have been revoked
  /// since, or have another role.
  func createOnce(_ token: TokenRecord) async throws {
    guard try await get(.secrets, token.receipt.meta.name) == nil else { return }
    for object in [token.object, token.receipt] {
      try await modify(.secrets, object.meta.name) { $0 ?? object }
    }
  }

  func record(name: String) async throws -> HostRecord? {
    guard HostConfiguration.isValidName(name) else { return nil }
    return try await get(.secrets, HostRecord.objectName(host: name)).flatMap(HostRecord.init)
  }

  func records() async throws -> [HostRecord] {
    try await client.list(
      .secrets, namespace: Self.namespace,
      options: ListOptions(fieldSelector: "type=\(HostRecord.secretType)")
    ).items.compactMap(HostRecord.init)
  }

  /// Stores `record`, replacing any record of the same name.
  func save(_ record: HostRecord) async throws {
    let desired = try record.object()
    try await modify(.secrets, HostRecord.objectName(host: record.host.name)) { current in
      var object = current ?? desired
      object["data"] = desired["data"]
      return object
    }
  }

  func advance(_ record: HostRecord, to phase: HostRecord.Phase) async throws {
    try await update(record) { $0.phase = phase }
  }

  /// Records that another host has an address of each of these.
  func displace(_ records: [HostRecord]) async throws {
    for record in records { try await update(record) { $0.isDisplaced = true } }
  }

  /// Stores a change of `record`, unless it was deleted or changed since it was read.
  func update(_ record: HostRecord, _ change: (inout HostRecord) -> Void) async throws {
    var next = record
    change(&next)
    let data = try next.object()["data"]
    try await modify(.secrets, HostRecord.objectName(host: record.host.name)) { current in
      guard var object = current, HostRecord(object: object) == record else { return nil }
      object["data"] = data
      return object
    }
  }

  /// Deletes a host's record and directory entry.
  func delete(_ record: HostRecord) async throws {
    if record.host.serverID != nil {
      try await modifyDirectory { directory in
        if let id = directory.serverID(of: record.host) { directory.remove(id: id) }
      }
    }
    try await delete(.secrets, HostRecord.objectName(host: record.host.name), in: Self.namespace)
  }

  func modifyDirectory(_ change: (inout ServerDirectory) -> Void) async throws {
    try await modify(.configMaps, ServerDirectory.objectName) { current in
      var directory = ServerDirectory(object: current)
      change(&directory)
      var object = current ?? Self.configMap(ServerDirectory.objectName)
      let text = String(decoding: try Wire.encode(directory), as: UTF8.self)
      object.set(.string(text), at: "data", ServerDirectory.key)
      return object
    }
  }

  /// Creates the settings ConfigMap unless it exists.
  func seedSettings(_ text: String) async throws {
    try await modify(.configMaps, ClusterSettingsObject.name) { current in
      guard current == nil else { return nil }
      var object = Self.configMap(ClusterSettingsObject.name)
      object.set(.string(text), at: "data", ClusterSettingsObject.key)
      return object
    }
  }

  /// Points the `kubernetes` Service at `addresses`.
  func publishEndpoints(addresses: [String], family: IPFamily, port: Int) async throws {
    let ports: JSONValue = [["name": "https", "port": JSONValue(port), "protocol": "TCP"]]
    try await modify(.endpointSlices, "kubernetes", in: "default") { current in
      var slice =
        current ?? [
          "apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice",
          "addressType": .string(family.rawValue),
          "metadata": [
            "name": "kubernetes", "labels": ["kubernetes.io/service-name": "kubernetes"],
          ],
        ]
      slice["endpoints"] = .array(
        addresses.map { ["addresses": [.string($0)], "conditions": ["ready": true]] })
      slice["ports"] = ports
      return slice
    }
    try await modify(.endpoints, "kubernetes", in: "default") { current in
      var endpoints =
        current ?? [
          "apiVersion": "v1", "kind": "Endpoints",
          "metadata": [
            "name": "kubernetes", "labels": ["endpointslice.kubernetes.io/skip-mirror": "true"],
          ],
        ]
      endpoints["subsets"] = [
        ["addresses": .array(addresses.map { ["ip": .string($0)] }), "ports": ports]
      ]
      return endpoints
    }
  }

  private static func configMap(_ name: String) -> JSONValue {
    ["apiVersion": "v1", "kind": "ConfigMap", "metadata": ["name": .string(name)]]
  }

  func get(
    _ resource: GroupVersionResource, _ name: String, in namespace: String? = Self.namespace
  ) async throws -> JSONValue? {
    do {
      return try await client.get(resource, namespace: namespace, name: name)
    } catch let status as APIStatus where status.code == 404 {
      return nil
    }
  }

  func delete(_ resource: GroupVersionResource, _ name: String, in namespace: String?)
    async throws
  {
    do {
      try await client.delete(resource, namespace: namespace, name: name, options: DeleteOptions())
    } catch let status as APIStatus where status.code == 404 {}
  }

  /// Creates or updates an object with the result of `change`, unless that is nil or unchanged.
  ///
  /// - Throws: 409 if another writer came first; callers repeat the whole operation.
  private func modify(
    _ resource: GroupVersionResource, _ name: String, in namespace: String = Self.namespace,
    _ change: (JSONValue?) throws -> JSONValue?
  ) async throws {
    let current = try await get(resource, name, in: namespace)
    guard let next = try change(current), next != current else { return }
    if current == nil {
      _ = try await client.create(resource, namespace: namespace, object: next)
    } else {
      _ = try await client.update(resource, namespace: namespace, name: name, object: next)
    }
  }
}
