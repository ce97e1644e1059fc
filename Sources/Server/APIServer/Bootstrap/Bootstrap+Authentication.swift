import JSONDocument
import Keyspace
import KubernetesCore
import UserText

extension Bootstrap {
  /// Tells aggregated APIs how to know callers: by certificates of the clients' authority, or by
  /// what a front proxy says that shows a certificate of its own.
  func keepAuthenticationConfiguration() async throws(APIStatus) {
    var data: JSONValue = [:]
    if let authority = try? UserText.read(configuration.clientCAPath) {
      data["client-ca-file"] = .string(authority)
    }
    if let authority = try? UserText.read(configuration.frontProxyCAPath) {
      data["requestheader-client-ca-file"] = .string(authority)
      for (name, values) in [
        ("allowed-names", [configuration.frontProxyName]),
        ("username-headers", [FrontProxyHeaders.user]), ("uid-headers", [FrontProxyHeaders.uid]),
        ("group-headers", [FrontProxyHeaders.group]),
        ("extra-headers-prefix", [FrontProxyHeaders.extraPrefix]),
      ] {
        let list = JSONValue.array(values.map { .string($0) })
        data["requestheader-" + name] = .string(list.text)
      }
    }
    let (namespace, name) = ("kube-system", "extension-apiserver-authentication")
    let info = try registry.resource(.configMaps)
    let key = registry.key(info, namespace: namespace, name: name)
    guard let entry = registry.store.current().get(key) else {
      return try await make(
        .configMaps, namespace: namespace,
        [
          "apiVersion": "v1", "kind": "ConfigMap",
          "metadata": ["name": .string(name), "namespace": .string(namespace)], "data": data,
        ])
    }
    var object = try ObjectCodec.parse(entry.value, key: key)
    guard object["data"] != data else { return }
    object["data"] = data
    _ = try await registry.update(
      info, namespace: namespace, name: name, object: object, context: Self.context)
  }
}
