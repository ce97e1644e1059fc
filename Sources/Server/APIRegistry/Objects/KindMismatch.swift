import KubernetesCore
import KubernetesSchema

/// An object of another kind than its place takes, as upstream speaks of it. Pure.
package struct KindMismatch {
  package var kind: String
  package var apiVersion: String
  /// What the place takes.
  var expected: String
  var expectedVersion: String

  package init(kind: String, apiVersion: String, expected: String, expectedVersion: String) {
    self.kind = kind
    self.apiVersion = apiVersion
    self.expected = expected
    self.expectedVersion = expectedVersion
  }

  /// Why the one can't be read as the other.
  package var reason: String {
    let (group, version) = Self.split(apiVersion)
    if Catalogue.shared.type(group: group, version: version, kind: kind) != nil {
      let package = Self.split(expectedVersion).group.split(separator: ".").first ?? "core"
      return "converting (\(version).\(kind)) to (\(package).\(expected)): unknown conversion"
    }
    return "no kind \(GoFormat.quoted(kind)) is registered for version "
      + "\(GoFormat.quoted(apiVersion)) in scheme \"pkg/api/legacyscheme/scheme.go:30\""
  }

  package var status: APIStatus {
    let (group, version) = Self.split(apiVersion)
    if kind == expected, !group.isEmpty, group == Self.split(expectedVersion).group,
      // Versions before the first stable one are known still, though nobody serves them.
      version.contains("alpha") || version.contains("beta")
        || Catalogue.shared.type(group: group, version: version, kind: kind) != nil
    {
      return .badRequest(
        "the API version in the data (\(apiVersion)) does not match the expected API version "
          + "(\(expectedVersion))")
    }
    return .badRequest(
      "\(kind) in version \(GoFormat.quoted(version)) cannot be handled as a \(expected): \(reason)"
    )
  }

  private static func split(_ apiVersion: String) -> (group: String, version: String) {
    let parts = apiVersion.split(separator: "/", maxSplits: 1).map(String.init)
    return parts.count == 2 ? (parts[0], parts[1]) : ("", apiVersion)
  }
}
