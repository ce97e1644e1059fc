import JSONDocument

/// The result of an import, for its user. Strings may hold text from the source; escape them.
public struct ImportReport: Sendable {
  public enum Section: String, Sendable, CaseIterable {
    case changed
    case leftOut
    case actions

    var title: String {
      switch self {
      case .changed: "Changed"
      case .leftOut: "Left out"
      case .actions: "To do"
      }
    }
  }

  public struct Item: Sendable {
    public let section: Section
    /// A stable name for scripts, such as `token-secrets`.
    public let id: String
    public let message: String
    /// Usually `KIND NAMESPACE/NAME`.
    public let objects: [String]
  }

  /// A cluster setting, and the evidence for its value.
  public struct Setting: Sendable {
    public let key: String
    public let value: String
    public let origin: String
  }

  /// The objects that the text names for one item.
  private static let shownObjects: Int = 10
  /// The items for which it names all.
  private static let completeItems: Set<String> = [
    "flags", "additions", "k3s-metadata", "dns-hosts",
  ]

  /// The source's Kubernetes version.
  public let version: String
  public internal(set) var objectCount: Int = 0
  public internal(set) var settings: [Setting] = []
  public private(set) var items: [Item] = []

  init(version: String) { self.version = version }

  mutating func add(_ section: Section, _ id: String, _ message: String) {
    items.append(Item(section: section, id: id, message: message, objects: []))
  }

  /// Adds an item unless `objects` is empty.
  mutating func add(_ section: Section, _ id: String, _ objects: [String], _ message: String) {
    guard !objects.isEmpty else { return }
    items.append(Item(section: section, id: id, message: message, objects: objects))
  }

  public var lines: [String] {
    var lines = ["Settings"] + settings.map { "  \($0.key): \($0.value) (\($0.origin))" }
    for section in Section.allCases where items.contains(where: { $0.section == section }) {
      lines += ["", section.title]
      for item in items where item.section == section {
        lines.append("  - \(item.message)")
        let shown = Self.completeItems.contains(item.id) ? Int.max : Self.shownObjects
        lines += item.objects.prefix(shown).map { "      \($0)" }
        let rest = item.objects.count - shown
        if rest > 0 { lines.append("      and \(rest) more; -o json lists all") }
      }
    }
    return lines
  }

  public var json: JSONValue {
    var json: JSONValue = ["version": .string(version), "objects": JSONValue(objectCount)]
    json["settings"] = .array(
      settings.map {
        ["key": .string($0.key), "value": .string($0.value), "origin": .string($0.origin)]
      })
    for section in Section.allCases {
      json[section.rawValue] = .array(
        items.filter { $0.section == section }.map {
          [
            "id": .string($0.id), "message": .string($0.message),
            "objects": .array($0.objects.map(JSONValue.string)),
          ]
        })
    }
    return json
  }
}

/// The reason why a cluster cannot be imported, with the next step. May hold text from the source.
public struct ImportError: Error, Sendable, CustomStringConvertible {
  public let description: String

  public init(_ description: String) { self.description = description }
}
