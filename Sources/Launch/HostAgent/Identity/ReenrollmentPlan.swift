import ClusterConfiguration

/// Decides what a machine keeps of an enrollment for which it may not act. Pure.
struct ReenrollmentPlan: Sendable, Hashable {
  let name: String
  /// Whether the new enrollment replaces the former one, whose secret then proves the claim.
  let keepsName: Bool
  /// Whether the node's containers and network stay.
  let keepsNode: Bool
  /// Whether this copy takes the place of the original machine.
  let replacesOriginal: Bool

  /// - Parameters:
  ///   - givenName: The value of `--name`.
  ///   - recordedHostname: The machine's name at the former enrollment, if the files have it.
  init(
    former: HostConfiguration, standing: HostStanding, isServer: Bool, givenName: String?,
    hostname: String, recordedHostname: String?
  ) {
    // A moved disk keeps its hostname, so a new one marks a new host.
    let isRenamed = recordedHostname ?? hostname != hostname
    let isCopy = if case .copy = standing { true } else { false }
    name = givenName ?? (isRenamed ? hostname.lowercased() : former.name)
    keepsName = name == former.name
    keepsNode = keepsName && isServer == (former.serverID != nil)
    replacesOriginal = keepsName && isCopy
  }
}
