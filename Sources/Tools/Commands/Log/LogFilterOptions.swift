import ArgumentParser
import KubernetesCore
import LogTools

/// The filters that `log list`, `log changes` and `log diff` share.
struct LogFilterOptions: ParsableArguments {
  /// Those of the API, and of the servers' own writes.
  private static let verbs: Set<String> = [
    "create", "update", "patch", "delete", "deletecollection", "apply", "write", "expire",
    "revoke", "compact", "other", "evict",
  ]
  private static let leases: String = "leases.coordination.k8s.io"

  @OptionGroup var scope: NamespaceOptions
  @Option(name: [.customShort("l"), .long], help: "Filter by a label selector.")
  var selector: String?
  @Option(
    help: """
      Filter by object (deployments/default/web), namespace (pods/default) or resource (pods). \
      With -n, TYPE/NAME is one object.
      """)
  var object: String?
  @Option(help: "Filter by a substring of the user name, or of an inferred author.")
  var user: String?
  @Option(help: "Filter by resource, kind or category; a comma-separated list.")
  var kind: String?
  @Option(help: "Filter by verb: create, update, patch, delete or evict.")
  var verb: String?
  @Flag(help: "Include the servers' internal keys.")
  var `internal`: Bool = false
  @Flag(help: "Include Lease renewals, as does naming leases as the resource.")
  var leases: Bool = false

  func validate() throws {
    if let verb, !Self.verbs.contains(String(verb.prefix { $0 != "/" })) {
      throw ValidationError("unknown verb \"\(verb)\"; use create, update, patch, delete or evict")
    }
    _ = try labels()
  }

  /// The namespace that the arguments name, with `-n` or in a path.
  func namedNamespace(_ arguments: [String]) -> String? {
    let parts = (object ?? arguments.first ?? "").split(separator: "/")
    if parts.count == 3 { return String(parts[1]) }
    return scope.namespace ?? (object != nil && parts.count == 2 ? String(parts[1]) : nil)
  }

  /// Builds the filter.
  ///
  /// - Parameter arguments: `TYPE[,TYPE]`, `TYPE NAME` or `TYPE/NAME`, as for `kubectl get`.
  func filter(_ arguments: [String], in log: OpenedLog) async throws -> LogFilter {
    guard arguments.isEmpty || object == nil && kind == nil else {
      throw LogOutput.usageError("name resources either as arguments or with --object and --kind")
    }
    return try await LogOutput.checkingNames {
      let names = ResourceNames(source: log.source)
      let namespace = scope.namespace ?? log.contextNamespace
      var filter = LogFilter()
      var isNamespaced = true
      if arguments.count > 1 || arguments.first?.contains("/") == true {
        filter.reference = try await names.object(arguments, namespace: namespace)
      } else if let list = arguments.first ?? kind {
        let resources = try await names.resources(list)
        filter.resources = Set(resources.map(ResourceNames.storageName))
        isNamespaced = resources.contains(where: \.namespaced)
      }
      if let object, scope.namespace != nil, object.contains("/") {
        filter.reference = try await names.object([object], namespace: namespace)
      } else if let object {
        filter.reference = try await names.reference(object)
        if !object.contains("/") { isNamespaced = try await names.resource(object).namespaced }
      }
      if isNamespaced, filter.reference?.namespace == nil, filter.reference?.name == nil {
        filter.namespace = selectedNamespace(in: log)
      }
      filter.user = user
      filter.verb = verb
      filter.labels = try labels()
      filter.includesInternal = `internal`
      filter.includesLeaseRenewals =
        leases || filter.reference?.resource == Self.leases
        || filter.resources?.contains(Self.leases) == true
      return filter
    }
  }

  /// A context whose namespace is `default`, as when it sets none, selects the whole cluster.
  private func selectedNamespace(in log: OpenedLog) -> String? {
    let selected = scope.selected(in: log)
    return scope.namespace == nil && selected == "default" ? log.restrictedNamespace : selected
  }

  private func labels() throws -> LabelSelector? {
    guard let selector else { return nil }
    do { return try LabelSelector(parsing: selector) } catch {
      throw ValidationError("invalid label selector: \(error.message)")
    }
  }
}
