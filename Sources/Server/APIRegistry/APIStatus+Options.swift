import KubernetesCore

extension APIStatus {
  /// Returns the 422 for an invalid field of `CreateOptions`, `DeleteOptions` and the like.
  package static func invalidOptions(
    _ kind: String, field: String, reason: String, _ message: String
  ) -> APIStatus {
    APIStatus(
      code: 422, reason: "Invalid",
      message: "\(kind).meta.k8s.io \"\" is invalid: \(field): \(message)", kind: kind,
      group: "meta.k8s.io",
      causes: [APIStatus.Cause(reason: reason, message: message, field: field)])
  }

  /// - Throws: 422 for a `dryRun` value other than `All`.
  package static func checkDryRun(_ values: [String], of kind: String) throws(APIStatus) {
    guard values.contains(where: { $0 != "All" }) else { return }
    let list = values.map(GoFormat.quoted).joined(separator: ",")
    throw invalidOptions(
      kind, field: "dryRun", reason: "FieldValueNotSupported",
      "Unsupported value: [\(list)]: supported values: \"All\"")
  }
}
