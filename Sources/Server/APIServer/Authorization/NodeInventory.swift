import KubernetesCore

/// The facts about nodes that the servers have from their configuration, not from the nodes.
public struct NodeInventory: Sendable {
  /// A node of `cluster.conf`.
  public struct Node: Sendable {
    var addresses: [IPAddress]
    var podRanges: [IPRange]

    public init(addresses: [IPAddress], podRanges: [IPRange]) {
      self.addresses = addresses
      self.podRanges = podRanges
    }
  }

  /// By name.
  public var nodes: [String: Node] = [:]
  /// The cluster's ranges, in which no node has its address.
  public var podRanges: [IPRange] = []
  public var serviceRanges: [IPRange] = []
  /// Whether the `nodeipam` controller allocates every pod range.
  public var allocatesPodRanges: Bool = false

  public init() {}
}
