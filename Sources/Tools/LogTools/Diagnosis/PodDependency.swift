import JSONDocument
import KubernetesCore

/// An object in a pod's namespace without which the pod cannot be created or started.
struct PodDependency: Sendable, Hashable {
  /// A storage name.
  var resource: String
  var name: String
  /// The keys that a ConfigMap or Secret must have.
  var keys: Set<String> = []

  /// Returns the dependencies of the specs, each once, leaving out optional references.
  ///
  /// - Parameter includesPullSecrets: A missing pull Secret matters only if a pull has failed.
  static func all(in specs: [CoreV1.PodSpec], includesPullSecrets: Bool) -> [PodDependency] {
    var required: [PodDependency: Set<String>] = [:]
    func add(_ resource: String, _ name: String, keys: [String] = [], optional: Bool? = nil) {
      guard !name.isEmpty, optional != true else { return }
      required[PodDependency(resource: resource, name: name), default: []].formUnion(keys)
    }
    for spec in specs {
      add("serviceaccounts", spec.serviceAccountName)
      for secret in spec.imagePullSecrets where includesPullSecrets { add("secrets", secret.name) }
      for container in spec.initContainers + spec.containers {
        for source in container.envFrom {
          add("configmaps", source.configMapRef.name, optional: source.configMapRef.optional)
          add("secrets", source.secretRef.name, optional: source.secretRef.optional)
        }
        for source in container.env.map(\.valueFrom) {
          let (map, secret) = (source.configMapKeyRef, source.secretKeyRef)
          add("configmaps", map.name, keys: [map.key], optional: map.optional)
          add("secrets", secret.name, keys: [secret.key], optional: secret.optional)
        }
      }
      for volume in spec.volumes {
        add("persistentvolumeclaims", volume.persistentVolumeClaim.claimName)
        let (map, secret) = (volume.configMap, volume.secret)
        add("configmaps", map.name, keys: map.items.map(\.key), optional: map.optional)
        add("secrets", secret.secretName, keys: secret.items.map(\.key), optional: secret.optional)
        // Admission adds the token's volume, whose ConfigMap a controller maintains.
        for source in volume.projected.sources where !volume.name.hasPrefix("kube-api-access-") {
          let (map, secret) = (source.configMap, source.secret)
          add("configmaps", map.name, keys: map.items.map(\.key), optional: map.optional)
          add("secrets", secret.name, keys: secret.items.map(\.key), optional: secret.optional)
        }
      }
    }
    return required.map { PodDependency(resource: $0.resource, name: $0.name, keys: $1) }
      .sorted { ($0.resource, $0.name) < ($1.resource, $1.name) }
  }

  /// Whether a ConfigMap or a Secret, redacted or not, has `key`.
  static func hasKey(_ key: String, in object: JSONValue?) -> Bool {
    guard let map = object.map(CoreV1.ConfigMap.init) else { return false }
    return map.data[key] != nil || map.binaryData[key] != nil
  }
}
