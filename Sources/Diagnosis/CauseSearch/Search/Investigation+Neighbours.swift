import ClusterChecks
import JSONDocument
import Keyspace
import KubernetesCore
import LogHistory

/// Finds changes to objects that a failing workload does not name, and that still reach it.
extension Investigation {
  /// The time within which another client's load or migration shows.
  private static let loadSeconds: Double = 120
  private static let overloadPhrases: [String] = [
    "too many", "429", "exhausted", "rate limit", "overloaded", "max clients", "connection slots",
  ]

  /// Returns the recent edits of the other clients of its Services.
  func otherClients(_ comparison: PodComparison) async throws -> [Candidate] {
    guard let well = comparison.outage.baseline?.ready else { return [] }
    let needed = graph.dependencies(of: comparison.workload)
    let clients = try await checks.run(in: [checks.present], reading: []) {
      DependencyGraph.clients(of: needed.filter { $0.isOne(of: .services) }, in: $0[0])
    }.filter { !graph.members.contains($0.key) }
    let isOverloaded = Self.overloadPhrases.contains(where: comparison.symptom.mentions)
    let edits = try await checks.edits(of: Set(clients.keys), in: [], after: well.revision)
    if !edits.isComplete {
      checks.limits.insert("Only the newest edits of the other clients of its Services were read.")
    }
    return edits.changes.compactMap { edit in
      let (client, isNew) = (edit.event.subject, edit.event.previousRevision == 0)
      guard let service = clients[client],
        comparison.outage.start.seconds(since: edit.event.instant) < Self.loadSeconds
      else { return nil }
      let addsLoad = isNew || edit.isTrigger && edit.edits.contains { $0.path == "spec.replicas" }
      guard addsLoad || !edit.isTrigger else { return nil }
      let score =
        if isOverloaded { addsLoad ? Score.dependency : Score.threshold } else {
          isNew && client.isOne(of: .jobs) ? Score.weak : Score.threshold - 5
        }
      var found = comparison.around(
        score, edit.event, "it shares \(service) with \(client), which changed")
      found.field = edit.field
      return found
    }
  }

  /// Returns the new Services whose variables, such as `REDIS_PORT`, the program reads by accident.
  func serviceLinks(_ comparison: PodComparison) async throws -> [Candidate] {
    let (run, symptom) = (comparison.outage.first, comparison.symptom)
    guard let well = comparison.outage.baseline, !comparison.outage.isInPlace,
      run.pod.spec.enableServiceLinks != false
    else { return [] }
    let commands = run.pod.spec.containers.flatMap { $0.command + $0.args }
    let defined = run.pod.spec.containers.flatMap(\.env).map(\.name)
    var found: [Candidate] = []
    for service in try await checks.objects([Subject(.services, namespace: run.subject.namespace)])
    where service.createRevision > well.start.revision {
      let variable =
        String(service.subject.name.uppercased().map { $0 == "-" ? "_" : $0 }) + "_PORT"
      let address = CoreV1.Service(service.object ?? .null).spec.clusterIP
      // A client of that Service prints its address too.
      let isQuoted =
        symptom.mentions(variable)
        || symptom.mentions("tcp \(address)") && !graph.members.contains(service.subject)
      guard !["", "None"].contains(address), !defined.contains(variable),
        isQuoted || commands.contains(where: { $0.contains(variable) }),
        let creation = try await trace(
          of: KeyVersion(key: service.key, revision: service.createRevision))?.externalChange
      else { continue }
      found.append(
        comparison.around(
          Score.untried + (isQuoted ? 25 : 0), creation.event,
          "unless enableServiceLinks is false, new pods get \(variable) from this Service, which was created"
        ))
    }
    return found
  }
}
