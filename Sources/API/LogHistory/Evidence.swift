/// The grounds for the provenance of a write in a recording of another cluster.
///
/// Causes are always inferred there. The author is observed only if an audit event names the user.
public struct Evidence: Sendable, Hashable {
  /// The way in which the recorder learned of a write.
  public enum Sighting: String, Sendable {
    /// A watch reported it as it happened.
    case watched
    /// A watch reported it after a gap, so its time is that of the gap's end.
    case late
    /// A list showed the difference. It may stand for several writes, at unknown times.
    case relisted
    /// The object was there when the recorder could first read it.
    case existing
  }

  /// The source of `name`.
  public enum Basis: String, Sendable {
    /// The entry of `managedFields` that the write changed.
    case fieldManager
    /// The program that usually makes such a write. Deletions and bindings leave no entry.
    case rule
    case unknown
  }

  /// The programs and field managers of the control plane. k3s and MicroK8s have one for all parts.
  private static let controlPlane: Set<Substring> = [
    "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet", "kube-proxy",
    "cloud-controller-manager", "clusterrole-aggregation-controller", "k3s", "k3s-supervisor",
    "kubelite", "taffrail", "taffrail-hosts", "api-priority-and-fairness-config-producer-v1",
    "api-priority-and-fairness-config-consumer-v1",
  ]

  public var sighting: Sighting
  public var basis: Basis
  /// A field manager or a program, never a user; empty if the basis is unknown.
  public var name: String
  /// Whether the write is taken for the work of the control plane, or for mere bookkeeping.
  public var isAutomatic: Bool
  /// The resource version of the write in the source; 0 if it is unknown.
  public var sourceVersion: UInt64
  /// Whether the object is a Secret with digests in place of its values.
  public var hasDigests: Bool = false
  /// Whether the provenance has the user of an audit event. Not part of `stored`.
  public var isAudited: Bool = false

  public init(
    sighting: Sighting, basis: Basis = .unknown, name: String = "", isAutomatic: Bool = false,
    sourceVersion: UInt64 = 0
  ) {
    self.sighting = sighting
    self.basis = basis
    self.name = name
    self.isAutomatic = isAutomatic
    self.sourceVersion = sourceVersion
  }

  /// The form that takes the place of the user agent in the log.
  public var stored: String {
    let flags = "-" + (isAutomatic ? "a" : "") + (hasDigests ? "d" : "")
    return "\(sighting.rawValue) \(basis.rawValue) \(flags) \(sourceVersion) \(name)"
  }

  /// Reads `stored`. Only a recording's events may be passed: a client chooses its user agent.
  public init?(stored: String) {
    let words = stored.utf8.split(separator: 0x20, maxSplits: 4, omittingEmptySubsequences: false)
      .map { String(decoding: $0, as: UTF8.self) }
    guard words.count == 5, let sighting = Sighting(rawValue: words[0]),
      let basis = Basis(rawValue: words[1]), let version = UInt64(words[3])
    else { return nil }
    self.init(
      sighting: sighting, basis: basis, name: words[4], isAutomatic: words[2].contains("a"),
      sourceVersion: version)
    hasDigests = words[2].contains("d")
  }

  public static func isControlPlane(_ program: String) -> Bool {
    controlPlane.contains(program.prefix { $0 != "@" })
  }

  /// Names the author for a reader.
  ///
  /// - Parameter user: The user and program of the audit event, if there is one.
  func author(observed user: @autoclosure () -> String) -> String {
    guard sighting != .existing else { return "(before it was recorded)" }
    let author =
      switch basis {
      case _ where isAudited: "user \(user())"
      case .fieldManager: "field manager \(name) (inferred)"
      case .rule: "\(name) (inferred)"
      case .unknown: "(unknown)"
      }
    return sighting == .watched ? author : "\(author) [\(sighting.rawValue)]"
  }
}
