import JSONDocument
import Keyspace
import KubernetesCore
import LogHistory

/// Reads the past of owners through the index. Hidden and compacted objects look absent.
///
/// A result serves every earlier revision back to its own write, so callers ask newest first.
final class OwnerHistory {
  typealias Version = (write: LoggedEvent, value: JSONValue)

  private struct Cached<Value> {
    var validity: ClosedRange<Revision>
    var value: Value
  }

  /// The writes of an object among which an edit or an earlier state is sought.
  private static let depth: Int = 64

  let source: any LogSource
  /// The cluster that the owners' commands name.
  let cluster: CommandTarget
  private var versions: [Key: Cached<Version?>] = [:]
  private var lists: [Key: Cached<[Version]>] = [:]
  private var edits: [Key: Cached<[Change]>] = [:]
  private var definitions: [DefinitionView]?

  init(_ source: any LogSource, cluster: CommandTarget) {
    (self.source, self.cluster) = (source, cluster)
  }

  /// Returns nil unless the object exists at the revision.
  func object(_ key: Key, at revision: Revision) async throws -> JSONValue? {
    try await lastVersion(of: key, at: revision).flatMap { $0.value.isNull ? nil : $0.value }
  }

  func isDeleted(_ key: Key) async throws -> Bool {
    try await lastVersion(of: key, at: .max)?.write.kind == .delete
  }

  /// Returns the objects below a prefix with their marks. It may lack objects that were deleted
  /// between `revision` and an earlier request, if none of the others was written meanwhile.
  func objects(below prefix: Key, in namespace: String?, at revision: Revision) async throws
    -> [Version]
  {
    if let known = lists[prefix], known.validity.contains(revision) { return known.value }
    var query = ObjectQuery(revision: revision, resource: prefix.resourceName, namespace: namespace)
    (query.selection, query.fields) = (
      KeySelection(prefixes: [prefix]), ["metadata.labels", "metadata.annotations"]
    )
    let page = try await visible { try await source.allObjects(query) }
    let found = (page?.objects ?? []).filter { $0.key.hasPrefix(prefix) }.map {
      ($0, $0.object ?? .null)
    }
    let isHidden = page?.withheldResources.contains(prefix.resourceName) ?? true
    let first = found.map(\.0.revision).max() ?? (isHidden ? 0 : revision)
    lists[prefix] = Cached(validity: min(first, revision)...revision, value: found)
    return found
  }

  /// Returns the first writes to an object from a revision on, with their values.
  func firstWrites(to key: Key, from revision: Revision) async throws -> [LoggedEvent] {
    try await writes(to: key, ChangeQuery(after: max(revision, 1) - 1, limit: Self.depth))
      .map(\.event)
  }

  /// Returns the versions next to a revision, the nearest first.
  func neighbours(of key: Key, at revision: Revision, areLater: Bool) async throws -> [JSONValue] {
    let query =
      areLater
      ? ChangeQuery(after: revision, limit: 8)
      : ChangeQuery(through: revision, newestFirst: true, limit: Self.depth)
    return try await writes(to: key, query).compactMap(\.event.object)
  }

  /// Returns the last edits of an object before a revision, newest first and with their values.
  func edits(of key: Key, before revision: Revision) async throws -> [Change] {
    if let known = edits[key], known.validity.contains(revision) {
      return known.value.filter { $0.event.revision < revision }
    }
    var query = ChangeQuery(through: max(revision, 1) - 1, newestFirst: true, limit: Self.depth)
    (query.filter.isExternalOnly, query.filter.includesRoutine) = (true, false)
    // Through a selection, an owner's many reports bound the cost instead of adding to it.
    (query.selection, query.versionsPerKey) = (KeySelection(keys: [key]), 4 * Self.depth)
    let found = try await writes(to: key, query)
    let first = found.first.map { $0.event.revision + 1 } ?? revision - min(revision, 128)
    edits[key] = Cached(validity: min(first, revision)...revision, value: found)
    return found
  }

  /// Returns the last edit of some objects' content that precedes a write, without its values.
  ///
  /// - Parameter field: A prefix of the paths that count.
  func lastEdit(
    of keys: [Key], field: String = "", before write: Change, withinMinutes minutes: UInt64? = nil
  ) async throws -> Change? {
    var found: [Change] = []
    for key in keys.prefix(16) {
      let edit = try await edits(of: key, before: write.event.revision).first { edit in
        edit.event.isDeletion
          || edit.edits.contains {
            $0.path.hasPrefix(field) && !$0.path.hasPrefix("metadata") && $0.path != "spec.suspend"
          }
      }
      guard let edit, minutes.map({ edit.event.pause(until: write.event) <= $0 * 60_000 }) ?? true
      else { continue }
      found.append(edit.withoutValues)
    }
    return found.max { $0.event.revision < $1.event.revision }
  }

  /// Returns the CRD of a kind.
  func definition(group: String, kind: String) async throws -> DefinitionView? {
    if definitions == nil {
      definitions =
        try await visible { try await source.allDefinitions() }?.map { DefinitionView($0.object) }
        ?? []
    }
    return definitions?.first { $0.group == group && $0.kind == kind }
  }

  private func lastVersion(of key: Key, at revision: Revision) async throws -> Version? {
    if let known = versions[key], known.validity.contains(revision) { return known.value }
    let write: LoggedEvent?
    if source.restrictedNamespace.map(key.belongs) == false {
      // Only a query that names another namespace is authorized there.
      var query = ObjectQuery(
        revision: revision, resource: key.resourceName,
        namespace: ObjectReference(key: key)?.namespace)
      query.selection = KeySelection(keys: [key])
      write = try await visible { try await source.allObjects(query) }?.objects.first {
        $0.key == key
      }
    } else {
      write = try await visible { try await source.lastChange(of: key, notAfter: revision) }?.event
    }
    let found = write.map { ($0, $0.object ?? .null) }
    versions[key] = Cached(validity: min(write?.revision ?? 0, revision)...revision, value: found)
    return found
  }

  private func writes(to key: Key, _ query: ChangeQuery) async throws -> [Change] {
    guard let reference = ObjectReference(key: key) else { return [] }
    var query = query
    (query.filter.reference, query.includesValues) = (reference, true)
    return try await visible { try await source.changes(query) }?.changes ?? []
  }

  /// Marks are users' text, so they can also name an object that no query accepts.
  private func visible<Value>(_ read: () async throws -> Value?) async throws -> Value? {
    do { return try await read() } catch let error as LogToolError
      where error.isOutOfSight || error.kind == .invalid
    {
      return nil
    }
  }
}

struct DefinitionView: JSONView {
  var json: JSONValue

  init(_ json: JSONValue) { self.json = json }

  var group: String { text("spec", "group") }
  var kind: String { text("spec", "names", "kind") }
  var isNamespaced: Bool { text("spec", "scope") == "Namespaced" }
}
