import ClusterReader
import JSONDocument
import Keyspace
import KubernetesClient
import KubernetesCore
import LogHistory
import LogTools
import RecordedLog

// Makes the recording equal to the source. A replay recovers the single writes that the source
// still has. The list after it is what guarantees the result, also if the source was restored.
extension SourceSession {
  struct Start: Sendable {
    var survey: ClusterSurvey
    var positions: [String: UInt64]
    /// The writes that were made during the lists, and so arrive late.
    var late: (through: UInt64, since: UInt64)
  }

  private static let replayTime: Duration = .seconds(1)

  func synchronize(gapCause: String) async throws -> Start {
    try await awaitReadiness()
    let (previous, progress, began) = await (writer.cluster, writer.progress, unixTime())
    if let previous { try await requireSource(previous) }
    let survey = try await survey(checksExclusions: true)
    await writer.follow(survey, in: scope)
    if previous != nil { try await replay(survey, progress) }
    let lists = try await ClusterReader.map(scope.feeds(of: survey.requests)) {
      try await self.relist($0, with: survey.lister)
    }
    let present = try await revision(in: survey.lister.namespace)
    let end = unixTime()
    if previous != nil {
      try await writer.append(
        RecordingGap(from: min(progress.seenThrough, end), to: end, cause: gapCause))
    }
    try await apply(survey, lists, unseenSince: progress.seenThrough)
    try await writer.saveProgress(seenThrough: end)
    return Start(
      survey: survey, positions: await writer.progress.positions, late: (present ?? 0, began))
  }

  /// Returns the resources to follow. The others are among the omissions.
  func survey(checksExclusions: Bool = false) async throws -> ClusterSurvey {
    let recorded = await writer.cluster
    let wanted = (recorded?.namespaces ?? scope.namespaces).first
    var survey = try await ClusterReader(
      client: client, scope: wanted ?? client.configuration.namespace, keepsNewer: true
    ).survey()
    if recorded != nil || wanted != nil { survey.lister.namespace = wanted }
    survey.omissions += survey.requests.filter { $0.storage == nil }.map {
      Omission(resource: $0.name, cause: .unavailable("Taffrail does not have this resource"))
    }
    survey.requests = survey.requests.filter { $0.storage != nil } + [.builtIn(.events)]
    let (excluded, unmatched) = scope.excluded(among: survey.requests)
    guard !excluded.contains(ClusterReader.definitions.description) else {
      throw RecorderError(
        "custom resources cannot be read without their CRDs; exclude those resources instead")
    }
    for name in unmatched where checksExclusions {
      // A name with a group may be that of a CRD which is installed later.
      guard recorded != nil || name.contains(".") else {
        throw RecorderError(
          "--exclude \(name) matches no resource; use a NAME from `kubectl api-resources`")
      }
      report("--exclude \(name) matches no resource yet.")
    }
    survey.requests.removeAll { excluded.contains($0.name) }
    survey.omissions += excluded.map {
      Omission(resource: $0, cause: .unavailable(RecordedCluster.excluded))
    }
    return survey
  }

  /// Writes the differences of `lists`, removes the objects of resources that are gone, and records
  /// which resources are missing.
  func apply(_ survey: ClusterSurvey, _ lists: [Relisting], unseenSince: UInt64) async throws {
    var missing: [String: String] = [:]
    for omission in survey.omissions where !omission.isWholeAPI {
      missing[omission.resource] = Self.error(of: omission)
    }
    let (planned, state) = (Set(survey.requests.map(\.name)), writer.state)
    var all = lists
    for resource in Self.resources(in: state)
    where !planned.contains(resource.description) && missing[resource.description] == nil {
      if let api = survey.omissions.first(where: { $0.resource.hasPrefix(resource.group + "/") }) {
        missing[resource.description] = Self.error(of: api)
        continue
      }
      var gone = Relisting(Feed(request: .builtIn(resource)))
      try gone.finish(with: state, coder: writer.directory.coder)
      all.append(gone)
    }
    if await writer.cluster == nil { all += try finishFirstList(lists, of: survey) }
    var outlines = Relisting(Feed(request: .builtIn(ClusterReader.definitions)))
    try outlines.compare(
      survey.outlines.filter {
        state.get(ClusterReader.definitions.key(name: $0.meta.name)) == nil
      },
      with: state, coder: writer.directory.coder, minor: 0, wasRecorded: false)
    try await writer.append { [all = all + [outlines]] in
      Relisting.ordered(all, unseenSince: unseenSince, time: unixTime())
    }
    let namespaces =
      scope.namespaces.isEmpty ? survey.lister.namespace.map { [$0] } ?? [] : scope.namespaces
    try await writer.describe { [missing, client] cluster in
      cluster.locate(at: client.configuration)
      // Objects that are not written again stay as an earlier release recorded them.
      if cluster.minor <= ServerVersion.ownMinor { cluster.keepsUnknownFields = true }
      (cluster.gitVersion, cluster.minor) = (survey.version.gitVersion, survey.version.minor)
      cluster.namespaces = namespaces
      cluster.served = survey.served.map { "\($0.group)/\($0.version)/\($0.resource)" }.sorted()
      for name in Set(cluster.withheld.keys).subtracting(planned).union(missing.keys) {
        cluster.setError(missing[name], of: name, in: nil)
      }
      for list in lists {
        cluster.setError(list.error, of: list.request.name, in: list.feed.partition)
      }
    }
    for list in lists where list.error == nil {
      await writer.setPosition(list.position, of: list.feed)
    }
  }

