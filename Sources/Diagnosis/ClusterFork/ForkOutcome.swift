import ClusterChecks
import ClusterReader
import JSONDocument
import Keyspace
import KubernetesClient
import KubernetesCore
import LogHistory
import LogTools
import PastCluster

/// The objects of a fork at one revision. Objects are parsed on each access.
public struct ForkSnapshot: Sendable {
  let keyspace: KeyspaceSnapshot

  init(_ keyspace: KeyspaceSnapshot) { self.keyspace = keyspace }

  public init(entries: [Entry], revision: Revision) {
    keyspace = KeyspaceState(restoring: entries, revision: revision, requests: []).snapshot
  }

  public var revision: Revision { keyspace.revision }

  public func object(_ key: Key) -> JSONValue? {
    keyspace.get(key).flatMap { try? JSONValue(parsing: $0.value) }
  }

  public func object(_ resource: GroupVersionResource, namespace: String = "", name: String)
    -> JSONValue?
  {
    object(
      Key(resource: resource.resource, group: resource.group, namespace: namespace, name: name))
  }

  /// - Parameter namespace: Nil for all namespaces and for a cluster-scoped resource.
  public func objects(_ resource: GroupVersionResource, namespace: String?) -> [JSONValue] {
    keyspace.entries(prefix: resource.prefix(namespace: namespace)).compactMap {
      try? JSONValue(parsing: $0.value)
    }
  }

  /// Returns the keys of all objects in some namespaces. Takes time linear in the whole fork.
  public func keys(inNamespaces names: Set<String>) -> [Key] {
    var keys: [Key] = []
    guard !names.isEmpty else { return keys }
    keyspace.forEach(from: Key(""), to: nil) { entry in
      if !LoggedEvent.isInternal(entry.key), let subject = Subject(entry.key),
        names.contains(subject.namespace)
      {
        keys.append(entry.key)
      }
      return true
    }
    return keys
  }

  func checked(_ coverage: Coverage) -> ClusterState {
    ClusterState(keyspace, coverage: coverage, time: .now)
  }

  /// Whether there is an object of the resource with this storage name.
  func contains(resource: String) -> Bool {
    !keyspace.entries(prefix: Key(resource + "/"), limit: 1).isEmpty
  }
}

/// The rejections of one kind of write to one object.
public struct ForkDenial: Sendable, Hashable {
  public var user: String
  public var verb: String
  /// The storage name, such as `deployments.apps`.
  public var resource: String
  public var subresource: String
  public var namespace: String
  /// The object's `generateName` if it has one, otherwise its name.
  public var name: String
  public var code: Int
  /// The message of the latest rejection, followed by its causes.
  public var message: String
  public var count: Int
  /// Whether the write came from a client of the fork and not from one of its controllers.
  public var isFromClient: Bool

  public init(
    user: String, verb: String, resource: String, subresource: String = "", namespace: String,
    name: String, code: Int, message: String, count: Int = 1, isFromClient: Bool
  ) {
    self.user = user
    self.verb = verb
    self.resource = resource
    self.subresource = subresource
    self.namespace = namespace
    self.name = name
    self.code = code
    self.message = message
    self.count = count
    self.isFromClient = isFromClient
  }
}

/// Everything that has happened in a fork.
public struct ForkOutcome: Sendable {
  public var before: ForkSnapshot
  public var after: ForkSnapshot
  /// In order, including Events and the servers' internal keys.
  public var writes: [Event]
  /// In the order of their first occurrence. A later attempt may have succeeded.
  public var denials: [ForkDenial]
  /// The parts of the cluster that the fork did not run, as phrases.
  public var notSimulated: [String]
  public var coverage: Coverage
  /// The webhooks that the writes would have called.
  public var webhookCalls: Set<WebhookCall>
  /// The storage names of the resources that a planned command has listed.
  public var listedByClient: Set<String> = []
  /// Set if the cluster does not run Taffrail.
  public var foreign: ForeignCluster?
  /// Those of `unreadable` that no permission would make readable.
  public var failedLists: Set<String>

  /// The storage names of the resources that the caller may not list everywhere.
  public var unreadable: [String] {
    coverage.unreadable.filter { $0 != Subject.secretValues.resource }
  }
  /// The two snapshots as inputs of the checks.
  public var stateBefore: ClusterState { checked(before) }
  public var stateAfter: ClusterState { checked(after) }

  public init(
    before: ForkSnapshot, after: ForkSnapshot, writes: [Event], denials: [ForkDenial] = [],
    notSimulated: [String] = [], coverage: Coverage = Coverage(),
    webhookCalls: Set<WebhookCall> = [], foreign: ForeignCluster? = nil,
    failedLists: Set<String> = []
  ) {
    self.before = before
    self.after = after
    self.writes = writes
    self.denials = denials
    self.notSimulated = notSimulated
    self.coverage = coverage
    self.webhookCalls = webhookCalls
    self.foreign = foreign
    self.failedLists = failedLists
  }

  private func checked(_ snapshot: ForkSnapshot) -> ClusterState {
    var state = snapshot.checked(coverage)
    state.isForeign = foreign != nil
    return state
  }
}

extension GroupVersionResource {
  /// The first part of the resource's keys, such as `deployments.apps`.
  var storageName: String { group.isEmpty ? resource : "\(resource).\(group)" }

  func prefix(namespace: String? = nil) -> Key {
    Key("\(storageName)/" + (namespace.map { "\($0)/" } ?? ""))
  }
}
