import JSONDocument
import Keyspace
import KubernetesCore

// The response bodies of the history API. Decoding reads an absent member as its zero value.

extension HistoryAPI {
  /// Builds a response body of `kind` from the members that have a value.
  static func document(_ kind: String, _ members: KeyValuePairs<String, JSONValue?>) -> JSONValue {
    var result: JSONValue = ["kind": .string(kind), "apiVersion": .string(apiVersion)]
    for (name, value) in members { result[name] = value }
    return result
  }

  static func listMetadata(revision: Revision?, next: String?) -> JSONValue {
    .present([
      "resourceVersion": revision.map { .string(String($0)) }, "continue": next.map { .string($0) },
    ])
  }
}

extension JSONValue {
  /// Builds an object from the members that have a value.
  fileprivate static func present(_ members: KeyValuePairs<String, JSONValue?>) -> JSONValue {
    var result: JSONValue = [:]
    for (name, value) in members { result[name] = value }
    return result
  }

  fileprivate static func unsigned(_ value: UInt64) -> JSONValue { .int(Int64(clamping: value)) }
  fileprivate static func time(_ value: UInt64?) -> JSONValue? {
    value.map { .string(rfc3339($0)) }
  }
  fileprivate static func nonEmpty(_ text: String?) -> JSONValue? {
    text.flatMap { $0.isEmpty ? nil : .string($0) }
  }

  fileprivate func unsigned(_ name: String) -> UInt64 {
    UInt64(clamping: self[name]?.intValue ?? 0)
  }
  fileprivate func string(_ name: String) -> String { self[name]?.stringValue ?? "" }
  fileprivate func time(_ name: String) -> UInt64? { milliseconds(ofRFC3339: string(name)) }
  fileprivate func list(_ name: String) -> [JSONValue] { self[name]?.arrayValue ?? [] }
  fileprivate var continueToken: String? { at("metadata", "continue")?.stringValue }
  fileprivate var listRevision: Revision {
    at("metadata", "resourceVersion")?.stringValue.flatMap { Revision($0) } ?? 0
  }
}

extension LoggedEvent {
  public var json: JSONValue {
    let reference = isInternal ? nil : ObjectReference(key: key)
    let object = object
    return .present([
      "revision": .unsigned(revision), "time": .time(timeMilliseconds),
      "type": kind == .put ? "put" : "delete", "key": .string(key.description),
      "resource": .nonEmpty(reference?.resource), "namespace": .nonEmpty(reference?.namespace),
      "name": .nonEmpty(reference?.name), "user": .string(provenance.user),
      "impersonator": .nonEmpty(provenance.impersonator), "agent": .string(provenance.agent),
      "command": .nonEmpty(session?.command), "session": .nonEmpty(session?.id),
      "verb": .string(provenance.verb), "subresource": .nonEmpty(provenance.subresource),
      "cause": .unsigned(provenance.cause), "reason": .nonEmpty(provenance.reason),
      "previousRevision": .unsigned(previousRevision), "createRevision": .unsigned(createRevision),
      "eviction": isEviction ? true : nil,
      "redacted": isRedacted ? true : nil, "unreadable": .nonEmpty(unreadableReason),
      "value": object, "valueBase64": object == nil ? .nonEmpty(Base64.encode(value)) : nil,
    ])
  }

  init(json: JSONValue) {
    self.init(
      revision: json.unsigned("revision"), kind: json["type"] == "delete" ? .delete : .put,
      key: Key(json.string("key")),
      value: json["value"]?.serialized() ?? Base64.decode(json.string("valueBase64")) ?? [],
      previousRevision: json.unsigned("previousRevision"),
      provenance: Provenance(
        user: json.string("user"), impersonator: json.string("impersonator"),
        agent: json.string("agent"), verb: json.string("verb"),
        subresource: json.string("subresource"), cause: json.unsigned("cause"),
        reason: json.string("reason")), timeMilliseconds: json.time("time") ?? 0,
      createRevision: json.unsigned("createRevision"))
    session = ClientSession(command: json.string("command"), id: json.string("session")) ?? session
    isEviction = isEviction || json["eviction"] == true
    isRedacted = json["redacted"] == true
    unreadableReason = json["unreadable"]?.stringValue
  }
}

extension Change {
  public var json: JSONValue {
    let members = event.json
    var result = HistoryAPI.document(
      "Change",
      [
        "metadata": .present([
          "name": .string(String(event.revision)), "namespace": members["namespace"],
          "resourceVersion": .string(String(event.revision)),
          "creationTimestamp": members["time"],
        ])
      ])
    for (name, value) in members.objectValue ?? [:] { result[name] = value }
    result["change"] = .string(summary)
    result["helm"] = helm?.json
    result["marks"] = marks.isEmpty ? nil : .array(marks.map(\.json))
    result["routine"] = isRoutine ? true : nil
    result["previous"] = previous?.json
    return result
  }

  public init(json: JSONValue) {
    self.init(
      event: LoggedEvent(json: json), previous: json["previous"].map(LoggedEvent.init(json:)),
      summary: json.string("change"))
    helm =
      json["helm"].map(HelmMarker.init(json:))
      ?? HelmMarker(key: event.key, object: json["value"] ?? json.at("previous", "value"))
    marks = json.list("marks").map(ObjectMarks.init(json:))
    if marks.isEmpty, event.isExternal {
      marks = [json["value"], json.at("previous", "value")].compactMap {
        $0.map(ObjectMarks.init(of:))
      }
    }
    isRoutine = json["routine"] == true
  }
}

