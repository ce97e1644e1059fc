import KubernetesCore
import KubernetesSchema

extension OpenAPI {
  /// Descriptions of types and fields, as `kubectl explain` prints them.
  ///
  /// The text comes from `tools/api/descriptions`. A type or field without an entry there gets a
  /// generic description or one derived from its name.
  ///
  /// The conformance tests match the opening words of the descriptions of `apiVersion`, `metadata`
  /// and `creationTimestamp`.
  enum Descriptions {
    /// Written descriptions by type (`core.v1.Pod`) or field (`core.v1.Pod.spec`). Parsed when the
    /// first OpenAPI document is built, so server startup does not pay for it.
    static let written: [String: String] = {
      var descriptions: [String: String] = [:]
      for table in DescriptionTables.all {
        var reader = TableReader(table)
        while let cells = reader.next() { descriptions[String(cells[0])] = String(cells[1]) }
      }
      return descriptions
    }()

    /// Description of the `metadata` field of any top-level object, custom resources included.
    static var objectMetadata: String { written["core.v1.Pod.metadata"] ?? "" }

    /// Fallbacks for field names that mean the same in most types.
    private static let generic: [String: String] = [
      "apiVersion": "APIVersion defines the group and version of the object's schema.",
      "kind": "Type name of the object, in CamelCase.",
      "metadata": objectMetadata,
      "spec": "Desired state.",
      "status": "Most recently observed state.",
      "items": "The entries of the list.",
      "conditions": "Observations about the current state, one of each type.",
      "observedGeneration": "The metadata.generation on which this status is based.",
    ]

    static func type(_ type: TypeInfo) -> String {
      if let text = written[type.packagedName] { return text }
      if type.special == .any { return "Any JSON value." }
      if type.special == .anyObject { return "Any JSON object." }
      if type.shortName.hasSuffix("List"), type.field("items") != nil {
        return "A list of \(type.shortName.dropLast(4)) objects."
      }
      return "\(words(type.shortName, capitalized: true))."
    }

    static func field(_ name: String, of type: TypeInfo) -> String {
      if let text = written["\(type.packagedName).\(name)"] ?? generic[name] { return text }
      return "\(words(name, capitalized: true)) of the "
        + "\(words(type.shortName, capitalized: false))."
    }

    /// Splits a camel-case name into words, keeping abbreviations together: `restartPolicy`
    /// becomes `Restart policy`.
    private static func words(_ name: String, capitalized: Bool) -> String {
      var words: [String] = []
      var current = ""
      let characters = Array(name)
      for (index, character) in characters.enumerated() {
        let startsWord =
          character.isUppercase && !current.isEmpty
          && (!characters[index - 1].isUppercase
            || (index + 1 < characters.count && characters[index + 1].isLowercase))
        if startsWord {
          words.append(current)
          current = ""
        }
        current.append(character)
      }
      if !current.isEmpty { words.append(current) }
      let lowered = words.map { word in
        word.count > 1 && word.allSatisfy { $0.isUppercase || $0.isNumber }
          ? word : word.lowercased()
      }
      let text = lowered.joined(separator: " ")
      return capitalized ? text.prefix(1).uppercased() + text.dropFirst() : text
    }
  }
}
