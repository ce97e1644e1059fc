import KubernetesCore

extension Registry {
  /// Authorizes `create` for a PUT or a server-side apply of an object that does not exist.
  ///
  /// Unlike for a POST, the check includes the object's name, so `resourceNames` can restrict it.
  ///
  /// - Throws: 403 if the user may not create the object.
  func authorizeCreateOnUpdate(_ subject: AdmissionSubject, _ user: UserInfo) throws(APIStatus) {
    var attributes = AccessAttributes(
      user: user, verb: "create", group: subject.info.group, resource: subject.info.resource,
      namespace: subject.namespace, name: subject.name)
    attributes.version = subject.info.version
    guard let decision = access?.decide(attributes), !decision.isAllowed else { return }
    throw attributes.denial(decision.reason)
  }
}
