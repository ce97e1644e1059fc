import ClusterReader
import Foundation
import JSONDocument
import Keyspace
import KubernetesCore
import LogHistory
import TimeExpressions

/// A value that a recording stores as JSON. The names of its properties are part of the format.
package protocol RecordingRecord: Codable, Sendable, Equatable {}

extension RecordingRecord {
  package init(stored: some Sequence<UInt8>) throws {
    do { self = try JSONDecoder().decode(Self.self, from: Data(stored)) } catch {
      throw LogToolError("the recording has an invalid record; check it with `taffrail log verify`")
    }
  }

  package func stored() throws -> [UInt8] {
    let encoder = JSONEncoder()
    encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
    return Array(try encoder.encode(self))
  }
}

/// The recorded cluster, and the part of it that the recorder reads. The history starts with the
/// first version, which follows the objects of the first list.
package struct RecordedCluster: RecordingRecord {
  package static let key: Key = Key("cluster/recording/source")
  /// The value in `withheld` for a resource that the operator has left out.
  package static let excluded: String = "excluded with --exclude"

  package var server: String = ""
  /// The kubeconfig's CA bundle; empty for the system's.
  package var authority: String = ""
  package var gitVersion: String = ""
  package var minor: Int = 0
  /// The first of `namespaces`, and the only one that earlier releases read.
  private var namespace: String?
  /// With several namespaces, the part of `withheld` that is due to each.
  private var withheldByNamespace: [String: [String: String]]?
  /// Each built-in resource as `GROUP/VERSION/RESOURCE`, sorted.
  package var served: [String] = []
  /// The error of each resource that is not recorded, by storage name; empty if it is forbidden.
  package var withheld: [String: String] = [:]
  /// Nil if release 0.5.0 may have dropped fields of the objects.
  package var keepsUnknownFields: Bool?

  package init() {}

  /// The recorded namespaces, sorted; empty for all. They never change.
  package var namespaces: [String] {
    get { withheldByNamespace?.keys.sorted() ?? namespace.map { [$0] } ?? [] }
    set {
      let errors = newValue.map { ($0, withheldByNamespace?[$0] ?? [:]) }
      namespace = newValue.min()
      withheldByNamespace = newValue.count > 1 ? Dictionary(errors) { $1 } : nil
    }
  }

  /// Such as `namespaces cart, shop`; nil for all.
  package var scope: String? {
    guard namespace != nil else { return nil }
    return (namespaces.count > 1 ? "namespaces " : "namespace ")
      + namespaces.joined(separator: ", ")
  }

  package func includes(namespace name: String) -> Bool {
    (namespace ?? name) == name || withheldByNamespace?[name] != nil
  }

  /// Returns why a resource is not recorded in a namespace or, for nil, in at least one.
  package func error(of resource: String, in namespace: String?) -> String? {
    guard let error = withheld[resource] else { return nil }
    guard let namespace, let all = withheldByNamespace,
      all.values.contains(where: { $0[resource] != nil })
    else { return error }
    return all[namespace]?[resource]
  }

  /// - Parameter namespace: One of several, or nil for all that are recorded.
  package mutating func setError(_ error: String?, of resource: String, in namespace: String?) {
    let errors = namespaces.map { name in
      namespace == nil ? nil : name == namespace ? error : self.error(of: resource, in: name)
    }
    for (name, own) in zip(namespaces, errors) { withheldByNamespace?[name]?[resource] = own }
    withheld[resource] = namespace == nil ? error : errors.compactMap(\.self).max()
  }

  /// The withheld resources that are neither forbidden nor excluded.
  package var failedLists: Set<String> {
    Set(withheld.filter { !["", Self.excluded].contains($0.value) }.keys)
  }

  /// Nil if the source runs Taffrail.
  package var foreign: ForeignCluster? {
    let version = ServerVersion(gitVersion: gitVersion, minor: minor)
    guard !version.isTaffrail else { return nil }
    let resources = served.map { $0.components(separatedBy: "/") }.filter { $0.count == 3 }
      .map { GroupVersionResource(group: $0[0], version: $0[1], resource: $0[2]) }
    return ForeignCluster(version: version, served: Set(resources))
  }
}

/// A period that the recorder did not see. Each gap is a version of one key.
package struct RecordingGap: RecordingRecord {
  package static let key: Key = Key("cluster/recording/gap")

  /// In Unix milliseconds.
  package var from: UInt64
  /// Nil while the gap lasts.
  package var to: UInt64?
  package var cause: String
  /// The only resource that was missed.
  package var resource: String?

  package init(from: UInt64, to: UInt64?, cause: String, resource: String? = nil) {
    self.from = from
    self.to = to
    self.cause = cause
    self.resource = resource
  }

  package var json: JSONValue {
    var json: JSONValue = ["from": .int(Int64(clamping: from)), "cause": .string(cause)]
    json["to"] = to.map { .int(Int64(clamping: $0)) }
    json["resource"] = resource.map(JSONValue.string)
    return json
  }

  /// One sentence. May contain text from the source.
  package var text: String {
    let start = TimeExpression.text(from)
    let period = to.map { "from \(start) to \(TimeExpression.text($0))" } ?? "since \(start)"
    return "Gap\(resource.map { " in \($0)" } ?? "") \(period): \(cause)."
  }
}

/// The recorder's position. It changes without any write in the source, so it is not in the log.
package struct RecordingProgress: RecordingRecord {
  /// The recording's revision when this was written. Later writes advance `positions`.
  package var revision: Revision = 0
  /// The source's resource version at which each watch resumes, by storage name. With several
  /// namespaces, `/NAMESPACE` follows that of a namespaced resource.
  package var positions: [String: UInt64] = [:]
  /// The last time at which the source was known to be connected, in Unix milliseconds.
  package var seenThrough: UInt64 = 0
  /// The reason why the recorder is not following the source.
  package var interruption: String?

  package init() {}
}

/// The users that audit events name for some writes.
///
/// An audit event may arrive long after its write is logged, so readers lay these records over the
/// log. They are versions of a fixed ring of keys, which retention prunes like any history.
package struct ObservedAuthors: RecordingRecord {
  package struct Author: Codable, Sendable, Hashable {
    /// Empty to withdraw an earlier match.
    package var user: String = ""
    package var impersonator: String = ""
    package var agent: String = ""
    package var verb: String = ""
    package var subresource: String = ""

    package init() {}
  }

  package struct Group: Codable, Sendable, Equatable {
    var author: Author
    var revisions: [Revision]
  }

  /// The revisions of one bucket, and the number of keys.
  package static let span: Revision = 1_024

  var groups: [Group]

  package init(_ matches: [(revision: Revision, author: Author)]) {
    groups = Dictionary(grouping: matches, by: \.author).map {
      Group(author: $0.key, revisions: $0.value.map(\.revision).sorted())
    }
  }

  package static func key(ofBucket bucket: Revision) -> Key {
    Key("cluster/recording/authors/\(bucket % span)")
  }
}
