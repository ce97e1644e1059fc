import ChangeOwners
import ClusterChecks
import JSONDocument
import Keyspace
import LogHistory
import LogTools
import RecordedLog

extension PageQueries {
  /// Returns the lanes from `since` to `until`. While `isPartial` is set, they begin at
  /// `knownSince`, and another request reads further back.
  func lanes(_ parameters: PageParameters, _ history: any LogSource) async throws -> JSONValue {
    let (filter, since) = (try parameters.filter(), try parameters.number("since"))
    let until = try parameters.number("until")
    guard since < until else { throw PageError(400, "until must be later than since") }
    var report = LaneReport(
      window: since..<until, revision: try parameters.number("at"),
      search: SearchTerms(parameters["search"] ?? ""), labels: filter.labels,
      state: parameters["status"].flatMap { Health.State(rawValue: $0.lowercased()) },
      limit: Int(try parameters.number("limit", in: 1...2_000)))

    let latest = try await history.moment(.latest)
    let (retained, scope) = (latest.retained, filter.namespace ?? history.restrictedNamespace)
    var index: HealthIndex
    if let cached = try await indexes.value(for: scope)?.validated(
      retained: retained, from: history)
    {
      index = cached
    } else {
      index = try await HealthIndex(namespace: scope, at: retained.upperBound, from: history)
    }
    // The rollout that broke a workload may precede the window.
    let earliest = try await history.revision(at: since - min(since, Lane.leadMilliseconds))
    let first = min(max(earliest, retained.lowerBound), retained.upperBound)
    let isComplete = try await index.extend(to: first...retained.upperBound, from: history)
    let health = index.health
    var isChecked = false
    if isComplete {
      isChecked = try await index.checks.update(
        namespace: scope, displayed: parameters["live"] == "1" ? nil : report.revision,
        retained: retained, health: health,
        from: history)
    }
    let ownership = Ownership(in: history, known: index.origins, deadline: .now + Self.searchBudget)
    let sets = try await ownership.sets(
      of: index.changes.all.filter { report.window.contains($0.event.timeMilliseconds) })
    index.origins = ownership.known
    indexes.store(index, for: scope)

    report.findings = index.checks.newest?.marks ?? [:]
    let lanes = report.lanes(in: health, faults: index.checks.faults)
    let found = try await causes(of: report.incidents(in: lanes, changes: index.changes), history)
    var response = report.json(lanes, changes: index.changes, sets: sets, causes: found.causes)
    let known = try await history.moment(
      .revision(min(max(index.knownSince, retained.lowerBound), retained.upperBound)))
    response["incidents"] = index.checks.newest.map(report.incidents(of:))
    response["knownSince"] = .unsigned(known.timeMilliseconds ?? known.oldestMilliseconds ?? 0)
    response["isPartial"] = .bool(!isChecked || !found.isComplete || !ownership.isComplete)
    let withheld = index.checks.failedLists.union(
      index.withheld.filter { history.recording != nil || HealthIndex.resources.contains($0) }
    ).sorted()
    if !withheld.isEmpty {
      let cause = history.recording == nil ? "you may not list" : "the recording lacks"
      response["notice"] = .string(
        "Health is incomplete: \(cause) \(withheld.prefix(8).joined(separator: ", "))"
          + (withheld.count > 8 ? " and \(withheld.count - 8) more." : "."))
    } else if index.isFull, index.knownSince > first {
      response["notice"] =
        "The lanes are at their size limit; choose a namespace to see further back."
    }
    return .object(response)
  }
}
