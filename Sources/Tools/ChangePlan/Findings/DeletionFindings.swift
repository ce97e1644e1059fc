import ClusterFork
import JSONDocument
import Kubelet
import KubernetesCore

extension ChangedObjects {
  /// Resources that have findings of their own, or that controllers derive from others.
  private static let judgedElsewhere: Set<String> = Set(
    (Workload.resources + [
      .pods, .services, .endpoints, .endpointSlices, .controllerRevisions, .persistentVolumes,
      .persistentVolumeClaims, .leases,
    ]).map(\.description))

  /// The objects that go with a deleted owner, namespace or CRD, and deletions that do not finish.
  var deletionFindings: [Finding] {
    var findings: [Finding] = []
    var cascades: [Subject: [ChangedObject]] = [:]
    for change in all where change.isRemoved {
      let subject = change.subject
      if change.isTerminating, change.isWrittenByClient,
        !subject.isOne(of: .persistentVolumeClaims, .persistentVolumes)
      {
        let finalizers = change.last.meta.finalizers.joined(separator: ", ")
        findings.append(
          Finding(
            .unknown, .deletionBlocked, subject,
            "stays Terminating in the fork; it waits for "
              + (finalizers.isEmpty ? "its contents" : "the finalizer \(finalizers)")))
      }
      guard !change.isWrittenByClient, !Self.judgedElsewhere.contains(subject.resource),
        !Self.isInEveryNamespace(subject)
      else { continue }
      let group = Subject(resource: subject.resource, namespace: subject.namespace, name: "")
      cascades[group, default: []].append(change)
    }
    for (group, changes) in cascades {
      let names = changes.map(\.subject.name).sorted()
      let areDependents = changes.allSatisfy { !$0.last.meta.ownerReferences.isEmpty }
      findings.append(
        Finding(
          areDependents ? .warning : .harm, .objectsDeleted, group, count: names.count,
          "\(counted(names.count, areDependents ? "dependent" : "object")) deleted as well: "
            + names.prefix(5).joined(separator: ", ") + (names.count > 5 ? ", …" : "")))
    }
    return findings + referenceFindings
  }

  private static func isInEveryNamespace(_ subject: Subject) -> Bool {
    (subject.isOne(of: .serviceAccounts) && subject.name == "default")
      || (subject.isOne(of: .configMaps) && subject.name == "kube-root-ca.crt")
  }

  /// The running pods that lose a ConfigMap, a Secret or a key that their next start needs.
  private var referenceFindings: [Finding] {
    let reduced = (self[.configMaps] + self[.secrets]).filter { change in
      change.isRemoved || !Self.keys(of: change.before).isSubset(of: Self.keys(of: change.after))
    }
    var owners = PodOwners(outcome)
    var affected: [Subject: (count: Int, reason: String)] = [:]
    for (namespace, changes) in Dictionary(grouping: reduced, by: \.subject.namespace) {
      let versions = Dictionary(changes.map { ($0.subject, $0) }, uniquingKeysWith: { $1 })
      func obstacle(of pod: CoreV1.Pod, in version: (ChangedObject) -> JSONValue?) -> String? {
        SimulatedPod(pod).obstacle { resource, name in
          versions[Subject(resource, namespace: namespace, name: name)].map {
            version($0).map { .found($0) } ?? .missing
          } ?? .unknown
        }?.message
      }
      for pod in outcome.after.objects(.pods, namespace: namespace).map(CoreV1.Pod.init)
      where pod.isActive && pod.status.phase == "Running" {
        guard let reason = obstacle(of: pod, in: \.after), obstacle(of: pod, in: \.before) == nil
        else { continue }
        affected[owners.owner(of: pod.json), default: (0, reason)].count += 1
      }
    }
    return affected.map { owner, pods in
      Finding(
        .harm, .referenceMissing, owner, count: pods.count,
        "\(counted(pods.count, "pod")) cannot start again: \(pods.reason)")
    }
  }

  /// A Secret has `data` in the same place as a ConfigMap.
  private static func keys(of object: JSONValue?) -> Set<String> {
    let map = CoreV1.ConfigMap(object ?? .null)
    return Set(map.data.object.keys).union(map.binaryData.object.keys)
  }
}
