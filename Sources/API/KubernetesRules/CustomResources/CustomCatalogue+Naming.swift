import JSONDocument

extension CustomCatalogue {
  /// The next step in accepting a CRD's names.
  package enum NamingStep: Sendable {
    /// The status is up to date, or the CRD is gone or being deleted.
    case settled
    /// An older request for one of the free names must be decided first.
    case deferred
    /// Write `status` if the CRD and its rivals still have their revisions, given by CRD name.
    case write(status: JSONValue, rivals: [String: UInt64])
  }

  /// Decides a CRD's status from the CRDs that hold or request the same names; reads no others.
  ///
  /// Servers with different views never give one name to two CRDs. A view with the newer of two
  /// requests also has the older one, which goes first, and each write is conditional on the other
  /// requests in its view.
  package func namingStep(for name: String, now: String) -> NamingStep {
    guard let crd = compiled[name], let status = pendingStatus(of: crd, now: now) else {
      return .settled
    }
    let acquired = NameClaim.all(.init(status["acceptedNames"]), group: crd.definition.group)
      .subtracting(crd.definition.heldClaims)
    var rivals: [String: UInt64] = [:]
    for other in requesters.definitions(with: acquired) where other != name {
      guard let rival = compiled[other] else { continue }
      let isOlder = (rival.revision, other) < (crd.revision, name)
      if isOlder, pendingStatus(of: rival, now: now) != nil { return .deferred }
      rivals[other] = rival.revision
    }
    return .write(status: status, rivals: rivals)
  }

  private func pendingStatus(of crd: Compiled, now: String) -> JSONValue? {
    guard !crd.object.meta.isBeingDeleted else { return nil }
    let others = holders.definitions(with: crd.definition.requestedClaims)
      .compactMap { compiled[$0]?.object }
    return DefinitionPlanner.status(of: crd.object, among: others, now: now)
  }
}
