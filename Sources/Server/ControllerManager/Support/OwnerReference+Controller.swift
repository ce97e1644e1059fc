import JSONDocument
import KubernetesClient
import KubernetesCore

extension OwnerReference {
  /// A reference that makes `owner` the controller.
  init(controlledBy owner: JSONValue, apiVersion: String, kind: String) {
    self.init(
      apiVersion: apiVersion, kind: kind, name: owner.meta.name, uid: owner.meta.uid,
      isController: true, blockOwnerDeletion: true)
  }

  /// The group before the slash of `apiVersion`; empty for the core group.
  var group: String {
    apiVersion.firstIndex(of: "/").map { String(apiVersion[..<$0]) } ?? ""
  }

  var version: String {
    apiVersion.firstIndex(of: "/").map { String(apiVersion[apiVersion.index(after: $0)...]) }
      ?? apiVersion
  }
}

extension JSONValue {
  /// Whether `owner`, which has a namespace, controls this object. What is in another namespace it does not
  /// own, whatever that says.
  func isControlled(by owner: JSONValue) -> Bool {
    meta.controller?.uid == owner.meta.uid && meta.namespace == owner.meta.namespace
  }
}
