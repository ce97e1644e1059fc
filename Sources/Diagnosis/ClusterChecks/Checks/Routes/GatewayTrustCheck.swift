import JSONDocument
import KubernetesCore

/// Do Gateways and BackendTLSPolicies have the CA bundles with which they verify peers?
enum GatewayTrustCheck: Check {
  static let resources: [GroupVersionResource] = [
    .gatewayAPI("gateways"), .gatewayAPI("backendtlspolicies"),
  ]

  static func findings(of subject: Subject, _ object: JSONValue, in state: StateReader) -> [Finding]
  {
    let view = GatewayView(object)
    let bundles = view.caBundles.filter { $0.kind == "ConfigMap" && $0.group.isEmpty }.map {
      Subject(.configMaps, namespace: $0.namespace(or: subject.namespace), name: $0.name)
    }
    return Set(bundles).sorted().compactMap { bundle in
      let fault: String
      if GatewayCheck.lacksGrant(from: view, to: bundle, kind: "ConfigMap", in: state) {
        fault = "needs a ReferenceGrant"
      } else if state.lacks(bundle) {
        fault = "does not exist"
      } else if let map = state.object(bundle).map(CoreV1.ConfigMap.init),
        !map.data.object.contains("ca.crt"), !map.binaryData.object.contains("ca.crt")
      {
        fault = "has no key ca.crt"
      } else {
        return nil
      }
      return Finding(
        .harm, .certificateInvalid, subject, aspect: bundle.description,
        "its CA bundle \(bundle) \(fault)")
    }
  }
}