  /// Requires access to each namespace, and returns the removal of the objects that an unfinished
  /// start has left in others.
  private func finishFirstList(_ lists: [Relisting], of survey: ClusterSurvey) throws -> [Relisting]
  {
    let byNamespace = Dictionary(grouping: lists.filter(\.request.isNamespaced)) {
      $0.feed.namespace(with: survey.lister) ?? "default"
    }
    if let name = byNamespace.filter({ $0.value.allSatisfy { $0.error != nil } }).keys.min() {
      throw RecorderError(
        "this user may not list anything in namespace \(name); grant it get, list and watch, or "
          + "pass --namespace")
    }
    guard scope.namespaces.count > 1 else { return [] }
    return try survey.requests.filter(\.isNamespaced).map { request in
      var others = Relisting(Feed(request: request))
      try others.finish(
        with: writer.state, coder: writer.directory.coder, keeping: scope.namespaces)
      return others
    }
  }

  /// Lists a feed, which no watch may write meanwhile.
  func relist(_ feed: Feed, with lister: ResourceLister) async throws -> Relisting {
    let (cluster, coder) = (await writer.cluster, writer.directory.coder)
    let (request, isWithheld) = (feed.request, await writer.isWithheld(feed))
    var (result, lister) = (Relisting(feed), lister)
    lister.namespace = feed.namespace(with: lister)
    // Events often have an etcd of their own.
    if request.source == .events { lister.revision = nil }
    let error: String
    do {
      let outcome = try await lister.list(request) { [self, minor = lister.minor] items, isFirst in
        if isFirst { result = Relisting(feed) }
        try result.compare(
          items, with: writer.state, coder: coder, minor: minor,
          wasRecorded: cluster != nil && !isWithheld)
        guard cluster == nil else { return }
        // The first list needs no order, so it is never in memory as a whole.
        try await writer.append { [result] in
          Relisting.ordered([result], unseenSince: nil, time: unixTime())
        }
        result.puts = []
      }
      guard let omission = outcome.omission else {
        result.position = outcome.revision
        try result.finish(with: writer.state, coder: coder)
        return result
      }
      error = Self.error(of: omission)
    } catch let failure as ClusterReadError {
      // One resource may fail alone, as Secrets do without their KMS plugin.
      try await probe.confirm()
      error = failure.description
    }
    result = Relisting(feed)
    result.error = String(error.prefix(300))
    return result
  }

  /// A starting server denies requests until it has loaded its roles.
  private func awaitReadiness() async throws {
    for _ in 0..<60 {
      guard try await client.raw(method: "GET", path: "/readyz").status == 500 else { return }
      try await Task.sleep(for: .milliseconds(250))
    }
  }

  private func requireSource(_ recorded: RecordedCluster) async throws {
    let path = writer.directory.files.directory
    guard scope.namespaces == recorded.namespaces else {
      let scope = recorded.scope ?? "all namespaces"
      throw RecorderError("\(path) records \(scope); name a new directory, or omit --namespace")
    }
    let isSource = try await recorded.isReached(by: client, namespace: "default") {
      try writer.state.get($0).map(writer.directory.coder.object)
    }
    guard !isSource else { return }
    throw RecorderError(
      "\(path) is the recording of another cluster (last seen at \(recorded.server)) than the one "
        + "now at \(client.configuration.server); name a new directory, or check the kubeconfig")
  }

  private func replay(_ survey: ClusterSurvey, _ progress: RecordingProgress) async throws {
    let limit = survey.lister.revision ?? .max
    // The watches of a distant server need some time to connect.
    let dialTime = try await ContinuousClock().measure { try await probe.confirm() }
    await withTaskGroup(of: Void.self) { group in
      for feed in scope.feeds(of: survey.requests) {
        guard let position = progress.positions[feed.name], position > 0, position < limit
        else { continue }
        group.addTask {
          _ = await self.watch(
            feed, with: survey.lister, after: position,
            late: (limit, progress.seenThrough))
        }
      }
      try? await Task.sleep(for: Self.replayTime + min(dialTime * 4, .seconds(5)))
      group.cancelAll()
    }
    try await writer.append { self.buffer.withLock { $0.take() }.filter { $0.sighting == .late } }
  }

  private func revision(in namespace: String?) async throws -> UInt64? {
    let path = ResourcePath.path(of: .pods, namespace: namespace, query: [("limit", "1")])
    let response = try await client.document(at: path)
    return (try? response.get()).flatMap { UInt64($0.meta.resourceVersion) }
  }

  private static func error(of omission: Omission) -> String {
    switch omission.cause {
    case .forbidden: ""
    case .unavailable(let message): message
    case .aggregated, .notServed, .unsupported: "the API server does not serve it"
    }
  }

  /// Returns the resources of which the recording has objects, without their versions.
  private static func resources(in state: any KeyspaceReader) -> [GroupVersionResource] {
    var (found, next): ([GroupVersionResource], Key?) = ([], Key(""))
    while let start = next, let key = state.range(from: start, to: nil, limit: 1).first?.key {
      let name = String(key.description.prefix { $0 != "/" })
      let plural = String(name.prefix { $0 != "." })
      if !LoggedEvent.isInternal(key) {
        found.append(.init(group: String(name.dropFirst(plural.count + 1)), resource: plural))
      }
      next = Key(name + "/").prefixEnd
    }
    return found
  }
}
