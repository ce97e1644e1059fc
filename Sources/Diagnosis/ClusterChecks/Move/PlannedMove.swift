import JSONDocument
import Keyspace
import KubernetesCore

/// The facts about a move to Taffrail that the objects before and after it do not show.
package struct PlannedMove: Sendable {
  /// The objects that do not move. Taffrail may create one of the same name.
  package var leftOut: Set<Subject> = []
  /// The files and directories on the hosts that the old cluster has maintained.
  package var retiredPaths: [String] = []
  /// The ports on which Taffrail listens and the old cluster did not, such as `UDP/53`, by node.
  package var hostPorts: [String: Set<String>] = [:]
  /// The allocatable resources of each node if its host does not use its generated files.
  package var defaultAllocatable: [String: [String: Quantity]] = [:]
  /// Whether the kubelets serve the cluster's DNS.
  package var usesBuiltInDNS: Bool = true
  package var usesBuiltInProxy: Bool = true
  /// Whether k3s's ServiceLB serves the source's load balancers.
  package var usesServiceLB: Bool = false
  /// The nodes whose hosts probably have an address that neither cluster knows.
  package var multihomedNodes: Set<String> = []
  /// The nodes whose options name all of their external addresses, or `none`.
  package var describedNodes: Set<String> = []
  /// The addresses of the source's API that no host has. They may be public or floating ones.
  package var unassignedAddresses: Set<String> = []
  /// The addresses on which the source opens node ports, by node; all for a node without an entry.
  package var nodePortRanges: [String: [IPRange]] = [:]

  package init() {}

  /// Returns what works in `source` and would not in `result`, the most severe first.
  package func findings(from source: ClusterState, to result: ClusterState) -> [Finding] {
    let earlier = StateReader(source)
    let state = StateReader(result, earlier: earlier)
    let hosts = HostChecks(move: self, state: state)
    let own =
      hosts.findings + LoadBalancerCheck.findings(of: self, in: state)
      + LeftOutCheck(move: self, earlier: earlier, state: state).findings
    // These checks say more than the scheduler or a condition about the same object.
    let explained = Set(
      own.filter { $0.kind.has(.importCause) && $0.severity == .harm }
        .map(\.subject))
    let general = Checks.findings(from: source, to: result).filter {
      !leftOut.contains($0.subject) && !LoadBalancerCheck.isStillPending($0, earlier: earlier)
        && !($0.kind.has(.importEffect) && explained.contains($0.subject))
    }
    let accepted = own.map { finding in
      var finding = finding
      finding.accept(byAnnotationOf: state.object(finding.subject))
      return finding
    }
    return (general + accepted).sorted(by: Finding.isOrdered)
  }
}
