import APIServer
import ClusterChecks
import JSONDocument
import KubernetesCore
import LogHistory
import NIOHTTP1

/// A request that may change stored objects. Pure.
struct ProxiedWrite: Sendable {
  private static let verbs: Set<String> = [
    "create", "update", "patch", "delete", "deletecollection",
  ]
  /// The others, such as `exec` and `token`, store nothing.
  private static let storingSubresources: Set<String> = [
    "", "approval", "binding", "ephemeralcontainers", "eviction", "finalize", "resize", "scale",
    "status",
  ]
  private static let reviewGroups: Set<String> = ["authentication.k8s.io", "authorization.k8s.io"]
  /// The field `dryRun` of DeleteOptions in protobuf.
  private static let protobufDryRun: [UInt8] = [0x2a, 3] + Array("All".utf8)

  let method: HTTPMethod
  let uri: String
  let target: RequestTarget
  var contentType: String = "application/json"
  var body: [UInt8] = []

  /// Fails for a read, a review, an Event and a dry run.
  init?(_ method: HTTPMethod, uri: String) {
    guard let target = RequestTarget(method, uri: uri), Self.verbs.contains(target.verb),
      Self.storingSubresources.contains(target.subresource), !target.isDryRun,
      !Self.reviewGroups.contains(target.group), target.resource != "events"
    else { return nil }
    (self.method, self.uri, self.target) = (method, uri, target)
  }

  var resource: GroupVersionResource {
    GroupVersionResource(group: target.group, version: target.version, resource: target.resource)
  }
  /// Without a name for a creation and for the deletion of a collection.
  var subject: Subject { Subject(resource, namespace: target.namespace, name: target.name) }
  var isDeletion: Bool { target.verb.hasPrefix("delete") || target.subresource == "eviction" }
  var isCreation: Bool { target.verb == "create" && target.name.isEmpty }

  /// Whether it creates a later revision of a Helm release. The name is the same text in protobuf.
  var continuesRelease: Bool {
    isCreation && subject.isOne(of: .secrets)
      && String(decoding: body.prefix(4_096) + body.suffix(4_096), as: UTF8.self)
        .contains(/sh\.helm\.release\.v1\.[a-z0-9.-]+\.v([2-9]|1[0-9])/)
  }

  /// Whether the options in the body of a deletion or an eviction ask for a dry run.
  var isDryRun: Bool {
    guard isDeletion else { return false }
    guard let json = try? JSONValue(parsing: body) else {
      return body.firstRange(of: Self.protobufDryRun) != nil
    }
    return (json["deleteOptions"] ?? json)["dryRun"]?.arrayValue?.isEmpty == false
  }

  /// Returns the writes that a successful response shows.
  ///
  /// - Parameter previous: The object's resource version before the request, if it could be read.
  func notes(of response: JSONValue, previous: UInt64?) -> [NotedWrite] {
    let objects =
      target.verb == "deletecollection" ? response["items"]?.arrayValue ?? [] : [response]
    return objects.compactMap { object in
      var subject = subject
      if subject.name.isEmpty { subject.name = object.meta.name }
      let version = UInt64(object.meta.resourceVersion)
      if isDeletion {
        // A list of deleted objects has their last versions, or those that began the deletion.
        let earlier = previous ?? version.map { max($0, 1) - 1 } ?? 0
        return NotedWrite(subject: subject, effect: .deleted(after: earlier))
      }
      guard let version else { return NotedWrite(subject: subject, effect: .unknown) }
      return version == previous ? nil : NotedWrite(subject: subject, effect: .stored(version))
    }
  }
}

/// A write to a cluster whose log does not know who made it. Versions are the cluster's own.
struct NotedWrite: Sendable, Hashable {
  enum Effect: Sendable, Hashable {
    case stored(UInt64)
    case deleted(after: UInt64)
    /// The response was lost.
    case unknown
  }

  var subject: Subject
  var effect: Effect

  /// Returns the write among the recorded ones of its object, which are oldest first.
  func match(in events: [LoggedEvent]) -> LoggedEvent? {
    switch effect {
    case .stored(let version): events.first { $0.evidence?.sourceVersion == version }
    case .deleted(let version):
      events.first { $0.isDeletion && $0.evidence?.sourceVersion ?? 0 > version }
    case .unknown: nil
    }
  }
}
