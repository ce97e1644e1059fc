import ClusterReader

/// The part of a cluster that the operator wants recorded. Pure.
struct RecordingScope: Sendable {
  /// Sorted; empty for all that the user may list.
  var namespaces: [String]
  /// Plurals or kinds, each with an optional `.GROUP`.
  var exclusions: [String]

  func feeds(of requests: [ListRequest]) -> [Feed] {
    requests.flatMap { request in
      request.isNamespaced && namespaces.count > 1
        ? namespaces.map { Feed(request: request, partition: $0) } : [Feed(request: request)]
    }
  }

  /// Returns the storage names of the excluded resources, and the exclusions that name none. As in
  /// kubectl, a name without a group prefers a built-in resource.
  func excluded(among requests: [ListRequest]) -> (names: Set<String>, unmatched: [String]) {
    var (names, unmatched): (Set<String>, [String]) = ([], [])
    for exclusion in exclusions {
      let found = requests.filter { request in
        [request.source.resource, request.kind.lowercased()].contains {
          [$0, "\($0).\(request.source.group)"].contains(exclusion.lowercased())
        }
      }
      let builtIn = found.filter { !$0.isCustom }
      names.formUnion((builtIn.isEmpty ? found : builtIn).map(\.name))
      if found.isEmpty { unmatched.append(exclusion) }
    }
    return (names, unmatched)
  }
}
