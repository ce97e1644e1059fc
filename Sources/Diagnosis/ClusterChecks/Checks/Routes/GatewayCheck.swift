import JSONDocument
import KubernetesCore

/// Do the routes and Gateways of the Gateway API have their parents, backends and certificates?
enum GatewayCheck: Check {
  static let group: String = GroupVersionResource.gatewayAPI("gateways").group
  static let resources: [GroupVersionResource] = [
    "httproutes", "grpcroutes", "tlsroutes", "tcproutes", "udproutes", "gateways", "listenersets",
  ].map {
    .gatewayAPI($0)
  }

  static func findings(of subject: Subject, _ object: JSONValue, in state: StateReader) -> [Finding]
  {
    let view = GatewayView(object)
    /// Returns nil for another kind.
    func target(_ reference: ReferenceView, _ kind: String, _ resource: GroupVersionResource)
      -> Subject?
    {
      let namespace = reference.namespace(or: subject.namespace)
      guard ["", kind].contains(reference.kind), ["", resource.group].contains(reference.group)
      else { return nil }
      return Subject(resource, namespace: namespace, name: reference.name)
    }
    func broken(_ target: Subject, _ message: String) -> Finding {
      Finding(.harm, .routeBroken, subject, aspect: target.description, message)
    }
    func denial(_ target: Subject, _ kind: String) -> Finding? {
      // In a mesh, a route may name the Services of any namespace.
      let isMesh = !view.parents.isEmpty && view.parents.allSatisfy { $0.kind == "Service" }
      guard !isMesh, lacksGrant(from: view, to: target, kind: kind, in: state) else { return nil }
      return broken(target, "no ReferenceGrant permits its reference to \(target)")
    }
    var findings: [Finding?] = view.parents.map { parent in
      let found =
        target(parent, "Gateway", .gatewayAPI("gateways"))
        ?? target(parent, "ListenerSet", .gatewayAPI("listenersets"))
        ?? target(parent, "Service", .services)
      return found.flatMap { gateway in
        if state.lacks(gateway) { return broken(gateway, "its parent \(gateway) does not exist") }
        if gateway.isOne(of: .services) { return nil }
        return detachment(of: view, subject, from: gateway, by: parent, in: state).map {
          broken(gateway, "does not attach to \(gateway): \($0)")
        }
      }
    }
    findings += view.backends.map { backend in
      target(backend, "Service", .services).flatMap {
        denial($0, "Service")
          ?? state.finding(of: subject, "a backend", service: $0, port: backend.port)
      }
    }
    let certificates = view.certificates + (view.clientCertificate.map { [($0, [])] } ?? [])
    findings += certificates.map { reference, hosts in
      target(reference, "Secret", .secrets).flatMap {
        denial($0, "Secret")
          ?? ServingCertificate.finding(of: subject, secret: $0, hosts: hosts, in: state)
      }
    }
    if let gateway = view.gateway.flatMap({ target($0, "Gateway", .gatewayAPI("gateways")) }) {
      let isAdmitted = state.object(gateway).map(GatewayView.init)?.allowedListeners.admits(
        isSameNamespace: gateway.namespace == subject.namespace, byDefault: false
      ) { state.object(Subject(.namespaces, name: subject.namespace))?.meta.labelObject }
      if state.lacks(gateway) {
        findings.append(broken(gateway, "its parent \(gateway) does not exist"))
      } else if isAdmitted == false {
        findings.append(broken(gateway, "\(gateway) admits no ListenerSet of this namespace"))
      }
    }
    findings.append(missingClass(of: subject, view, in: state))
    return Array(Set(findings.compactMap(\.self)))
  }

  /// Whether a reference to an object of the core group is known to lack its ReferenceGrant.
  static func lacksGrant(
    from view: GatewayView, to target: Subject, kind: String, in state: StateReader
  ) -> Bool {
    let namespace = view.json.meta.namespace
    guard target.namespace != namespace else { return false }
    let grants = Subject(.gatewayAPI("referencegrants"), namespace: target.namespace)
    let isGranted = state.list(grants).map { GatewayView($0.value) }.contains { grant in
      grant.grantedFrom.contains {
        $0.group == group && $0.kind == view.kind && $0.namespace(or: "") == namespace
      }
        && grant.grantedTo.contains {
          $0.group.isEmpty && $0.kind == kind && ["", target.name].contains($0.name)
        }
    }
    return !isGranted && state.canList(grants)
  }

  /// A controller may create its class later, so only the loss of one is harm.
  private static func missingClass(of subject: Subject, _ view: GatewayView, in state: StateReader)
    -> Finding?
  {
    let wanted = Subject(.gatewayAPI("gatewayclasses"), name: view.className)
    guard !wanted.name.isEmpty, state.object(Subject(.definitions, name: wanted.resource)) != nil,
      state.lacksOptional(wanted)
    else { return nil }
    var old = wanted
    old.name = GatewayView(state.earlier?.object(subject) ?? .null).className
    return Finding(
      state.existed(old) ? .harm : .warning, .routeBroken, subject, aspect: wanted.description,
      "no controller may serve it: \(wanted) does not exist")
  }

  /// Returns why no listener of a Gateway takes a route; nil if one does.
  private static func detachment(
    of route: GatewayView, _ subject: Subject, from gateway: Subject, by parent: ReferenceView,
    in state: StateReader
  ) -> String? {
    let section = parent.text("sectionName")
    guard let listeners = state.object(gateway).map({ GatewayView($0).listeners }) else {
      state.assume(gateway, "has a listener \(section) for \(listed(route.hostnames))")
      return nil
    }
    let selected = listeners.filter { $0.isSelected(by: parent) }
    guard !selected.isEmpty else {
      let port = parent.port.map { " on port \($0)" } ?? ""
      return "it has no listener" + (section.isEmpty ? "" : " \(section)") + port
    }
    let objections = selected.compactMap { listener in
      listener.objection(to: route, isSameNamespace: gateway.namespace == subject.namespace) {
        state.object(Subject(.namespaces, name: subject.namespace))?.meta.labelObject
      }.map { "its listener \(listener.name) \($0)" }
    }
    return objections.count == selected.count ? objections.first : nil
  }
}
