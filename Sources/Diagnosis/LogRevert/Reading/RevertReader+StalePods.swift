import JSONDocument
import Keyspace
import KubernetesCore
import LogHistory
import RecordedLog

// Reads which pods started with the versions that a revert has undone.
extension RevertReader {
  /// Bounds the former versions that are examined for each object, newest first.
  private static let maximumStaleVersions: Int = 50
  private static let podInputs: Set<String> = [
    "configmaps", "secrets", "serviceaccounts", "services",
  ]

  /// Depends only on the history, so a later run finds the same pods until they restart.
  func staleWorkloads(after input: RevertInput) async throws -> [StaleWorkload] {
    let subjects = input.subjects.filter {
      $0.wasWritten && $0.withheldReason == nil && Self.podInputs.contains($0.reference.resource)
    }
    var found: [StaleWorkload] = []
    let admissions = try await staleAdmissions(after: input)
    let isUpstream = source.recording?.cluster.foreign != nil
    let sets = input.subjects.filter {
      isUpstream && $0.wasWritten && $0.reference.resource == "statefulsets.apps"
    }
    let byNamespace = Dictionary(grouping: subjects + sets) { $0.reference.namespace ?? "" }
      .merging(admissions.mapValues { _ in [] }, uniquingKeysWith: +)
    for (namespace, subjects) in byNamespace.sorted(by: { $0.key < $1.key }) {
      let pods = try await objects(.pods, in: namespace, at: .max).values.map(CoreV1.Pod.init)
      let used = Set(pods.flatMap(\.references).map { [$0.kind.resource.resource, $0.name] })
      var inputs: [StaleInput] = []
      for subject in subjects
      where subject.reference.resource == "services"
        || used.contains([subject.reference.resource, subject.reference.name ?? ""])
      {
        inputs += try await staleInputs(of: subject, since: input.targetRevision)
      }
      var outdated: Set<String> = []
      for set in sets where set.reference.namespace == namespace {
        outdated.formUnion(try await outdatedPods(of: set, among: pods))
      }
      guard !inputs.isEmpty || !outdated.isEmpty || admissions[namespace] != nil else { continue }
      var owners: [String: JSONValue] = [:]
      for resource in StaleWorkload.ownerResources {
        owners.merge(try await objects(resource, in: namespace, at: .max)) { $1 }
      }
      found += StaleWorkload.find(
        among: pods, inputs: inputs, admissions: admissions[namespace] ?? [:], owners: owners,
        outdated: outdated, isUpstream: isUpstream)
    }
    return found
  }

  /// Returns the UIDs of a StatefulSet's unready pods that were created under another template. Its
  /// status may not have followed the revert yet.
  private func outdatedPods(of set: RevertSubject, among pods: [CoreV1.Pod]) async throws
    -> [String]
  {
    guard let present = set.current.map(AppsV1.StatefulSet.init) else { return [] }
    var found: [String] = []
    for pod in pods where !pod.isReady && pod.metadata.controller?.uid == present.metadata.uid {
      let key = set.reference.sibling("pods", pod.metadata.name).prefix
      guard
        let creation = try await source.lastChange(of: key, notAfter: .max)?.event.createRevision,
        let then = try await source.lastChange(of: set.reference.prefix, notAfter: creation)?.event
          .object,
        AppsV1.StatefulSet(then).spec.template.json != present.spec.template.json
      else { continue }
      found.append(pod.metadata.uid)
    }
    return found
  }

  private func staleInputs(of subject: RevertSubject, since target: Revision) async throws
    -> [StaleInput]
  {
    let reference = subject.reference
    func pods(at revision: Revision) async throws -> [String: CoreV1.Pod] {
      try await objects(
        .pods, in: reference.namespace, at: revision,
        fields: ["metadata.uid", "status.containerStatuses", "status.initContainerStatuses"]
      ).mapValues(CoreV1.Pod.init)
    }
    guard let present = try await source.lastChange(of: reference.prefix, notAfter: .max)?.event
    else { return [] }
    guard reference.resource != "serviceaccounts" else {
      guard present.kind == .put, present.createRevision > target else { return [] }
      return [
        StaleInput(reference: reference, podsAtEnd: try await pods(at: present.createRevision))
      ]
    }
    // Later changes to other keys are not undone, and neither are the pods that predate them.
    var undone: Set<String>?
    if case .write(let written) = subject.scope {
      undone = StaleInput.differingKeys(written, subject.target)
    }
    var inputs: [StaleInput] = []
    var end = present.revision
    for _ in 0..<Self.maximumStaleVersions where end > target {
      guard
        let former = try await source.lastChange(of: reference.prefix, notAfter: end - 1)?.event,
        former.revision >= target
      else { break }
      defer { end = former.revision }
      let differing = StaleInput.differingKeys(former.object, present.object)
      let keys = differing.intersection(undone ?? differing)
      guard !keys.isEmpty else { continue }
      inputs.append(
        StaleInput(
          reference: reference, keys: keys, podsAtStart: try await pods(at: former.revision),
          podsAtEnd: try await pods(at: end)))
    }
    return inputs
  }

  /// Returns the objects that the caller may list, by UID.
  private func objects(
    _ resource: GroupVersionResource, in namespace: String?, at revision: Revision,
    fields: [String] = []
  ) async throws -> [String: JSONValue] {
    var query = ObjectQuery(
      revision: revision, resource: resource.description, namespace: namespace)
    query.fields = fields
    let objects = try await source.allObjects(query).objects.compactMap(\.object)
    return Dictionary(objects.map { ($0.meta.uid, $0) }) { first, _ in first }
  }
}
