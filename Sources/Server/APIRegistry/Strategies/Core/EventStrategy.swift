import JSONDocument
import KubernetesCore

/// The strategy of Events, which the core group and `events.k8s.io` serve from the same storage.
final class EventStrategy: ResourceStrategy {
  let traits: ResourceTraits = [.createsOnUpdate, .ignoresPropagationPolicy, .reportsCoreGroup]

  private static let renamedFields: [(core: String, new: String)] = [
    ("involvedObject", "regarding"), ("message", "note"), ("source", "deprecatedSource"),
    ("firstTimestamp", "deprecatedFirstTimestamp"), ("lastTimestamp", "deprecatedLastTimestamp"),
    ("count", "deprecatedCount"), ("reportingComponent", "reportingController"),
  ]

  func convert(_ event: inout JSONValue, to version: GroupVersionResource) {
    if version.group.isEmpty { Self.toCoreGroup(&event) } else { Self.toEventsGroup(&event) }
  }

  private static func toCoreGroup(_ event: inout JSONValue) {
    for field in renamedFields { rename(field.new, to: field.core, in: &event) }
    for name in ["firstTimestamp", "lastTimestamp", "eventTime"] where event[name] == nil {
      event[name] = .null
    }
    if event["source"] == nil { event["source"] = .object([:]) }
    for name in ["reportingComponent", "reportingInstance"] where event[name] == nil {
      event[name] = ""
    }
  }

  private static func toEventsGroup(_ event: inout JSONValue) {
    for field in renamedFields { rename(field.core, to: field.new, in: &event) }
    for name in ["deprecatedFirstTimestamp", "deprecatedLastTimestamp", "eventTime"]
    where event[name] == nil {
      event[name] = .null
    }
    if event["deprecatedSource"] == nil { event["deprecatedSource"] = .object([:]) }
    for name in ["reportingController", "reportingInstance"] where event[name]?.stringValue == "" {
      event[name] = nil
    }
  }

  private static func rename(_ name: String, to newName: String, in event: inout JSONValue) {
    guard let value = event[name] else { return }
    event[name] = nil
    event[newName] = value
  }
}
