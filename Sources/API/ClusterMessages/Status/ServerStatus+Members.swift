import JSONDocument
import KubernetesCore

extension ServerStatus {
  /// A server of the cluster.
  public struct Member: JSONView {
    public var json: JSONValue

    public init(_ json: JSONValue) { self.json = json }

    public var id: Int64? {
      get { json[optional: "id"] }
      set { json[optional: "id"] = newValue }
    }

    /// The name of its host.
    public var name: String? {
      get { json[optional: "name"] }
      set { json[optional: "name"] = newValue }
    }

    public var peerAddress: String? {
      get { json[optional: "peerAddress"] }
      set { json[optional: "peerAddress"] = newValue }
    }

    public var apiAddress: String? {
      get { json[optional: "apiAddress"] }
      set { json[optional: "apiAddress"] = newValue }
    }

    /// `voter`, `learner`, `leaving`, `none` or `stateless`.
    public var member: String? {
      get { json[optional: "member"] }
      set { json[optional: "member"] = newValue }
    }

    /// `voter` or `learner`.
    public var wanted: String? {
      get { json[optional: "wanted"] }
      set { json[optional: "wanted"] = newValue }
    }
  }

  /// The replication to another server.
  public struct Peer: JSONView {
    public var json: JSONValue

    public init(_ json: JSONValue) { self.json = json }

    public var id: Int64? {
      get { json[optional: "id"] }
      set { json[optional: "id"] = newValue }
    }

    public var connected: Bool? {
      get { json[optional: "connected"] }
      set { json[optional: "connected"] = newValue }
    }

    public var match: Int64? {
      get { json[optional: "match"] }
      set { json[optional: "match"] = newValue }
    }

    public var lag: Int64? {
      get { json[optional: "lag"] }
      set { json[optional: "lag"] = newValue }
    }

    public var snapshot: Snapshot? {
      get { json[optional: "snapshot"] }
      set { json[optional: "snapshot"] = newValue }
    }
  }

  /// The progress of a snapshot in flight.
  public struct Snapshot: JSONView {
    public var json: JSONValue

    public init(_ json: JSONValue) { self.json = json }

    public var bytes: Int64? {
      get { json[optional: "bytes"] }
      set { json[optional: "bytes"] = newValue }
    }

    public var totalBytes: Int64? {
      get { json[optional: "totalBytes"] }
      set { json[optional: "totalBytes"] = newValue }
    }
  }

  /// The etcd cluster that a server uses.
  public struct Etcd: JSONView {
    public var json: JSONValue

    public init(_ json: JSONValue) { self.json = json }

    public var endpoint: String? {
      get { json[optional: "endpoint"] }
      set { json[optional: "endpoint"] = newValue }
    }

    public var prefix: String? {
      get { json[optional: "prefix"] }
      set { json[optional: "prefix"] = newValue }
    }

    public var version: String? {
      get { json[optional: "version"] }
      set { json[optional: "version"] = newValue }
    }

    public var databaseBytes: Int64? {
      get { json[optional: "databaseBytes"] }
      set { json[optional: "databaseBytes"] = newValue }
    }

    public var usedBytes: Int64? {
      get { json[optional: "usedBytes"] }
      set { json[optional: "usedBytes"] = newValue }
    }

    public var oldestRevision: Int64? {
      get { json[optional: "oldestRevision"] }
      set { json[optional: "oldestRevision"] = newValue }
    }

    public var errors: [String]? {
      get { json[optional: "errors"] }
      set { json[optional: "errors"] = newValue }
    }

    public var warnings: [String]? {
      get { json[optional: "warnings"] }
      set { json[optional: "warnings"] = newValue }
    }
  }
}
