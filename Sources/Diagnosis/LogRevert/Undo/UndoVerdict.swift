import ClusterChecks
import JSONDocument
import KubernetesCore

/// The judgement of an owner's target state. Pure.
struct UndoVerdict: Sendable {
  enum Healing: Sendable {
    case heals, remains
    /// A copy does not show the fault, or cannot show its end.
    case untested
  }

  /// The claims that the caller may list.
  enum ClaimVisibility: Sendable {
    case all, ownNamespaces, insufficient

    /// - Parameter namespaces: Those in which the owner is seen to have objects.
    init(_ coverage: Coverage, namespaces: Set<String>) {
      func includes(_ namespace: String) -> Bool {
        coverage.includes(Subject(.persistentVolumeClaims, namespace: namespace))
      }
      self =
        includes("")
        ? .all
        : !namespaces.isEmpty && namespaces.allSatisfy(includes) ? .ownNamespaces : .insufficient
    }
  }

  /// The custom resources, by the end of their storage name, that hold only configuration.
  private static let stateless: [String] = [
    ".gateway.networking.k8s.io", ".networking.istio.io", ".traefik.io",
    "podmonitors.monitoring.coreos.com", "prometheusrules.monitoring.coreos.com",
    "servicemonitors.monitoring.coreos.com",
  ]

  var healing: Healing = .untested
  /// The pods that recover only if they are deleted afterwards.
  var stuckPods: [StuckPod] = []
  /// The faults that the target brings.
  var harms: [Finding] = []
  /// Each completes a sentence whose subject is the undo.
  private(set) var losses: [String] = []
  private var rejections: [ObjectReference] = []
  private var deleted: [ObjectReference] = []
  private let claims: ClaimVisibility

  /// - Parameters:
  ///   - plan: With its cascade and its forecast, and without safeguards.
  ///   - objects: The present versions of the objects that it deletes.
  init(_ plan: RevertPlan, objects: [ObjectReference: JSONValue], claims: ClaimVisibility) {
    self.claims = claims
    deleted = plan.steps.filter { $0.verb == "delete" }.map(\.reference)
    rejections = (plan.forecast.rejections + plan.conflicts).map(\.reference)
    let own = Set(deleted)
    let all = (deleted + plan.cascaded.map(\.reference)).filter {
      own.contains($0) || !Self.isDerived($0, objects[$0] ?? .null)
    }
    let stores = all.filter { $0.isClaim || $0.isContainer || $0.resource == "persistentvolumes" }
    let custom = all.filter(Self.mayHoldData)
    if !stores.isEmpty { losses.append("would delete \(Self.list(stores))") }
    if !custom.isEmpty { losses.append("would delete \(Self.list(custom)), which may hold data") }
    let unknown = plan.dataLoss.contains { !$0.reference.isClaim && own.contains($0.reference) }
    if claims == .insufficient {
      losses.append("may delete claims, which \(plan.withholding)")
    } else if unknown, losses.isEmpty {
      losses.append("may delete claims through pods, which \(plan.withholding)")
    }
  }

  /// Completes a sentence whose subject is the undo; nil if its command may be printed.
  var objection: String? {
    if !losses.isEmpty { return losses.joined(separator: ", and ") }
    if !rejections.isEmpty { return "would be rejected for \(Self.list(rejections))" }
    return healing == .remains ? "would not end the fault" : nil
  }

  /// Returns the sentences that accompany the command.
  ///
  /// - Parameter isFromRepository: Whether it changes files, which other applications may read.
  func notes(isFromRepository: Bool = false) -> [String] {
    let data =
      (isFromRepository ? "this application loses no data" : "no data is lost")
      + (claims == .all ? "" : " in the namespaces that you may read")
    var notes = [
      healing == .heals
        ? "Rehearsed in a copy of the cluster: the fault goes, and \(data)."
        : "Untested: a copy of the cluster cannot show whether the fault goes, but \(data)."
    ]
    if !deleted.isEmpty { notes.append("It deletes \(Self.list(deleted)).") }
    notes += harms.prefix(3).map { "Check first: \($0.subject): \($0.withoutValues.message)." }
    if harms.count > 3 { notes.append("The copy has \(harms.count - 3) more new faults.") }
    return notes
  }

  /// Whether the object's fate follows that of another, which is judged in its place.
  private static func isDerived(_ reference: ObjectReference, _ object: JSONValue) -> Bool {
    guard reference.isClaim else {
      return reference.resource == "persistentvolumes" || !object.meta.ownerReferences.isEmpty
    }
    return object.meta.controller.map { Regeneration.isEphemeral(object, ownedBy: $0) } == true
  }

  private static func mayHoldData(_ reference: ObjectReference) -> Bool {
    !BuiltInResources.all.contains { $0.groupResource == reference.resource }
      && !reference.isContainer && !stateless.contains(where: reference.resource.hasSuffix)
  }

  private static func list(_ references: [ObjectReference]) -> String {
    RevertPlanner.list(references.map(\.description))
  }
}
