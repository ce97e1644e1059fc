import JSONDocument
import Keyspace
import KubernetesCore

// Where the `kubernetes` Service leads: to all servers that are there.
extension Bootstrap {
  /// How long a server that no longer says that it is there stays among the endpoints.
  static let leaseSeconds: Int64 = 30

  /// Each server notes under a key of its own that it is there; each writes the union.
  func reconcileEndpoints() async throws(APIStatus) {
    // An address of this machine's own leads nobody to this server.
    guard let own = IPAddress(configuration.advertiseAddress), !own.isLoopback,
      !own.isUnspecified, own.family == registry.configuration.serviceRanges.primary.family
    else { return }
    let now = WallClock.seconds()
    let prefix = Key("apiservers/")
    let key = Key("apiservers/\(own):\(configuration.advertisePort)")
    _ = try await registry.commit(
      registry.transaction(
        compares: [],
        mutations: [.put(key: key, value: Array(String(now).utf8), revisionOffset: nil)],
        context: Self.context, verb: "update"))
    var servers: [(address: String, port: Int)] = []
    for entry in registry.store.current().entries(prefix: prefix) {
      guard let seen = Int64(String(decoding: entry.value, as: UTF8.self)),
        now - seen <= Self.leaseSeconds
      else { continue }
      let text = entry.key.description.dropFirst("apiservers/".count)
      guard let colon = text.lastIndex(of: ":"), let port = Int(text[text.index(after: colon)...])
      else { continue }
      servers.append((String(text[..<colon]), port))
    }
    // A slice has one port; servers on other ports share it by address where they agree.
    let port =
      servers.first { $0.address == own.description }?.port
      ?? configuration.advertisePort
    let addresses = servers.filter { $0.port == port }.map(\.address)
    let sorted = Array(Set(addresses)).sorted()
    try await writeSlice(addresses: sorted, port: port)
    try await writeEndpoints(addresses: sorted, port: port)
  }

  /// For those who read no slices.
  private func writeEndpoints(addresses: [String], port: Int) async throws(APIStatus) {
    let subsets: JSONValue = [
      [
        "addresses": .array(addresses.map { ["ip": .string($0)] }),
        "ports": [["name": "https", "port": JSONValue(port), "protocol": "TCP"]],
      ]
    ]
    try await write(
      .endpoints,
      [
        "apiVersion": "v1", "kind": "Endpoints",
        "metadata": [
          "name": "kubernetes", "namespace": "default",
          "labels": ["endpointslice.kubernetes.io/skip-mirror": "true"],
        ], "subsets": subsets,
      ], keys: ["subsets"])
  }

  private func writeSlice(addresses: [String], port: Int) async throws(APIStatus) {
    let slice: JSONValue = [
      "apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice",
      "metadata": [
        "name": "kubernetes", "namespace": "default",
        "labels": ["kubernetes.io/service-name": "kubernetes"],
      ],
      "addressType": .string(registry.configuration.serviceRanges.primary.family.rawValue),
      "endpoints": .array(
        addresses.map {
          ["addresses": [.string($0)], "conditions": ["ready": true]]
        }),
      "ports": [["name": "https", "port": JSONValue(port), "protocol": "TCP"]],
    ]
    try await write(.endpointSlices, slice, keys: ["endpoints", "ports"])
  }

  /// Makes an object of the namespace `default`, or brings some of its members up to date.
  private func write(_ resource: GroupVersionResource, _ desired: JSONValue, keys: [String])
    async throws(APIStatus)
  {
    let info = try registry.resource(resource)
    let key = registry.key(info, namespace: "default", name: desired.meta.name)
    guard let entry = registry.store.current().get(key) else {
      return try await make(resource, namespace: "default", desired)
    }
    let current = try ObjectCodec.parse(entry.value, key: key)
    if keys.allSatisfy({ current[$0] == desired[$0] }) { return }
    var updated = current
    for key in keys { updated[key] = desired[key] }
    _ = try await registry.update(
      info, namespace: "default", name: desired.meta.name, object: updated, context: Self.context)
  }
}
