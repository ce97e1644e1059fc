import ClusterChecks
import ClusterReader
import JSONDocument
import Keyspace
import KubernetesCore
import LogHistory
import RecordedLog

/// The API objects of one revision, as `log serve` serves them.
public struct PastState: Sendable {
  public let revision: Revision
  /// The time of a state that is not the present one.
  public var time: Timestamp?
  /// Set if the state comes from a cluster that does not run Taffrail.
  public package(set) var foreign: ForeignCluster?
  /// The withheld resources that no permission would make readable.
  package internal(set) var failedLists: Set<String> = []
  /// The gaps of the recording from which the state comes; nil for other sources.
  package private(set) var gaps: [RecordingGap]?
  /// Whether the requested time is in one of them, so that the state is an older one.
  package var isStale: Bool = false
  /// The faults that only the history before this state shows.
  package var losses: [Finding] = []
  var isBackup: Bool = false
  /// The `LogSource.commandFlags` of its history.
  private(set) var historyFlags: String = ""
  /// Warnings about omitted objects, for the user. May contain text from objects.
  public internal(set) var notes: [String] = []
  package private(set) var entries: [Entry] = []
  package private(set) var coverage: Coverage
  /// The namespaces with Secrets whose values were removed.
  package private(set) var redactedNamespaces: Set<String> = []
  package private(set) var unreadableSecrets: Int = 0
  private var firstUnreadable: String?

  public var objectCount: Int { entries.count }
  /// The storage names of the resources that the caller may not list everywhere in the state.
  package var withheldResources: Set<String> { coverage.withheld }
  /// The only namespace that the state holds; nil if it holds more.
  package var namespace: String? { coverage.namespace }

  package init(
    revision: Revision, entries: [Entry] = [], withheldResources: [String] = [],
    namespace: String? = nil
  ) {
    self.revision = revision
    self.entries = entries
    coverage = Coverage(withheld: withheldResources, namespace: namespace)
  }

  /// Reads the objects that `source` shows its caller.
  ///
  /// - Parameters:
  ///   - namespace: Limits the state to one namespace.
  ///   - scope: A namespace of interest, in which the caller may see no object yet.
  public init(
    reading source: any LogSource, at revision: Revision, namespace: String?, scope: String? = nil
  ) async throws {
    let namespace = namespace ?? source.restrictedNamespace
    let page = try await source.allObjects(ObjectQuery(revision: revision, namespace: namespace))
    self.init(revision: revision, withheldResources: page.withheldResources, namespace: namespace)
    let recorded = try await source.recording?.cluster(at: revision)
    (foreign, failedLists) = (recorded?.foreign, recorded?.failedLists ?? [])
    gaps = try await source.recording?.gaps()
    historyFlags = source.commandFlags
    let several = namespace == nil ? source.recording?.cluster.namespaces ?? [] : []
    if !several.isEmpty { coverage = Coverage(withheld: withheldResources, namespaces: several) }
    for event in page.objects where several.isEmpty || several.contains(where: event.key.belongs) {
      if let reason = event.unreadableReason {
        omit(event.key, reason: reason)
        continue
      }
      let entry = Entry(
        key: event.key, value: event.value, createRevision: event.createRevision,
        modRevision: event.revision)
      add(entry, redacts: event.isRedacted)
    }
    if namespace == nil, !page.withheldResources.isEmpty {
      let seen = page.objects.compactMap { ObjectReference(key: $0.key)?.namespace }
      try await source.refine(&coverage, in: Set(seen + several + [scope ?? ""]), at: revision)
    }
    // Custom objects are served through their CRDs, of which the caller may see only an outline.
    let keys = Set(entries.map(\.key))
    for definition in try await source.allDefinitions(at: revision) where definition.existed {
      let key = Key(
        resource: "customresourcedefinitions", group: "apiextensions.k8s.io", namespace: "",
        name: definition.object.meta.name)
      guard !keys.contains(key) else { continue }
      entries.append(
        Entry(
          key: key, value: definition.object.serialized(), createRevision: revision,
          modRevision: revision))
    }
    if gaps == nil { noteForbidden(page.withheldResources) }
    noteOmittedSecrets()
  }

  mutating func noteForbidden(_ resources: [String]) {
    guard !resources.isEmpty else { return }
    let (first, count) = (resources.prefix(4), resources.count)
    notes.append(
      "Objects that you may not list are left out: \(first.joined(separator: ", "))"
        + (count > first.count ? " and \(count - first.count) more resources." : "."))
  }

  /// Adds a Namespace that the caller may get but not list, unless the state has it. Its labels
  /// select the Pod Security level, webhooks and policies.
  ///
  /// - Parameter read: Returns the present object.
  public mutating func addNamespace(_ name: String, read: () async -> JSONValue?) async {
    let key = Key(resource: "namespaces", group: "", namespace: "", name: name)
    guard !coverage.isClusterWide || withheldResources.contains("namespaces"),
      !entries.contains(where: { $0.key == key }), let object = await read()
    else { return }
    let written = min(Revision(object.meta.resourceVersion) ?? revision, revision)
    entries.append(
      Entry(key: key, value: object.serialized(), createRevision: written, modRevision: written))
  }

  /// Returns false only if the namespace is known not to exist.
  public func mayContain(namespace name: String) -> Bool {
    let key = Key(resource: "namespaces", group: "", namespace: "", name: name)
    return !coverage.isClusterWide || withheldResources.contains("namespaces")
      || entries.contains { $0.key == key }
  }

  /// - Parameter redacts: Empties the values of a Secret. Its keys remain, for the DATA column.
  mutating func add(_ entry: Entry, redacts: Bool) {
    guard redacts else { return entries.append(entry) }
    guard let stored = try? JSONValue(parsing: entry.value) else { return }
    let secret = SecretRedaction.emptied(stored)
    var entry = entry
    entry.value = secret.serialized()
    entries.append(entry)
    redactedNamespaces.insert(secret.meta.namespace)
  }

  /// Leaves out a Secret that cannot be decrypted. Serving it would fail every list of Secrets.
  mutating func omit(_ key: Key, reason: String) {
    unreadableSecrets += 1
    firstUnreadable = firstUnreadable ?? "\(key): \(reason)"
  }

  mutating func noteOmittedSecrets() {
    guard let firstUnreadable else { return }
    notes.append(
      "Secrets that cannot be decrypted are left out (\(unreadableSecrets)), such as "
        + "\(firstUnreadable).")
  }
}
