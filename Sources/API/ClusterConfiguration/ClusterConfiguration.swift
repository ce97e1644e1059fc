import KubernetesCore

/// A cluster as `cluster.conf` describes it. The file itself explains every key.
public struct ClusterConfiguration: Sendable, Hashable {
  /// One control plane process: a replica of the store, an API server, controllers, a scheduler.
  public struct Server: Sendable, Hashable {
    /// 1 to 255, unique; never reused for another data folder.
    public var id: Int
    public var peerAddress: HostPort
    public var apiAddress: HostPort
  }

  /// A worker node: a network namespace on this machine.
  public struct Node: Sendable, Hashable {
    public var name: String
    /// In `nodeNetwork`: `.11` for the first node, `.12` for the second, and so on.
    public var addresses: IPAddresses
    /// From the file, or the first free /24 or /64 of the cluster's `podRange` after its first.
    public var podRanges: IPRanges
    public var labels: [String: String]
    /// Each as `KEY[=VALUE]:EFFECT`.
    public var taints: [String] = []
    /// The path of a KubeletConfiguration file, as written: relative to the configuration file.
    public var kubeletConfig: String?

    /// The address of the primary IP family.
    public var address: IPAddress { addresses.primary }
  }

  /// How much history the log keeps; the older goes when either limit is passed.
  public struct LogRetention: Sendable, Hashable {
    public var timeSeconds: Int
    public var bytes: Int
  }

  /// Beyond which nothing is added; 0: no bound.
  public struct Quota: Sendable, Hashable {
    public var objects = 0
    /// Of the present objects and their keys.
    public var bytes = 0
  }

  /// The file it came from, as given.
  public var path: String
  public var name: String
  /// As written; relative to the file's folder. Nil: `.taffrail` beside the file.
  public var dataFolder: String?
  /// At least one, in the file's order.
  public var servers: [Server]
  public var endpointAddress: HostPort
  /// These three have the same IP families in the same order.
  public var podRanges: IPRanges
  public var serviceRanges: IPRanges
  public var nodeNetworks: IPRanges
  public var settings: ServerSettings
  public var nodes: [Node]
  /// How many nodes to play without running containers.
  public var hollowNodes: Int
  /// What is allowed but unwise, one line each in the form of a mistake.
  public var warnings: [String]
  /// This machine, in a cluster formed by `taffrail init`; nil for `cluster.conf`. When set, only
  /// the host's own server is local, and `nodeNetwork` and the bridge addresses have no meaning.
  public var host: HostConfiguration?

  /// The ranges of the primary IP family.
  public var podRange: IPRange { podRanges.primary }
  public var serviceRange: IPRange { serviceRanges.primary }
  public var nodeNetwork: IPRange { nodeNetworks.primary }

  public var logRetention: LogRetention { settings.logRetention }
  public var quota: Quota { settings.quota }
  public var leaseReads: Bool { settings.leaseReads }
  public var certificateLifetimeSeconds: Int { settings.certificateLifetimeSeconds }

  public func server(id: Int) -> Server? {
    servers.first { $0.id == id }
  }

  public func node(named name: String) -> Node? {
    nodes.first { $0.name == name }
  }

  /// The host's address on the bridge that joins the nodes: the first of `nodeNetwork`.
  public var bridgeAddress: IPAddress {
    nodeNetwork.address(at: 1) ?? nodeNetwork.first
  }

  /// The cluster IP of the Service `kubernetes`: the first of `serviceRange`.
  public var kubernetesServiceAddress: IPAddress {
    serviceRange.address(at: 1) ?? serviceRange.first
  }

  /// The cluster IP reserved for DNS: the tenth of `serviceRange`.
  public var dnsServiceAddress: IPAddress {
    serviceRange.address(at: 10) ?? serviceRange.first
  }

  /// Where nodes reach the endpoint: the bridge address with the endpoint's port.
  public var nodeEndpointAddress: HostPort {
    HostPort(host: bridgeAddress.description, port: endpointAddress.port)
  }
}
