import JSONDocument
import KubernetesCore

/// An entry of the admission chain: a plugin, or a wrapper around several plugins.
package protocol AdmissionStage: AnyObject, Sendable {}

/// An admission plugin. It adopts one refinement of this protocol for each phase it takes part in.
///
/// The predicates that take an `AdmissionTarget` are evaluated once per resource, not per request,
/// so they must depend on the target alone.
package protocol AdmissionPlugin: AdmissionStage {
  /// The upstream name, by which the plugin can be disabled.
  var name: String { get }
}

/// A plugin that runs before validation and may change the object.
package protocol MutatingAdmission: AdmissionPlugin {
  func mutates(_ target: AdmissionTarget) -> Bool

  /// Changes the object or rejects the request. Must be idempotent: it runs again after a policy or
  /// webhook has changed the object.
  ///
  /// - Parameter object: `null` for a delete.
  func mutate(_ object: inout JSONValue, _ request: AdmissionRequest) async throws(APIStatus)
}

/// A mutating plugin that is configured by API objects. It runs after all `MutatingAdmission` plugins.
package protocol DynamicMutatingAdmission: AdmissionPlugin {
  func mutates(_ target: AdmissionTarget) -> Bool

  /// Returns the configuration in force for one request, or `nil` if there is none.
  func mutator(in cluster: AdmissionCluster) throws(APIStatus) -> (any DynamicMutator)?
}

/// The state of a `DynamicMutatingAdmission` plugin during one request.
package protocol DynamicMutator: Sendable {
  /// Whether it has changed the object, which makes the chain run a second time.
  var hasChanged: Bool { get }

  /// Changes the object or rejects the request.
  ///
  /// - Parameter object: `null` for a delete.
  mutating func mutate(
    _ object: inout JSONValue, _ request: AdmissionRequest, isReinvocation: Bool
  ) async throws(APIStatus)
}

/// A plugin that accepts or rejects a valid object.
package protocol ValidatingAdmission: AdmissionPlugin {
  func validates(_ target: AdmissionTarget) -> Bool

  /// Rejects the request by throwing.
  ///
  /// - Parameter object: `null` for a delete.
  func validate(_ object: JSONValue, _ request: AdmissionRequest) async throws(APIStatus)
}

/// A plugin whose decision commits atomically with a create or update.
package protocol TransactionalAdmission: AdmissionPlugin {
  func joinsTransaction(_ target: AdmissionTarget) -> Bool

  /// Returns the name of a queue if concurrent writes are likely to conflict. A server commits the
  /// writes of one queue one at a time.
  func queue(for request: AdmissionRequest) -> String?

  /// Adds compares and mutations to the write, or rejects it. Runs again whenever one of the added
  /// compares fails.
  func prepare(
    _ transaction: inout AdmissionTransaction, for object: JSONValue, _ request: AdmissionRequest
  ) async throws(APIStatus)
}

extension TransactionalAdmission {
  package func queue(for request: AdmissionRequest) -> String? { nil }
}

/// A stage that surrounds the mutating phase of its members. Their other phases run unwrapped.
package protocol AdmissionWrapper: AdmissionStage {
  var members: [any AdmissionPlugin] { get }

  /// Returns the steps that run in place of `mutators`, the enabled members that handle the target.
  func wrap(_ mutators: [any MutatingAdmission], for target: AdmissionTarget)
    -> [any MutatingAdmission]
}
