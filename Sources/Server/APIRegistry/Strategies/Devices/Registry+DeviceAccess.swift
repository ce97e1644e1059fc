import JSONDocument
import Keyspace
import KubernetesCore

extension Registry {
  private static let adminLabel = "resource.kubernetes.io/admin-access"

  /// Devices that others use are handed out in namespaces that are marked for it (KEP-5018).
  func adminAccessErrors(in claimSpec: JSONValue?, namespace: String) -> [FieldError] {
    let requests = claimSpec?.at("devices", "requests")
    guard
      let index = (requests?.arrayValue ?? []).firstIndex(where: {
        $0.at("exactly", "adminAccess") == true
      })
    else { return [] }
    // Upstream names this place for templates as well.
    return adminAccessErrors(
      namespace: namespace, field: "spec.devices.requests[\(index)].adminAccess")
  }

  /// Returns an error for `field` unless the namespace is labelled for admin access to devices.
  func adminAccessErrors(namespace name: String, field: String) -> [FieldError] {
    let key = Key(resource: "namespaces", group: "", namespace: "", name: name)
    let namespace = store.current().get(key).flatMap { try? JSONValue(parsing: $0.value) }
    guard namespace?.at("metadata", "labels", Self.adminLabel) != "true" else { return [] }
    return [
      .forbidden(
        field,
        "admin access to devices requires the `\(Self.adminLabel): true` label on the containing "
          + "namespace")
    ]
  }
}
