import JSONDocument
import KubernetesCore
import KubernetesRules
import KubernetesSchema

/// Fields that the catalogue does not know, and members that are there twice.
package enum FieldChecks {
  /// Removes unknown fields and tells of them as the call wishes.
  ///
  /// - Parameters:
  ///   - stored: what was found good before, see `FieldValidation.prune`.
  ///   - isPatched: whether the object is what a patch left.
  /// - Throws: 400 where a value has the wrong type, and for anything unknown or repeated where
  ///   validation is strict.
  @discardableResult
  package static func apply(
    to object: inout JSONValue, info: ResourceInfo, stored: JSONValue? = nil,
    problems: TextProblems, context: RequestContext, isPatched: Bool = false
  ) throws(APIStatus) -> FieldValidation.Findings {
    // What a patch says twice was found in the patch.
    let problems =
      problems.hasDuplicates && !isPatched && info.custom == nil
      ? problems.withoutDuplicates {
        FieldValidation.isReadApart($0, of: object, typeName: info.typeName)
      } : problems
    var findings = FieldValidation.prune(
      &object, resource: info, stored: stored, keepsUnknown: context.keepsUnknownFields)
    // What a patch leaves is no text that would have an order.
    if isPatched, info.custom == nil { findings.unknown.sort() }
    if let mismatch = findings.mismatch {
      throw FieldValidation.decodingError(isPatched ? mismatch : mismatch.ofText, resource: info)
    }
    switch context.fieldValidation {
    case .ignore: break
    case .strict:
      let messages = problems.messages(problems.errors, unknown: findings.unknown)
      if let failure = FieldValidation.strictError(messages, resource: info) { throw failure }
    case .warn:
      for warning in problems.messages(problems.warnings, unknown: findings.unknown) {
        context.warnings.add(warning)
      }
    }
    return findings
  }
}