extension ChangePage {
  public init(changes: [Change], revision: Revision) {
    self.init(changes: changes, through: revision, next: nil)
  }

  public var json: JSONValue {
    HistoryAPI.document(
      "ChangeList",
      [
        "metadata": HistoryAPI.listMetadata(revision: through, next: next.map { String($0) }),
        "items": .array(changes.map(\.json)),
      ])
  }

  public init(json: JSONValue) {
    self.init(
      changes: json.list("items").map(Change.init(json:)), through: json.listRevision,
      next: json.continueToken.flatMap { Revision($0) })
  }
}

extension ObjectPage {
  public var json: JSONValue {
    HistoryAPI.document(
      "ObjectVersionList",
      [
        "metadata": HistoryAPI.listMetadata(
          revision: revision, next: next.map { "\(revision):\($0)" }),
        "withheldResources": .array(withheldResources.map { .string($0) }),
        "items": .array(objects.map(\.json)),
      ])
  }

  public init(json: JSONValue) {
    self.init(
      revision: json.listRevision, objects: json.list("items").map(LoggedEvent.init(json:)),
      next: json.continueToken.flatMap(ObjectQuery.parseToken)?.1,
      withheldResources: json.list("withheldResources").compactMap(\.stringValue))
  }
}

extension DefinitionPage {
  public var json: JSONValue {
    HistoryAPI.document(
      "DefinitionList",
      [
        "metadata": HistoryAPI.listMetadata(revision: nil, next: next),
        "items": .array(definitions.map { ["existed": .bool($0.existed), "value": $0.object] }),
      ])
  }

  public init(json: JSONValue) {
    self.init(
      definitions: json.list("items").map {
        PastDefinition(object: $0["value"] ?? [:], existed: $0["existed"] == true)
      }, next: json.continueToken)
  }
}

extension LogMoment {
  public var json: JSONValue {
    HistoryAPI.document(
      "Moment",
      [
        "revision": .unsigned(revision), "time": .time(timeMilliseconds),
        "oldestRevision": .unsigned(retained.lowerBound), "oldestTime": .time(oldestMilliseconds),
        "newestRevision": .unsigned(retained.upperBound), "newestTime": .time(newestMilliseconds),
      ])
  }

  public init(json: JSONValue) {
    let oldest = json.unsigned("oldestRevision")
    self.init(
      revision: json.unsigned("revision"), timeMilliseconds: json.time("time"),
      retained: oldest...max(oldest, json.unsigned("newestRevision")),
      oldestMilliseconds: json.time("oldestTime"), newestMilliseconds: json.time("newestTime"))
  }
}

extension CausalTrace {
  public var json: JSONValue {
    let items = links.map { link -> JSONValue in
      .present([
        "revision": .unsigned(link.revision), "parent": .unsigned(link.parent),
        "hidden": link.content == .hidden ? true : nil,
        "compacted": link.content == .compacted ? true : nil, "change": link.change?.json,
      ])
    }
    return HistoryAPI.document("Trace", ["truncated": .bool(isTruncated), "links": .array(items)])
  }

  public init(json: JSONValue) {
    let links = json.list("links").map { link in
      let absent: Link.Content = link["compacted"] == true ? .compacted : .hidden
      return Link(
        revision: link.unsigned("revision"), parent: link.unsigned("parent"),
        content: link["change"].map { .change(Change(json: $0)) } ?? absent)
    }
    self.init(links: links, isTruncated: json["truncated"] == true)
  }
}

extension ChangeCounts {
  public var json: JSONValue {
    func rows(_ counts: [String: Count]) -> JSONValue {
      .array(counts.sorted { $0.key < $1.key }.map { $0.value.json(name: $0.key) })
    }
    return HistoryAPI.document(
      "Counts",
      [
        "metadata": HistoryAPI.listMetadata(revision: through, next: next.map { String($0) }),
        "total": total.json(name: nil), "firstTime": .time(times?.lowerBound),
        "lastTime": .time(times?.upperBound), "users": rows(users), "resources": rows(resources),
        "verbs": rows(verbs),
        "buckets": .array(
          buckets.sorted { $0.key < $1.key }.map { $0.value.json(name: rfc3339($0.key)) }),
      ])
  }

  public init(json: JSONValue) {
    self.init()
    total = Count(json: json["total"] ?? [:])
    for row in json.list("users") { users[row.string("name")] = Count(json: row) }
    for row in json.list("resources") { resources[row.string("name")] = Count(json: row) }
    for row in json.list("verbs") { verbs[row.string("name")] = Count(json: row) }
    for row in json.list("buckets") { buckets[row.time("name") ?? 0] = Count(json: row) }
    times = json.time("firstTime").map { $0...max($0, json.time("lastTime") ?? 0) }
    through = json.listRevision
    next = json.continueToken.flatMap { Revision($0) }
  }
}

extension ChangeCounts.Count {
  fileprivate func json(name: String?) -> JSONValue {
    .present([
      "name": name.map { .string($0) }, "events": .int(Int64(events)), "bytes": .int(Int64(bytes)),
      "lastRevision": .unsigned(lastRevision),
    ])
  }

  fileprivate init(json: JSONValue) {
    self.init(
      events: Int(clamping: json.unsigned("events")), bytes: Int(clamping: json.unsigned("bytes")),
      lastRevision: json.unsigned("lastRevision"))
  }
}
