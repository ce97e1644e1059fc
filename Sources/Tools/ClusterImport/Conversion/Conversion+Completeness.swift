import ClusterReader
import KubernetesCore

extension Conversion {
  /// Reports the objects and fields that the reader could not deliver.
  ///
  /// - Throws: If the source stores objects that are missing, unless `leftOut` names their resource.
  mutating func checkCompleteness(of cluster: ListedCluster, leftOut: Set<String>) throws {
    var (errors, accepted, aggregated) = ([String](), [String](), [String]())
    for omission in cluster.omissions {
      let name = omission.resource
      let reason: String
      switch omission.cause {
      case .aggregated:
        if !name.hasPrefix("metrics.k8s.io/") { aggregated.append(name) }
        continue
      case .forbidden: reason = "forbidden; use an administrator's kubeconfig"
      case .unavailable(let message): reason = "\(message); repair its API or conversion webhook"
      case .notServed: reason = "its CRD serves no version; serve one, or delete the CRD"
      case .unsupported where name == "podsecuritypolicies.policy":
        // An upgrade of the source to 1.25 would drop them too.
        report.add(
          .actions, "pod-security-policies",
          "PodSecurityPolicies no longer exist, and are left out. If the source enforced them, "
            + "label your namespaces for Pod Security admission. Remove them from Helm releases "
            + "before the move, or those cannot be upgraded.")
        if leftOut.contains(name) { accepted.append(name) }
        continue
      case .unsupported(let version, let count):
        reason = "Taffrail cannot store \(count) of its objects in \(version); upgrade the source"
      }
      if leftOut.contains(name) {
        accepted.append(name)
      } else {
        errors.append("\(name): \(reason)")
      }
    }
    guard errors.isEmpty else {
      throw ImportError(
        (["cannot read the whole cluster, so no file was written:"] + errors.map { "  \($0)" }
          + ["To import without the objects of a resource, pass --leave-out RESOURCE."])
          .joined(separator: "\n"))
    }
    report.add(
      .actions, "leave-out-unused", leftOut.subtracting(accepted).sorted(),
      "--leave-out had no effect for these, because it applies only to an unreadable resource.")
    report.add(.leftOut, "resources", accepted, "Unreadable objects, as --leave-out allows.")
    report.add(
      .leftOut, "aggregated-apis", aggregated,
      "Objects of aggregated APIs. Their APIServices are kept, and their servers store the objects."
    )
    report.add(
      .leftOut, "fields",
      cluster.lists.flatMap { list in
        list.droppedFields.keys.sorted().map { "\(list.kind) \($0)" }
      },
      "Fields that Kubernetes 1.\(ServerVersion.ownMinor) does not have.")
    if !cluster.isSnapshot {
      report.add(
        .actions, "no-snapshot",
        "The source could not list all resources at one revision. If a Job or a rollout ran "
          + "meanwhile, let it finish and import again.")
    }
  }
}
