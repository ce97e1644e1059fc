import APIRegistry
import APIServer
import KubernetesCore
import ServiceProxy

/// Do NetworkPolicies let a workload reach the API server, and addresses outside the cluster?
enum EgressCheck: WorkloadCheck {
  static let api: Subject = Subject(.services, namespace: "default", name: "kubernetes")

  static func findings(of workload: PodSource, in state: StateReader) -> [Finding] {
    guard state.hasNetworkPolicies, let index = state.network.indexes[workload.subject],
      state.network.evaluator.isolatesEgress(of: index)
    else { return [] }
    var findings = deniedAPI(of: workload, at: index, in: state)
    if let earlier = state.earlier, reachesOutside(workload.subject, in: state) == false,
      reachesOutside(workload.subject, in: earlier) == true
    {
      findings.append(
        Finding(
          .warning, .connectionDenied, workload.subject,
          "a NetworkPolicy now denies all its connections to addresses outside the cluster"))
    }
    return findings
  }

  /// A role that was granted to the pods' account is the evidence that they call the API.
  private static func deniedAPI(of workload: PodSource, at index: Int, in state: StateReader)
    -> [Finding]
  {
    guard let user = PermissionCheck.user(of: workload, in: state) else { return [] }
    let (evaluator, namespace) = (state.network.evaluator, workload.subject.namespace)
    // Policies apply after the Service's address is translated.
    let endpoints = state.slices(of: api).flatMap { slice in
      slice.endpoints.flatMap(\.addresses).compactMap { IPAddress($0) }.flatMap { address in
        slice.ports.compactMap(\.port).map { (address: address, port: Int($0)) }
      }
    }
    let isAllowed = endpoints.contains {
      evaluator.allows(
        from: index, toOutside: $0.address, port: .init(number: $0.port, protocol: ""))
    }
    guard !isAllowed else { return [] }
    // The kubelets let a pod reach its own node under any policy.
    let hosts = state.pods(of: workload).map { IPAddress($0.status.hostIP) }
    let isLocal = !hosts.isEmpty && Set(hosts).isSubset(of: endpoints.map(\.address))
    guard !isLocal || state.hasPolicyAddOn else { return [] }
    let own = RuleCoverage.missing(
      state.accessPolicy.rules(for: user, namespace: namespace),
      from: state.accessPolicy.rules(
        for: UserInfo(name: "", groups: user.groups), namespace: namespace))
    guard !own.isEmpty else {
      if !state.canList(Subject(.rbac("rolebindings"), namespace: namespace)) {
        let account = Subject(.serviceAccounts, namespace: namespace, name: workload.accountName)
        state.assume(account, "needs no access to the API server, which a NetworkPolicy may deny")
      }
      return []
    }
    guard !endpoints.isEmpty || !evaluator.reachesOutside(from: index) else {
      if !state.canList(Subject(.endpointSlices, namespace: api.namespace)) {
        state.assume(api, "has an address that the NetworkPolicies allow")
      }
      return []
    }
    let target = endpoints.first.map { ", such as \($0.address) on port \($0.port)" } ?? ""
    return [
      Finding(
        .harm, .connectionDenied, workload.subject, aspect: "api",
        "a NetworkPolicy denies its connections to the API server, although its account "
          + "\(workload.accountName) has a role; allow the endpoints of \(api)\(target)")
    ]
  }

  private static func reachesOutside(_ workload: Subject, in state: StateReader) -> Bool? {
    let network = state.network
    return network.indexes[workload].map(network.evaluator.reachesOutside)
  }
}
