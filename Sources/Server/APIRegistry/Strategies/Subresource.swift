import JSONDocument
import KubernetesCore

/// The rules for requests to one subresource, or to the main resource.
///
/// The catalogue lists the names and verbs of subresources. The rules are the same for PUT, every
/// patch type and server-side apply.
package struct Subresource: Sendable {
  /// The operation that serves a subresource.
  package enum Handler: Sendable, Hashable {
    /// The generic get, update and patch.
    case object
    case scale
    case binding
    case eviction
    case token
    case log
    /// A connection that is proxied to a pod, a node or a Service.
    case connect
  }

  /// The part of an object that a write takes from the request.
  enum Scope: Sendable {
    case all
    case allExceptStatus
    /// `status` and `metadata`.
    case status
    /// The function reverts the parts of `new` that are out of scope.
    case custom(@Sendable (_ new: inout JSONValue, _ old: JSONValue) -> Void)

    func restrict(_ new: inout JSONValue, old: JSONValue) {
      switch self {
      case .all: break
      case .allExceptStatus: new["status"] = old["status"]
      case .status:
        var merged = old
        merged["metadata"] = new["metadata"]
        merged["status"] = new["status"]
        new = merged
      case .custom(let restrict): restrict(&new, old)
      }
    }
  }

  var handler: Handler = .object
  var scope: Scope = .all
  /// The fields of `metadata` that keep their stored value.
  ///
  /// No write changes `uid`, `creationTimestamp` or `generation`, and validation rejects a change
  /// to a deletion field that is not listed here.
  var preservedMetadata: [String] = []
  /// The paths that field management ignores; `nil` to ignore the same as the main resource.
  var untrackedFields: [[String]]?
  var incrementsGeneration: Bool = true
  /// Whether the response can be a Table.
  var hasTable: Bool = false

  /// Returns the rules that apply unless a strategy declares others.
  static func standard(_ name: String, of info: ResourceInfo) -> Subresource {
    switch name {
    case "": info.subresource("status") == nil ? wholeObject : objectWithoutStatus
    case "status": standardStatus
    case "scale": Subresource(handler: .scale, hasTable: true)
    default: Subresource()
    }
  }

  /// A main resource whose writes include the status.
  static let wholeObject: Subresource = Subresource(untrackedFields: [], hasTable: true)

  private static let objectWithoutStatus: Subresource = Subresource(
    scope: .allExceptStatus, untrackedFields: [["status"]], hasTable: true)

  private static let standardStatus: Subresource = status()

  /// Returns the rules of a `status` subresource.
  ///
  /// - Parameter metadata: The fields of `metadata` that keep their stored value.
  static func status(preserving metadata: [String] = [], hasTable: Bool = true) -> Subresource {
    let untracked: [[String]] =
      userMetadata.allSatisfy(metadata.contains)
      ? [["metadata"]] : metadata.map { ["metadata", $0] }
    return Subresource(
      scope: .status, preservedMetadata: metadata, untrackedFields: [["spec"]] + untracked,
      incrementsGeneration: false, hasTable: hasTable)
  }

  static let userMetadata: [String] = ["labels", "annotations", "finalizers", "ownerReferences"]
  static let userMetadataAndDeletion: [String] = userMetadata + ["deletionTimestamp"]
  static let allMetadata: [String] =
    userMetadataAndDeletion + ["generateName", "deletionGracePeriodSeconds"]
}
