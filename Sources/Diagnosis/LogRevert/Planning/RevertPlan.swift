import ChangeOwners
import JSONDocument
import KubernetesCore
import LogHistory

/// The writes of a revert in order, and everything that it will not or cannot do.
public struct RevertPlan: Sendable {
  public struct Step: Sendable {
    enum Action: Sendable {
      case create(JSONValue)
      /// Makes the change from one manifest to the other, if the object still has this UID. The UID
      /// is nil for an object that an earlier step creates.
      case update(uid: String?, from: JSONValue, to: JSONValue)
      /// Deletes the object if it still has the UID and content of this version.
      case delete(JSONValue)
      /// Adds references to the objects that have the names of these owners now.
      case adopt(GroupVersionResource, owners: [OwnerReference])
    }

    public let reference: ObjectReference
    var action: Action
    /// The `managedFields` entries that get the written fields back.
    var managers: [JSONValue] = []
    /// Whether the deletion leaves the object's dependents, and waits until it has completed.
    var orphansDependents: Bool = false
    /// Whether the step deletes a dependent in place of the garbage collector, whatever its content.
    var isOrphan: Bool = false
    /// The only version that the step deletes, of an object whose content cannot be compared.
    var requiredVersion: String?
    /// Whether later steps would destroy data if this one failed.
    var isSafeguard: Bool = false
    /// The objects that must be gone before the step.
    var awaited: [(reference: ObjectReference, object: JSONValue)] = []
    /// The object that a later step creates in place of the deleted one.
    var replacement: JSONValue?
    /// Whether the step is that later one.
    var isReplacement: Bool = false
    /// Whether the create lets a terminating claim disappear although pods use it.
    var removesProtection: Bool = false
    /// The object whose steps must have succeeded.
    var prerequisite: ObjectReference?
    /// Whether the step waits until `prerequisite`, a claim, is bound.
    var awaitsBinding: Bool = false

    /// `create`, `update` or `delete`.
    public var verb: String {
      switch action {
      case .create: "create"
      case .update, .adopt: "update"
      case .delete: "delete"
      }
    }
  }

  /// A statement about one object. It never contains a Secret value.
  public struct Remark: Sendable, Equatable, CustomStringConvertible {
    public let reference: ObjectReference
    public let text: String
    /// Whether the text says that the object stays, which its owner's deletion can refute.
    var isPromiseToKeep: Bool = false

    public var description: String { "\(reference): \(text)" }
  }

  public internal(set) var steps: [Step] = []
  /// The objects that controllers delete as a result of the steps.
  public internal(set) var cascaded: [Remark] = []
  /// The claims and volumes whose data the steps destroy. The user must agree to each.
  public internal(set) var dataLoss: [Remark] = []
  /// Later changes that the revert would overwrite. A plan with conflicts must not be applied.
  public internal(set) var conflicts: [Remark] = []
  /// Objects that differ from the target and cannot be restored.
  public internal(set) var skipped: [Remark] = []
  /// Differences from the target that remain on purpose, such as a finished Job that stays deleted.
  public internal(set) var tolerated: [Remark] = []
  /// Side effects of the steps, such as a new token.
  public internal(set) var notes: [Remark] = []
  /// Objects that differ from the target and are left to their controllers.
  public internal(set) var controlled: [ObjectReference] = []
  /// Resources that the plan cannot cover, because the caller may not list them.
  public internal(set) var withheldResources: [String] = []
  /// The owners that would repeat what the revert undoes.
  public internal(set) var healings: [Healing] = []
  /// The objects that the revert restores, also those that an earlier run has written.
  var subjects: [ObjectReference] = []
  /// The cause of `withheldResources`, as a subject and a verb.
  var withholding: String = "you may not list"
  /// The claims that must become bound to their former volumes.
  var bindings: [ObjectReference] = []
  /// The result of applying the steps to a fork.
  var forecast: Forecast = Forecast()
}
