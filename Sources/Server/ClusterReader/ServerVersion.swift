import JSONDocument
import KubernetesCore

/// The response of an API server to `GET /version`.
public struct ServerVersion: Sendable, Hashable, CustomStringConvertible {
  /// The minor version of Kubernetes that Taffrail implements.
  public static let ownMinor: Int = KubernetesRelease.minor
  /// The first minor version in which every workload, route and policy has its present version.
  public static let oldestMinor: Int = 23

  /// Such as `v1.33.4+k3s1` or `v1.31.2-eks-7f9249a`.
  public let gitVersion: String
  /// The emulated version if the server emulates one.
  public let minor: Int

  public var description: String { gitVersion }
  public var isTaffrail: Bool { gitVersion.hasSuffix("+taffrail") }

  public init(gitVersion: String, minor: Int) {
    self.gitVersion = gitVersion
    self.minor = minor
  }

  /// Returns nil unless the document names a version 1.x.
  public init?(_ document: JSONValue) {
    let text = document["gitVersion"]?.stringValue ?? ""
    // Managed clusters append a plus sign to `minor`, and some builds leave it empty.
    let candidates = [
      document["emulationMinor"]?.stringValue, document["minor"]?.stringValue,
      String(text.dropFirst("v1.".count)),
    ]
    guard text.hasPrefix("v1.") || document["major"]?.stringValue == "1",
      let minor = candidates.lazy.compactMap({ Int($0?.prefix(while: \.isNumber) ?? "") }).first
    else { return nil }
    self.init(gitVersion: text, minor: minor)
  }
}
