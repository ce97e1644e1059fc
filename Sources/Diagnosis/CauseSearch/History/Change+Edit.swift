import ChangeOwners
import ClusterChecks
import JSONDocument
import Keyspace
import KubernetesCore
import LogHistory

/// The place of a write in the log.
struct Instant: Sendable, Hashable, Comparable {
  var revision: Revision
  /// In Unix milliseconds.
  var time: UInt64

  /// 0 if the other instant is later.
  func seconds(since other: Instant) -> Double { Double(time - min(time, other.time)) / 1_000 }

  static func < (left: Instant, right: Instant) -> Bool { left.revision < right.revision }
}

extension LoggedEvent {
  var instant: Instant { Instant(revision: revision, time: timeMilliseconds) }
  var subject: Subject { Subject(key) ?? Subject(resource: "", namespace: "", name: "") }
  var deletesPod: Bool { isDeletion && subject.isOne(of: .pods) }
}

extension Change {
  /// Whether it edits a field that an earlier update has edited. Needs the values.
  func overwrites(_ earlier: Change) -> Bool {
    let fields = earlier.edits
    return event.key == earlier.event.key && edits.contains { fields.contains(where: $0.overlaps) }
  }

  /// Whether it only replaces or adds pods, and so at most reveals a fault. Needs the values.
  var isTrigger: Bool {
    let edits = edits
    return event.deletesPod
      || !edits.isEmpty
        && edits.allSatisfy {
          $0.path.hasPrefix("spec.template.metadata.annotations")
            || $0.path == "spec.replicas" && $0.old?.intValue ?? 1 < $0.new?.intValue ?? 1
        }
  }
}

extension CausalTrace {
  /// The change of a person or an outside tool at the start of the chain. A status write reports a
  /// failure instead of causing it.
  var externalChange: Change? {
    links.compactMap(\.change).first {
      $0.event.isExternal && $0.event.provenance.subresource != "status"
    }
  }

  /// Such a chain proves nothing, because a pod may fail whatever started it.
  var passesPodStatus: Bool {
    links.compactMap(\.change?.event).contains {
      $0.provenance.subresource == "status" && $0.subject.isOne(of: .pods)
    }
  }
}
