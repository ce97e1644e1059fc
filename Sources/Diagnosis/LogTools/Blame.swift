import ChangeOwners
import JSONDocument
import Keyspace
import LogHistory
import YAMLDocument

/// One version of an object with the write that last set each field.
public struct Blame: Sendable {
  /// The steps to a field. A list element is named by its key, so it keeps its path when it moves.
  private typealias Path = [String]

  public let version: LoggedEvent
  /// The deletion that followed `version`, if the object no longer existed.
  public let deletion: LoggedEvent?

  private let object: JSONValue
  private var authors: [Path: LoggedEvent] = [:]
  /// The fields that no examined write set, and the oldest version known to have them.
  private var open: Set<Path>
  private var oldest: LoggedEvent
  /// The writes among `authors`, and their owners.
  private var writes: [Change] = []
  private var origins: [KeyVersion: Origin] = [:]

  /// Reads the object's versions backwards from `revision` until every field has an author.
  public init(of reference: ObjectReference, at revision: Revision, in source: any LogSource)
    async throws
  {
    let last = try await source.requireLastChange(of: reference, at: revision)
    let isDeleted = last.event.kind == .delete
    guard let version = isDeleted ? last.previous : last.event, version.unreadableReason == nil,
      let object = Self.content(of: version)
    else {
      throw LogToolError(
        "the last version of \(reference) is compacted or unreadable; choose another with --at")
    }
    self.version = version
    self.object = object
    deletion = isDeleted ? last.event : nil
    oldest = version
    open = Set(Self.leaves(of: object).keys)
    if !isDeleted { examine(last) }
    var filter = LogFilter()
    filter.reference = reference
    let query = ChangeQuery(
      filter, through: last.event.revision - 1, newestFirst: true, includesValues: true)
    if !open.isEmpty {
      try await source.forEachPage(query) { changes in
        for change in changes where !open.isEmpty { examine(change) }
        return !open.isEmpty
      }
    }
    // A compacted creation is kept for as long as a retained version is based on it.
    if oldest.previousRevision == 0 { examine(Change(event: oldest, previous: nil)) }
    origins = try await Ownership(in: source).origins(of: writes)
  }

  private mutating func examine(_ change: Change) {
    guard change.event.revision == oldest.revision else { return }
    var author = change.event
    author.value = []
    var set = open
    if change.event.previousRevision > 0 {
      guard let previous = change.previous, previous.unreadableReason == nil else { return }
      let old = Self.leaves(of: Self.content(of: previous) ?? [:])
      let new = Self.leaves(of: Self.content(of: change.event) ?? [:])
      set = open.filter { old[$0] != new[$0] }
      oldest = previous
    }
    for path in set { authors[path] = author }
    if !set.isEmpty { writes.append(change.withoutValues) }
    open.subtract(set)
  }

  /// The object as YAML behind columns for revision, time and user.
  public var text: String {
    let rows = Self.lines(of: object, path: [], indent: 0).map {
      line -> (cells: [String], String) in
      guard let path = line.path else { return (["", "", ""], line.text) }
      guard let author = authors[path] else {
        return (["<=\(oldest.revision)", "", "(history unavailable)"], line.text)
      }
      let time = String(TimeExpression.text(author.timeMilliseconds).prefix(19))
      return ([String(author.revision), time, TerminalText.escaped(author.who)], line.text)
    }
    let all = [(cells: ["REVISION", "TIME (UTC)", "WHO"], "")] + rows
    let widths = (0..<3).map { column in all.map { $0.cells[column].count }.max() ?? 0 }
    let owners = origins.sorted { $0.key.revision < $1.key.revision }
      .map { TerminalText.escaped("\($0.key.revision): \($0.value.text)") + "\n" }
    return all.map { cells, yaml in
      let margin = zip(cells, widths).map { $0 + String(repeating: " ", count: $1 - $0.count) }
      return margin.joined(separator: "  ") + (yaml.isEmpty ? "  |\n" : "  | \(yaml)\n")
    }.joined() + (owners.isEmpty ? "" : "\nOwners:\n" + owners.joined())
  }

  /// One object per field. A field that was set before the retained history has `notAfter`.
  public var json: [JSONValue] {
    let values = Self.leaves(of: object)
    return Self.lines(of: object, path: [], indent: 0).compactMap(\.path).map { path in
      var item = authors[path]?.authorship ?? ["notAfter": .int(Int64(clamping: oldest.revision))]
      item["path"] = .string(String(path.joined().dropFirst(path.first?.first == "." ? 1 : 0)))
      item["owner"] = authors[path].flatMap { origins[$0.version] }?.json
      item["value"] = values[path]
      return item
    }
  }

  private static func content(of version: LoggedEvent) -> JSONValue? {
    var object = version.object
    object?.set(nil, at: "metadata", "managedFields")
    return object
  }

  /// The members or elements of a value in YAML order; empty for a leaf.
  private static func children(of value: JSONValue) -> [(step: String, key: String?, JSONValue)] {
    if let object = value.objectValue {
      return object.keys.sorted(by: YAMLKeyOrder.isOrdered).map { key in
        let step = key.contains(".") || key.contains("/") ? "[\(key)]" : ".\(key)"
        return (step, key, object[key] ?? .null)
      }
    }
    let elements = value.arrayValue ?? []
    let key = ObjectDiff.identifyingKey(elements, elements)
    var names = elements.compactMap { element in
      key.flatMap { element[$0].map(ChangeSummary.brief) } ?? element.stringValue
    }
    if Set(names).count < elements.count { names = elements.indices.map { String($0) } }
    return zip(names, elements).map { ("[\($0)]", nil, $1) }
  }

  private static func leaves(of value: JSONValue) -> [Path: JSONValue] {
    var leaves: [Path: JSONValue] = [:]
    var pending: [(Path, JSONValue)] = [([], value)]
    while let (path, value) = pending.popLast() {
      let children = children(of: value)
      if children.isEmpty { leaves[path] = value }
      pending += children.map { (path + [$0.step], $0.2) }
    }
    return leaves
  }

  /// The lines of `YAMLText.render`. The first line of each leaf has its path.
  private static func lines(of value: JSONValue, path: Path, indent: Int)
    -> [(text: String, path: Path?)]
  {
    let margin = String(repeating: " ", count: indent)
    var lines: [(text: String, path: Path?)] = []
    for (step, key, child) in children(of: value) {
      let lead = margin + (key.map { YAMLText.scalar($0, blockIndent: nil) + ":" } ?? "-")
      let inner = key != nil && child.arrayValue != nil ? indent : indent + 2
      var nested = Self.lines(of: child, path: path + [step], indent: inner)
      if nested.isEmpty {
        nested = "\(lead) \(YAMLText.text(of: child, indent: indent + 2))"
          .split(separator: "\n", omittingEmptySubsequences: false).map { (String($0), nil) }
        nested[0].path = path + [step]
      } else if key == nil {
        nested[0].text = "\(lead) \(nested[0].text.dropFirst(inner))"
      } else {
        lines.append((lead, nil))
      }
      lines += nested
    }
    return lines
  }
}
