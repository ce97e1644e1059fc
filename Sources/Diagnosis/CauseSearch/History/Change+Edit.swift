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

  /// Whether nothing is left of an earlier write after this one. Needs the values.
  func putsBack(_ earlier: Change) -> Bool {
    guard event.key == earlier.event.key else { return false }
    guard event.kind == .put else { return !earlier.event.isDeletion }
    guard !event.isRedacted, earlier.previous != nil else { return false }
    let rest = Change(event: event, previous: earlier.previous)
    return earlier.event.isDeletion
      ? rest.edits.isEmpty && !event.isDeletion : overwrites(earlier) && !rest.overwrites(earlier)
  }

  /// Returns an object without this write, and with the later ones to other fields.
  func undone(in current: LoggedEvent?) -> LoggedEvent? {
    guard previous != nil || event.previousRevision == 0 else { return current }
    guard !event.isDeletion, current?.revision != event.revision, let old = previous?.object else {
      return previous
    }
    guard var version = current, let present = version.object else { return nil }
    version.value = ThreeWayMerge(base: event.object ?? .null, target: old, current: present).result
      .serialized()
    return version
  }

  /// Returns a workload whose pods a NetworkPolicy selects before or after this edit of it.
  func selected(among workloads: [LoggedEvent]) -> Subject? {
    guard event.subject.resource == "networkpolicies.networking.k8s.io" else { return nil }
    let selectors = [event.object, previous?.object].compactMap(\.self).map {
      LabelSelector(object: NetworkingV1.NetworkPolicy($0).spec.podSelector.json)
    }
    return workloads.first { workload in
      workload.subject.namespace == event.subject.namespace
        && selectors.contains { $0.matches(workload.podTemplate?.meta.labelObject) }
    }?.subject
  }

  /// Whether it changes more than annotations and status. Those configure an Ingress, and a
  /// template's order has no field. Needs the values.
  var isEdit: Bool {
    !edits.isEmpty || event.subject.isOne(of: .ingresses)
      || event.podTemplate != previous?.podTemplate && !event.subject.isOne(of: .pods)
  }

  /// Whether it creates a CronJob, or changes its Jobs by more than annotations. Needs the values.
  fileprivate var changesNextJob: Bool {
    previous == nil
      || edits.contains {
        $0.path.hasPrefix("spec.jobTemplate") && !$0.path.contains("metadata.annotations")
      }
  }

  /// Whether it only replaces or adds pods, and so at most reveals a fault. Needs the values.
  var isTrigger: Bool {
    let edits = edits
    return event.deletesPod
      || !edits.isEmpty
        && edits.allSatisfy {
          $0.path.hasPrefix("spec.template.metadata.annotations")
            || $0.path == "spec.replicas" && $0.old?.intValue ?? 1 < $0.new?.intValue ?? 1
            || $0.path == "spec.suspend" && $0.old == true && event.subject.isWorkload
        }
  }
}

extension [Change] {
  /// Takes a CronJob's edits newest first, and returns those that set its last Job apart from its
  /// last good one.
  func untried(by status: BatchV1.CronJobStatus, failingSince onset: Instant) -> [Change] {
    filter {
      let seconds = Int64($0.event.timeMilliseconds / 1_000)
      return $0.changesNextJob && seconds >= status.lastSuccessfulTime?.seconds ?? .min
        && ($0.event.instant <= onset || seconds < status.lastScheduleTime?.seconds ?? .min)
    }.standing(keepsUndos: false)
  }

  /// Takes edits newest first, and leaves out those that a later one has put back.
  ///
  /// - Parameters:
  ///   - keepsUndos: Whether an edit stays that does nothing else.
  ///   - needed: The objects that a check looks up by name. Their deletion is no repair.
  func standing(keepsUndos: Bool, needed: Set<Subject> = []) -> [Change] {
    var open: [Key: [Change]] = [:]
    let histories = Dictionary(grouping: self, by: \.event.key)
    for edit in reversed() {
      var (earlier, stands) = (open[edit.event.key] ?? [], true)
      let next = histories[edit.event.key]?.last { $0.event.revision > edit.event.revision }
      // An object that comes back, by a creation or an undo, may have the edits of its predecessor.
      func ends(_ other: Change) -> Bool {
        guard edit.event.kind == .delete else { return true }
        let isReplaced = edit.event.session != nil && next?.event.session == edit.event.session
        return other.event.previousRevision == 0 ? !isReplaced : keepsUndos && next == nil
      }
      if let index = earlier.firstIndex(where: { edit.putsBack($0) && ends($0) }) {
        let fields = earlier[index].edits
        let doesMore =
          edit.event.kind == .delete || edit.previous == nil
          ? !Change(event: edit.event, previous: earlier[index].previous).edits.isEmpty
          : !edit.edits.allSatisfy { fields.contains(where: $0.overlaps) }
        let isMissed = edit.event.isDeletion && next == nil && needed.contains(edit.event.subject)
        stands = keepsUndos || doesMore || isMissed
        earlier[index...].removeAll { edit.event.kind == .delete || edit.overwrites($0) }
      }
      open[edit.event.key] = earlier + (stands ? [edit] : [])
    }
    return open.values.joined().sorted { $0.event.revision > $1.event.revision }
  }
}

extension CausalTrace {
  /// The change of a person or an outside tool at the start of the chain. A status write reports a
  /// failure instead of causing it.
  package var externalChange: Change? {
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
