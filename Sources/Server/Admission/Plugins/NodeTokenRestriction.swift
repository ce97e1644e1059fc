import APIRegistry
import JSONDocument
import Keyspace
import KubernetesCore

/// The part of the NodeRestriction plugin that checks a node's TokenRequest.
struct NodeTokenRestriction {
  let node: String
  let request: AdmissionRequest

  /// Denies a token that is not bound to a pod on the node.
  func check(_ tokenRequest: JSONValue) throws(APIStatus) {
    func deny(_ message: String) -> APIStatus {
      .forbidden(.serviceAccounts, name: request.name, message)
    }
    guard let reference = tokenRequest.at("spec", "boundObjectRef"),
      reference["apiVersion"]?.stringValue == "v1",
      reference["kind"]?.stringValue == "Pod", let pod = reference["name"]?.stringValue,
      !pod.isEmpty
    else { throw deny("node requested token not bound to a pod") }
    guard let uid = reference["uid"]?.stringValue, !uid.isEmpty else {
      throw deny("node requested token with a pod binding without a uid")
    }
    let key = Key(resource: "pods", group: "", namespace: request.namespace, name: pod)
    guard let entry = request.cluster.entry(key) else { throw .notFound(.pods, name: pod) }
    let value = try ObjectCodec.parse(entry.value, key: key)
    guard value.meta.uid == uid else {
      throw deny(
        "the UID in the bound object reference (\(uid)) does not match the UID in record. The "
          + "object might have been deleted and then recreated")
    }
    guard value.at("spec", "nodeName")?.stringValue == node else {
      throw deny("node requested token bound to a pod scheduled on a different node")
    }
    if let violation = audienceViolation(tokenRequest, pod: value) {
      throw deny(violation)
    }
  }

  /// Denies an audience that neither the pod's volumes use nor RBAC grants to the node.
  private func audienceViolation(_ tokenRequest: JSONValue, pod: JSONValue) -> String? {
    let audiences = tokenRequest["spec"]?.strings("audiences") ?? []
    guard audiences.count <= 1 else { return "node may only request 0 or 1 audiences" }
    let audience = audiences.first ?? ""
    let reader = request.cluster.snapshot()
    let used = PodAudiences(pod) { resource, namespace, name in
      let key = Key(
        resource: resource.resource, group: resource.group, namespace: namespace, name: name)
      return reader.get(key).flatMap { try? JSONValue(parsing: $0.value) }
    }
    if used.audiences.contains(ExactString(audience)) { return nil }
    let quoted = GoFormat.quoted(audience)
    if !used.missingObjects.isEmpty {
      let list = used.missingObjects.joined(separator: ", ")
      return "error validating audience \(quoted): "
        + (used.missingObjects.count > 1 ? "[\(list)]" : list)
    }
    let question = AccessAttributes(
      user: request.user, verb: "request-serviceaccounts-token-audience", group: "",
      resource: audience,
      namespace: pod.meta.namespace, name: request.name)
    if request.cluster.authorize(question).isAllowed { return nil }
    return "audience \(quoted) not found in pod spec volume, \(request.user.name) is not "
      + "authorized to request tokens for this audience"
  }
}
