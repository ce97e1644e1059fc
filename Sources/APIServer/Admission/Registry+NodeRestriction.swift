import JSONDocument
import Keyspace
import KubernetesAPI

extension Registry {
  /// Holds nodes to their own objects; costs nothing for everybody else.
  func checkNodeRestriction(
    _ operation: NodeRestriction.Operation, _ new: JSONValue, old: JSONValue?,
    _ info: ResourceInfo, subresource: String, _ context: RequestContext
  ) throws(APIStatus) {
    guard let node = NodeIdentity.nodeName(of: context.user),
      configuration.isEnabled(AdmissionPlugin.nodeRestriction)
    else { return }
    let name = operation == .delete ? old?.name ?? "" : new.shownName
    guard !node.isEmpty else {
      throw .forbidden(
        info.gvr, name: name, "could not determine node from user \"\(context.user.name)\"")
    }
    // A `generateName` is no name: the object would get a suffix.
    let isOwnName = (operation == .delete ? old?.name : new.name) == node
    var problem: String?
    switch info.groupResource {
    case "nodes":
      problem = NodeRestriction.refusal(node: node, operation, nodeObject: new, old: old)
    case "pods":
      problem = NodeRestriction.refusal(
        node: node, operation, pod: new, old: old, subresource: subresource)
      if problem == nil, operation == .create, subresource.isEmpty {
        problem = try ownerProblem(new, node)
      }
    case "persistentvolumeclaims":
      problem = NodeRestriction.refusal(
        node: node, claim: new, old: old ?? .null, subresource: subresource)
    case "certificatesigningrequests.certificates.k8s.io" where operation == .create:
      problem = NodeRestriction.refusal(node: node, certificateRequest: new)
    case "leases.coordination.k8s.io":
      let namespace = operation == .delete ? old?.namespace ?? "" : new.namespace
      if namespace != "kube-node-lease" {
        problem =
          "can only access leases in the \"kube-node-lease\" system namespace"
      } else if !isOwnName {
        problem = "can only access node lease with the same name as the requesting node"
      }
    case "csinodes.storage.k8s.io":
      if !isOwnName {
        problem = "can only access CSINode with the same name as the requesting node"
      }
    case "resourceslices.resource.k8s.io" where operation != .update:
      let own = (operation == .delete ? old : new)?.at("spec", "nodeName")?.stringValue
      if own != node {
        problem =
          operation == .delete
          ? "can only delete ResourceSlice with the same NodeName as the requesting node"
          : "can only create ResourceSlice with the same NodeName as the requesting node"
      }
    default: break
    }
    if let problem { throw .forbidden(info.gvr, name: name, problem) }
  }

  /// Checks a node's status update as it was sent, so that a forbidden change outside `status` is
  /// denied rather than dropped.
  func checkNodeRestriction(sentStatus sent: JSONValue, old: JSONValue, _ write: WriteRequest)
    throws(APIStatus)
  {
    guard write.subresource == "status", NodeIdentity.nodeName(of: write.context.user) != nil else {
      return
    }
    var sent = sent
    // No rule for pods reads a default, and their status updates are frequent.
    if !write.info.isPods { Defaulting.apply(to: &sent, resource: write.info, stored: old) }
    try checkNodeRestriction(
      .update, sent, old: old, write.info, subresource: "status", write.context)
  }

  /// The owner of a mirror pod is the node that is there, not one that was of this name.
  private func ownerProblem(_ pod: JSONValue, _ node: String) throws(APIStatus) -> String? {
    guard let owner = pod.at("metadata", "ownerReferences")?[0] else { return nil }
    let key = Key(resource: "nodes", group: "", namespace: "", name: node)
    guard let entry = store.current().get(key) else { throw .notFound(.nodes, name: node) }
    let uid = try ObjectCodec.parse(entry.value, key: key).uid
    let named = owner["uid"]?.stringValue ?? ""
    return named == uid ? nil : "node \(node) UID mismatch: expected \(named) got \(uid)"
  }

  /// A node gets tokens for the pods that run on it.
  func checkNodeToken(
    _ request: JSONValue, namespace: String, name: String, _ context: RequestContext
  ) throws(APIStatus) {
    guard let node = NodeIdentity.nodeName(of: context.user),
      configuration.isEnabled(AdmissionPlugin.nodeRestriction)
    else { return }
    func refuse(_ message: String) -> APIStatus {
      .forbidden(.serviceAccounts, name: name, message)
    }
    guard let reference = request.at("spec", "boundObjectRef"),
      reference["apiVersion"]?.stringValue == "v1",
      reference["kind"]?.stringValue == "Pod", let pod = reference["name"]?.stringValue,
      !pod.isEmpty
    else { throw refuse("node requested token not bound to a pod") }
    guard let uid = reference["uid"]?.stringValue, !uid.isEmpty else {
      throw refuse("node requested token with a pod binding without a uid")
    }
    let key = Key(resource: "pods", group: "", namespace: namespace, name: pod)
    guard let entry = store.current().get(key) else { throw .notFound(.pods, name: pod) }
    let value = try ObjectCodec.parse(entry.value, key: key)
    guard value.uid == uid else {
      throw refuse(
        "the UID in the bound object reference (\(uid)) does not match the UID in record. The "
          + "object might have been deleted and then recreated")
    }
    guard value.at("spec", "nodeName")?.stringValue == node else {
      throw refuse("node requested token bound to a pod scheduled on a different node")
    }
    if let problem = audienceProblem(request, pod: value, account: name, context.user) {
      throw refuse(problem)
    }
  }

  /// Denies an audience that neither the pod's volumes use nor RBAC grants to the node.
  private func audienceProblem(
    _ request: JSONValue, pod: JSONValue, account: String, _ user: UserInfo
  ) -> String? {
    let audiences = request["spec"]?.strings("audiences") ?? []
    guard audiences.count <= 1 else { return "node may only request 0 or 1 audiences" }
    let audience = audiences.first ?? ""
    let reader = store.current()
    let used = PodAudiences(pod) { resource, namespace, name in
      let key = Key(
        resource: resource.resource, group: resource.group, namespace: namespace, name: name)
      return reader.get(key).flatMap { try? JSONValue(parsing: $0.value) }
    }
    if used.audiences.contains(audience) { return nil }
    let quoted = GoFormat.quoted(audience)
    if !used.missingObjects.isEmpty {
      let list = used.missingObjects.joined(separator: ", ")
      return "error validating audience \(quoted): "
        + (used.missingObjects.count > 1 ? "[\(list)]" : list)
    }
    let question = AccessAttributes(
      user: user, verb: "request-serviceaccounts-token-audience", group: "", resource: audience,
      namespace: pod.namespace, name: account)
    if access?.allows(question) ?? true { return nil }
    return "audience \(quoted) not found in pod spec volume, \(user.name) is not authorized to "
      + "request tokens for this audience"
  }
}
