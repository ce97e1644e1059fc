import JSONDocument
import Keyspace
import KubernetesCore
import KubernetesRules

/// What a list or a watch asks for.
public struct ListSelection: Sendable {
  public var labels: LabelSelector?
  public var fields: FieldSelector?
  /// At most so many objects; 0 for all.
  public var limit: Int
  /// The token of the page before; empty for the first page.
  public var continueToken: String
  public var resourceVersion: String
  public var resourceVersionMatch: String
  /// Whether the caller is exempt from `HistoryRestriction`.
  package var mayReadRestrictedHistory: Bool = false
  /// The client whose share of the history thread a replay uses; nil for the server's components.
  package var reader: UserInfo?

  public init(
    labels: LabelSelector? = nil, fields: FieldSelector? = nil, limit: Int = 0,
    continueToken: String = "", resourceVersion: String = "", resourceVersionMatch: String = ""
  ) {
    self.labels = labels
    self.fields = fields
    self.limit = limit
    self.continueToken = continueToken
    self.resourceVersion = resourceVersion
    self.resourceVersionMatch = resourceVersionMatch
  }

  /// More than a page can have; one more is still a number.
  static let maximumLimit = 1_000_000_000

  package var hasSelectors: Bool { labels != nil || fields != nil }

  package func matches(_ object: JSONValue, _ info: ResourceInfo) -> Bool {
    if let labels, !labels.matches(object["metadata"]?["labels"]?.objectValue) { return false }
    if let fields, !fields.matches(object, resource: info) { return false }
    return true
  }
}

extension ListSelection {
  package func serialized(_ info: ResourceInfo) -> SerializedSelector {
    SerializedSelector(labels: labels, fields: fields, resource: info)
  }

  package func matches(_ entry: Entry, _ selector: SerializedSelector, _ info: ResourceInfo)
    throws(APIStatus) -> Bool
  {
    let value = entry.value
    try APIStatus.requireReadable(value, key: entry.key)
    if let isMatch = selector.matches(value) { return isMatch }
    return matches(stored: try ObjectCodec.parse(value, key: entry.key), info)
  }

  /// Whether a stored object is selected. A custom object's fields have the defaults of a read.
  func matches(stored object: JSONValue, _ info: ResourceInfo) -> Bool {
    guard fields != nil, let custom = info.custom, !custom.selectableFields.isEmpty else {
      return matches(object, info)
    }
    var served = object
    custom.decodeStored(&served)
    custom.convert(&served, isStored: false)
    return matches(served, info)
  }
}

/// One page of a list, all of it as of one revision.
public struct ListResult: Sendable {
  public var objects: [StoredObject]
  public var revision: Revision
  /// Empty on the last page.
  public var continueToken: String
  /// How many objects follow this page; `nil` where that is not known without looking.
  public var remainingCount: Int?

  package init(
    objects: [StoredObject], revision: Revision, continueToken: String, remainingCount: Int? = nil
  ) {
    self.objects = objects
    self.revision = revision
    self.continueToken = continueToken
    self.remainingCount = remainingCount
  }
}

extension Registry {
  /// Reads one object.
  ///
  /// - Parameter resourceVersion: empty for the present, `0` for whatever this replica has, a
  ///   number for a state not older than that.
  public func get(
    _ info: ResourceInfo, namespace: String?, name: String, resourceVersion: String = ""
  ) async throws(APIStatus) -> StoredObject {
    let reader: any KeyspaceReader
    do throws(APIStatus) {
      reader = try await self.reader(resourceVersion: resourceVersion)
    } catch {
      throw error.code == 400 ? .unreadResourceVersion(resourceVersion) : error
    }
    guard let entry = reader.get(key(info, namespace: namespace, name: name)) else {
      throw .notFound(info.gvr, name: name)
    }
    return try await shown(StoredObject(entry), info)
  }

