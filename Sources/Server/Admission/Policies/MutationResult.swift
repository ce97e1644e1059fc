import APIRegistry
import JSONDocument
import KubernetesCore
import KubernetesRules
import KubernetesSchema

/// Checks on the object that a mutating policy or webhook returns.
enum MutationResult {
  /// Returns the mismatch if the mutation changed the object's kind or version.
  static func mismatch(of changed: JSONValue, like object: JSONValue, _ info: ResourceInfo)
    -> KindMismatch?
  {
    guard changed["kind"] != object["kind"] || changed["apiVersion"] != object["apiVersion"] else {
      return nil
    }
    return KindMismatch(
      kind: changed["kind"]?.stringValue ?? "",
      apiVersion: changed["apiVersion"]?.stringValue ?? "",
      expected: info.kind, expectedVersion: info.apiVersion)
  }

  /// Prunes and defaults a mutated object.
  ///
  /// - Parameter isStrict: whether an unknown field is an error.
  static func completed(
    _ changed: JSONValue, like object: JSONValue, _ info: ResourceInfo, isStrict: Bool = false
  ) -> Result<JSONValue, MutationProblem> {
    guard changed.objectValue != nil else {
      return .failure(MutationProblem("the mutation result is not an object"))
    }
    if let mismatch = mismatch(of: changed, like: object, info) {
      return .failure(MutationProblem(mismatch.reason, isMalformed: true))
    }
    var changed = changed
    let findings = FieldValidation.prune(&changed, resource: info)
    if let mismatch = findings.mismatch {
      return .failure(MutationProblem(mismatch.message, isMalformed: true))
    }
    if isStrict, !findings.unknown.isEmpty {
      return .failure(
        MutationProblem(
          "strict decoding error: \(findings.messages.joined(separator: ", "))", isMalformed: true))
    }
    Defaulting.apply(to: &changed, resource: info)
    return .success(changed)
  }
}
