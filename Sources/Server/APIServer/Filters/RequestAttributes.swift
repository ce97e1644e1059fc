import KubernetesCore

extension AccessAttributes {
  /// Creates the attributes by which a request is authorized.
  init(_ info: RequestInfo, user: UserInfo, query: QueryParameters?) {
    guard info.isResource else {
      self.init(user: user, verb: info.verb, path: info.path)
      return
    }
    self.init(
      user: user, verb: info.verb, group: info.group, resource: info.resource,
      subresource: info.subresource, namespace: info.namespace,
      name: info.name.isEmpty ? info.listedName : info.name)
    // Only the node authorizer reads field selectors.
    if NodeIdentity.nodeName(of: user) != nil, let text = query?["fieldSelector"] {
      for term in (try? FieldSelector(parsing: text))?.terms ?? [] where !term.negated {
        selectedFields[term.field] = term.value
      }
    }
  }
}

extension RequestLimiter.Kind {
  /// Selects the concurrency limit of a request.
  ///
  /// Probes, Leases and node statuses have their own limit, so that an overload by other clients
  /// does not make nodes and leaders look dead.
  init(of info: RequestInfo, _ user: UserInfo) {
    if info.isLongRunning {
      self = .longRunning
    } else if !info.isResource {
      self = info.access == .probe ? .system : .reading
    } else if Self.isHeartbeat(info), Self.isComponent(user) {
      self = .system
    } else if info.resource == "leases", info.namespace == "kube-node-lease", info.isMutating,
      user.groups.contains("system:masters")
    {
      // Hollow nodes authenticate as an administrator.
      self = .system
    } else {
      self = info.isMutating ? .mutating : .reading
    }
  }

  /// Whether a node renews its own Lease.
  static func isRenewal(_ info: RequestInfo, _ user: UserInfo) -> Bool {
    info.resource == "leases" && info.group == "coordination.k8s.io"
      && info.namespace == "kube-node-lease" && (info.verb == "patch" || info.verb == "update")
      && NodeIdentity.nodeName(of: user) == info.name
  }

  /// Whether a component's write waits during an overload. Elections and the response to a failed
  /// node do not.
  static func yieldsToHeartbeats(_ info: RequestInfo, _ user: UserInfo) -> Bool {
    info.isMutating && !isHeartbeat(info)
      && user.name != "system:serviceaccount:kube-system:node-controller"
  }

  private static func isHeartbeat(_ info: RequestInfo) -> Bool {
    info.resource == "leases" || info.resource == "nodes" && info.subresource == "status"
  }

  private static func isComponent(_ user: UserInfo) -> Bool {
    user.groups.contains("system:nodes") || user.name.hasPrefix("system:kube-")
      || user.name.hasPrefix("system:serviceaccount:kube-system:")
  }
}
