import JSONDocument
import Keyspace
import KubernetesCore
import KubernetesRules

/// The FlowSchemas and priority levels of a cluster. A mandatory one that is not stored has its
/// default.
struct FlowConfiguration: StoreIndex {
  private static let schemaPrefix: Key = FlowControl.prefix("flowschemas")
  private static let levelPrefix: Key = FlowControl.prefix("prioritylevelconfigurations")
  static let prefixes: [Key] = [schemaPrefix, levelPrefix]

  private(set) var classifier: FlowClassifier = FlowClassifier(schemas: [], levels: [])
  /// The PriorityLevelConfigurations by name.
  private(set) var levels: [String: JSONValue] = [:]
  /// The sum of the concurrency shares of all levels.
  private(set) var shares: Int64 = 0

  init() {
    for object in FlowControlObjects.mandatory {
      set(object.meta.name, isSchema: Self.isSchema(object), to: object)
    }
  }

  mutating func set(_ key: Key, to object: JSONValue?) {
    let isSchema = key.hasPrefix(Self.schemaPrefix)
    let name = String(key.description.split(separator: "/").last ?? "")
    let effective =
      object
      ?? FlowControlObjects.mandatory.first {
        $0.meta.name == name && Self.isSchema($0) == isSchema
      }
    set(name, isSchema: isSchema, to: effective)
  }

  private mutating func set(_ name: String, isSchema: Bool, to object: JSONValue?) {
    guard !isSchema else { return classifier.setSchema(name, to: object) }
    shares -= levels[name].map(FlowControl.shares) ?? 0
    shares += object.map(FlowControl.shares) ?? 0
    levels[name] = object
    classifier.setLevel(name, exists: object != nil)
  }

  private static func isSchema(_ object: JSONValue) -> Bool { object["kind"] == "FlowSchema" }
}
