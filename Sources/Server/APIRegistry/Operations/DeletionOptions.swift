import JSONDocument
import KubernetesCore

/// How something is to be deleted, as `DeleteOptions` of meta/v1 says it.
public struct DeletionOptions: Sendable, Hashable {
  public var gracePeriodSeconds: Int64?
  /// Orphan, Background or Foreground.
  public var propagationPolicy: String?
  public var preconditionUID: String?
  public var preconditionResourceVersion: String?
  /// The older way to say what becomes of dependents.
  package var orphanDependents: Bool?

  public init(
    gracePeriodSeconds: Int64? = nil, propagationPolicy: String? = nil,
    preconditionUID: String? = nil, preconditionResourceVersion: String? = nil
  ) {
    self.gracePeriodSeconds = gracePeriodSeconds
    self.propagationPolicy = propagationPolicy
    self.preconditionUID = preconditionUID
    self.preconditionResourceVersion = preconditionResourceVersion
  }

  /// - Throws: 422 for what can't be meant.
  package init(object: JSONValue) throws(APIStatus) {
    self.init(
      gracePeriodSeconds: object["gracePeriodSeconds"]?.intValue,
      propagationPolicy: object["propagationPolicy"]?.stringValue,
      preconditionUID: object.at("preconditions", "uid")?.stringValue,
      preconditionResourceVersion: object.at("preconditions", "resourceVersion")?.stringValue)
    orphanDependents = object["orphanDependents"]?.boolValue
    func invalid(_ field: String, _ reason: String, _ message: String) -> APIStatus {
      APIStatus.invalidOptions("DeleteOptions", field: field, reason: reason, message)
    }
    try APIStatus.checkDryRun(object.strings("dryRun"), of: "DeleteOptions")
    guard let policy = propagationPolicy else { return }
    if orphanDependents != nil {
      throw invalid(
        "propagationPolicy", "FieldValueInvalid",
        "Invalid value: \"\(policy)\": orphanDependents and deletionPropagation cannot be both set")
    }
    if !["Foreground", "Background", "Orphan"].contains(policy) {
      throw invalid(
        "propagationPolicy", "FieldValueNotSupported",
        "Unsupported value: \"\(policy)\": supported values: \"Foreground\", \"Background\", "
          + "\"Orphan\", \"nil\"")
    }
  }

  /// As upstream's API has it.
  package func object(isDryRun: Bool) -> JSONValue {
    var object: JSONValue = ["kind": "DeleteOptions", "apiVersion": "meta.k8s.io/v1"]
    object["gracePeriodSeconds"] = gracePeriodSeconds.map { .int($0) }
    if let preconditionUID { object.set(.string(preconditionUID), at: "preconditions", "uid") }
    if let preconditionResourceVersion {
      object.set(.string(preconditionResourceVersion), at: "preconditions", "resourceVersion")
    }
    object["orphanDependents"] = orphanDependents.map { .bool($0) }
    object["propagationPolicy"] = propagationPolicy.map { .string($0) }
    if isDryRun { object["dryRun"] = ["All"] }
    return object
  }
}
