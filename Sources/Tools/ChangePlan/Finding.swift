import JSONDocument
import Keyspace
import KubernetesCore
import LogHistory

/// One consequence of a change.
public struct Finding: Sendable, Hashable {
  /// In the order of the report.
  public enum Severity: String, Sendable, CaseIterable {
    /// Something breaks or is lost.
    case harm
    /// Something may break or be lost, and the fork cannot tell.
    case unknown
    case warning
    case info
  }

  /// In the order of the report, within a severity.
  public enum Kind: String, Sendable, CaseIterable {
    case claimDeleted, volumeDeleted, serviceWithoutEndpoints, serviceDeleted, objectsDeleted
    case podsNotReplaced, denied, invalid, evictionBlocked, podsPending, podsNotReady
    case rolloutIncomplete, jobFailed, referenceMissing, deletionBlocked, claimPending
    case notReconciled, unreadable, rolled, scaled, podsReplaced, podsStarted
  }

  public var severity: Severity
  public var kind: Kind
  public var subject: Subject
  /// The number of pods or objects; 1 for a finding about the subject itself.
  public var count: Int
  public var message: String

  init(_ severity: Severity, _ kind: Kind, _ subject: Subject, count: Int = 1, _ message: String) {
    self.severity = severity
    self.kind = kind
    self.subject = subject
    self.count = count
    self.message = message
  }

  /// Whether a client that waits for the change to complete would wait in vain.
  var blocksCompletion: Bool {
    switch kind {
    case .evictionBlocked, .podsPending, .podsNotReady, .rolloutIncomplete, .deletionBlocked: true
    case .denied, .claimDeleted, .volumeDeleted, .serviceWithoutEndpoints: severity == .harm
    default: false
    }
  }

  var json: JSONValue {
    var json = subject.json
    json["severity"] = .string(severity.rawValue)
    json["type"] = .string(kind.rawValue)
    json["count"] = JSONValue(count)
    json["message"] = .string(message)
    return json
  }

  static func isOrdered(_ left: Finding, before right: Finding) -> Bool {
    func rank<Value: CaseIterable & Equatable>(_ value: Value) -> Int {
      Value.allCases.prefix { $0 != value }.count
    }
    return (rank(left.severity), rank(left.kind), left.subject, left.message)
      < (rank(right.severity), rank(right.kind), right.subject, right.message)
  }
}

/// The object that a line of a plan is about; without a name, all objects of a resource.
public struct Subject: Sendable, Hashable, Comparable, CustomStringConvertible {
  /// The storage name, such as `deployments.apps`.
  public var resource: String
  public var namespace: String
  public var name: String

  init(resource: String, namespace: String, name: String) {
    self.resource = resource
    self.namespace = namespace
    self.name = name
  }

  init(_ resource: GroupVersionResource, namespace: String, name: String) {
    self.init(resource: resource.description, namespace: namespace, name: name)
  }

  init?(_ key: Key) {
    guard let reference = LogHistory.ObjectReference(key: key) else { return nil }
    self.init(
      resource: reference.resource, namespace: reference.namespace ?? "",
      name: reference.name ?? "")
  }

  var key: Key { Key("\(resource)/\(namespace)/\(name)") }

  /// The form that `taffrail log` accepts, such as `deployments/shop/web`.
  public var description: String {
    [String(resource.prefix { $0 != "." }), namespace, name].filter { !$0.isEmpty }
      .joined(separator: "/")
  }

  var json: JSONValue {
    ["resource": .string(resource), "namespace": .string(namespace), "name": .string(name)]
  }

  func isOne(of resources: GroupVersionResource...) -> Bool {
    resources.contains { $0.description == resource }
  }

  public static func < (left: Subject, right: Subject) -> Bool {
    (left.resource, left.namespace, left.name) < (right.resource, right.namespace, right.name)
  }
}

/// Returns a count with its noun, such as `1 pod` or `3 pods`.
func counted(_ count: some BinaryInteger, _ noun: String) -> String {
  "\(count) \(noun)\(count == 1 ? "" : "s")"
}