  /// Lists objects in the order of their namespaces and names.
  public func list(_ info: ResourceInfo, namespace: String?, selection: ListSelection)
    async throws(APIStatus) -> ListResult
  {
    let prefix = prefix(info, namespace: namespace)
    var start = prefix
    let reader: any KeyspaceReader
    var began = WallClock.seconds()
    if !selection.continueToken.isEmpty {
      let token = try ContinueToken(parsing: selection.continueToken)
      start = Key(bytes: prefix.bytes + token.after.bytes + [0])
      reader = try await snapshot(of: token, info, prefix: prefix, selection: selection)
      if token.revision != nil { began = token.began }
    } else if selection.resourceVersionMatch == "Exact",
      let revision = Revision(selection.resourceVersion)
    {
      reader = try await snapshot(at: revision, of: info, prefix: prefix, selection: selection)
    } else {
      reader = try await self.reader(resourceVersion: selection.resourceVersion)
    }
    if let custom = info.custom, let webhook = custom.conversion {
      return try await listConverted(
        info, custom, webhook, selection, from: start, prefix: prefix, in: reader, began: began)
    }
    let end = prefix.prefixEnd
    let limit = min(selection.limit, ListSelection.maximumLimit)
    var objects: [StoredObject] = []
    var last: Key?
    var isCut = false
    var slice = TimeSlice()
    if selection.hasSelectors {
      let candidates = await candidates(in: reader, info, namespace: namespace, selection: selection)
      let selector = selection.serialized(info)
      var prefilter = LabelPrefilter(selection)
      var failure: APIStatus?
      var next: Key? = start
      while let from = next.take() {
        candidates.forEach(from: from, to: end) { entry in
          do throws(APIStatus) {
            var isSelected = prefilter.matches(entry)
            if isSelected == nil { isSelected = try selection.matches(entry, selector, info) }
            if isSelected == true {
              objects.append(try served(StoredObject(listing: entry), info))
              last = entry.key
              if objects.count == limit { return false }
            }
          } catch {
            failure = error
            return false
          }
          guard slice.isOver(afterBytes: entry.valueCount) else { return true }
          next = Key(bytes: entry.key.bytes + [0])
          return false
        }
        if next != nil { try await slice.yield() }
      }
      if let failure { throw failure }
      // Whether what follows is selected is for the next page to find out.
      if limit > 0, objects.count == limit, let last {
        isCut = !reader.range(from: Key(bytes: last.bytes + [0]), to: end, limit: 1).isEmpty
      }
    } else {
      var entries = reader.range(from: start, to: end, limit: limit > 0 ? limit + 1 : 0)
      if limit > 0, entries.count > limit {
        isCut = true
        entries.removeLast()
      }
      objects.reserveCapacity(entries.count)
      for entry in entries {
        objects.append(try served(StoredObject(listing: entry), info))
        if slice.isOver(afterBytes: entry.valueCount) { try await slice.yield() }
      }
      last = entries.last?.key
    }
    var result = ListResult(
      objects: objects, revision: reader.revision, continueToken: "", remainingCount: nil)
    if isCut, let last {
      snapshots.keep(reader)
      result.continueToken =
        ContinueToken(
          revision: reader.revision, after: Key(bytes: Array(last.bytes[prefix.bytes.count...])),
          began: began
        ).text
      if !selection.hasSelectors {
        result.remainingCount = reader.count(from: Key(bytes: last.bytes + [0]), to: end)
      }
    }
    return result
  }

  /// A view of the store that a resource version asks for.
  package func reader(resourceVersion: String) async throws(APIStatus) -> any KeyspaceReader {
    switch resourceVersion {
    case "0": return store.current()
    case "":
      try await barrier()
      return store.current()
    default:
      guard let revision = Revision(resourceVersion: resourceVersion) else {
        throw .invalidResourceVersion(resourceVersion)
      }
      let reader = store.current()
      if reader.revision >= revision { return reader }
      try await barrier()
      let later = store.current()
      guard later.revision >= revision else {
        throw .tooLarge(revision, current: later.revision)
      }
      return later
    }
  }

  /// What the next page of a list is of.
  ///
  /// - Throws: 410 where that is gone, with a token for the rest as it is now. Tokens expire though the
  ///   history may reach back further: clients learn early what they have to cope with.
  private func snapshot(
    of token: ContinueToken, _ info: ResourceInfo, prefix: Key, selection: ListSelection
  ) async throws(APIStatus) -> any KeyspaceReader {
    guard let revision = token.revision else { return try await reader(resourceVersion: "") }
    var expired = APIStatus.expired(
      "The provided continue parameter is too old to display a consistent list result. You can start "
        + "a new list without the continue parameter, or use the continue token in this response to "
        + "retrieve the remainder of the results. Continuing with the provided token results in an "
        + "inconsistent list - objects that were created, modified, or deleted between the time the "
        + "first chunk was returned and now may show up in the list.")
    expired.continueToken = ContinueToken(revision: nil, after: token.after, began: 0).text
    guard WallClock.seconds() - token.began <= ContinueToken.lifetimeSeconds else { throw expired }
    do throws(APIStatus) {
      return try await snapshot(at: revision, of: info, prefix: prefix, selection: selection)
    } catch {
      throw error.code == expired.code ? expired : error
    }
  }

  /// The keyspace at one revision: kept for pages, or from the history.
  package func snapshot(at revision: Revision) async throws(APIStatus) -> any KeyspaceReader {
    if let reader = snapshots.reader(at: revision) { return reader }
    let current = store.current()
    if current.revision == revision { return current }
    if current.revision < revision {
      try await barrier()
      let later = store.current()
      if later.revision == revision { return later }
      if later.revision < revision {
        throw .tooLarge(revision, current: later.revision)
      }
    }
    do throws(StoreError) {
      return try await store.history(at: revision)
    } catch {
      if case .compacted(let oldest) = error {
        throw .expired(
          "The resourceVersion for the provided list is too old. "
            + "(revision \(revision), the oldest is \(oldest))")
      }
      throw APIStatus(error)
    }
  }
}

extension Revision {
  /// As clients write it: digits and nothing else.
  package init?(resourceVersion text: String) {
    guard text.utf8.allSatisfy({ (0x30...0x39).contains($0) }) else { return nil }
    self.init(text)
  }
}

extension APIStatus {
  package static func invalidResourceVersion(_ text: String) -> APIStatus {
    .badRequest("invalid resource version: \(resourceVersionProblem(text))")
  }

  /// Where upstream finds out too late to call it the caller's mistake.
  package static func unreadResourceVersion(_ text: String) -> APIStatus {
    .withoutReason(resourceVersionProblem(text))
  }

  static func resourceVersionProblem(_ text: String) -> String {
    "resourceVersion: Invalid value: \(GoFormat.quoted(text)): \(numberProblem(text))"
  }

  /// Why a text is not the number of a revision.
  static func numberProblem(_ text: String) -> String {
    let isNumber = text.utf8.allSatisfy { (0x30...0x39).contains($0) }
    return "strconv.ParseUint: parsing \(GoFormat.quoted(text)): "
      + (isNumber ? "value out of range" : "invalid syntax")
  }
}
