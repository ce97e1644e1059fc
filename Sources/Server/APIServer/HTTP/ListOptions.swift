import Keyspace
import KubernetesCore

/// Which parameters of lists and watches go together. Pure.
enum ListOptions {
  /// - Parameter sendInitialEvents: the parameter's value; `nil` where it is absent.
  /// - Throws: 422 for parameters that contradict each other, 400 or 500 for a resource version
  ///   that is none.
  static func check(_ selection: ListSelection, isWatch: Bool, sendInitialEvents: String?)
    throws(APIStatus)
  {
    let errors =
      isWatch
      ? problemsOfWatch(selection, sendInitialEvents) : problemsOfList(selection, sendInitialEvents)
    if !errors.isEmpty {
      throw .invalid(kind: "ListOptions", group: "meta.k8s.io", name: "", errors: errors)
    }
    let version = selection.resourceVersion
    if !isWatch, !selection.continueToken.isEmpty {
      _ = try ContinueToken(parsing: selection.continueToken)
      guard version.isEmpty || version == "0" else {
        throw .badRequest("specifying resource version is not allowed when using continue")
      }
    }
    if !version.isEmpty, Revision(resourceVersion: version) == nil {
      throw isWatch ? .unreadResourceVersion(version) : .invalidResourceVersion(version)
    }
  }

  /// What a first page is of where only its resource version says so: of just that one; and any state
  /// will do for a list that is given whole.
  static func settle(_ selection: inout ListSelection) {
    guard selection.limit > 0 else { return }
    if selection.resourceVersion == "0" {
      selection.limit = 0
    } else if selection.continueToken.isEmpty, !selection.resourceVersion.isEmpty,
      selection.resourceVersionMatch.isEmpty
    {
      selection.resourceVersionMatch = "Exact"
    }
  }

  private static let field = "resourceVersionMatch"

  private static func problemsOfWatch(_ selection: ListSelection, _ sendInitialEvents: String?)
    -> [FieldError]
  {
    let match = selection.resourceVersionMatch
    var errors: [FieldError] = []
    if sendInitialEvents != nil, match != "NotOlderThan" {
      errors.append(
        .forbidden(field, "sendInitialEvents requires setting resourceVersionMatch to NotOlderThan")
      )
    }
    guard !match.isEmpty else {
      // A watch without a version asks for the initial state, as one that says so does.
      let isFromStart = ["", "0"].contains(selection.resourceVersion) && sendInitialEvents == nil
      if isFromStart, !selection.continueToken.isEmpty { errors.append(withContinue) }
      return errors
    }
    if sendInitialEvents == nil {
      errors.append(
        .forbidden(
          field, "resourceVersionMatch is forbidden for watch unless sendInitialEvents is provided")
      )
    }
    if match != "NotOlderThan" {
      errors.append(.notSupported(field, .string(match), ["NotOlderThan"]))
    }
    if !selection.continueToken.isEmpty { errors.append(withContinue) }
    return errors
  }

  private static func problemsOfList(_ selection: ListSelection, _ sendInitialEvents: String?)
    -> [FieldError]
  {
    let match = selection.resourceVersionMatch
    var errors: [FieldError] = []
    if !match.isEmpty {
      if selection.resourceVersion.isEmpty {
        errors.append(
          .forbidden(
            field, "resourceVersionMatch is forbidden unless resourceVersion is provided"))
      }
      if !selection.continueToken.isEmpty { errors.append(withContinue) }
      if match != "Exact", match != "NotOlderThan" {
        errors.append(
          FieldError(
            .notSupported, field, value: .string(match),
            "supported values: \"Exact\", \"NotOlderThan\", \"\""))
      }
      if match == "Exact", selection.resourceVersion == "0" {
        errors.append(
          .forbidden(
            field, "resourceVersionMatch \"exact\" is forbidden for resourceVersion \"0\""))
      }
    }
    if sendInitialEvents != nil {
      errors.append(.forbidden("sendInitialEvents", "sendInitialEvents is forbidden for list"))
    }
    return errors
  }

  private static let withContinue = FieldError.forbidden(
    field, "resourceVersionMatch is forbidden when continue is provided")
}
