/// The cluster-wide defaults and exemptions of Pod Security admission.
///
/// A level is `LEVEL` or `LEVEL:VERSION`. A namespace's labels take precedence over it.
public struct PodSecuritySettings: Sendable, Hashable {
  public var enforce: String = "privileged"
  public var audit: String = "privileged"
  public var warn: String = "privileged"
  public var exemptNamespaces: [String] = []
  public var exemptUsers: [String] = []
  public var exemptRuntimeClasses: [String] = []

  public init() {}

  static let expectedLevel: String =
    "privileged, baseline or restricted, optionally with a version such as restricted:v1.36"

  static func isLevel(_ text: String) -> Bool {
    text.wholeMatch(of: /(privileged|baseline|restricted)(:(latest|v1\.(0|[1-9][0-9]{0,3})))?/)
      != nil
  }
}
