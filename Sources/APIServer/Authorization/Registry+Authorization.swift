import KubernetesAPI

extension Registry {
  /// Authorizes a request that a component in this process makes without the HTTP filter chain.
  ///
  /// - Throws: 403 with the message that the same request would get over HTTPS.
  public func authorize(
    _ user: UserInfo, to verb: String, _ resource: GroupVersionResource, subresource: String,
    namespace: String, name: String
  ) throws(APIStatus) {
    let attributes = AccessAttributes(
      user: user, verb: verb, group: resource.group, resource: resource.resource,
      subresource: subresource, namespace: namespace, name: name)
    guard let access, !access.allowsComponent(attributes) else { return }
    throw attributes.denial(access.decide(attributes).reason)
  }
}

extension UserInfo {
  /// Creates the identity of a control plane component, with the groups that authentication gives a
  /// client of that name.
  public init(component name: String) {
    let accountGroups = Impersonation.serviceAccount(name).map {
      ["system:serviceaccounts", "system:serviceaccounts:\($0.namespace)"]
    }
    self.init(name: name, groups: (accountGroups ?? []) + ["system:authenticated"])
  }
}
