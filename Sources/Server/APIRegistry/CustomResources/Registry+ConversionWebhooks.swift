import JSONDocument
import Keyspace
import KubernetesCore
import KubernetesRules

/// Objects of definitions whose versions a webhook converts. All others never come here: they are
/// served from their bytes.
extension Registry {
  /// Objects in another version, by one call of the webhook for all that are not in it yet.
  func convert(_ objects: [JSONValue], to apiVersion: String, _ webhook: ConversionWebhook)
    async throws(APIStatus) -> [JSONValue]
  {
    let positions = objects.indices.filter { objects[$0]["apiVersion"]?.stringValue != apiVersion }
    guard !positions.isEmpty else { return objects }
    let originals = positions.map { objects[$0] }
    let uid = Identifier.uuid()
    let converted: [JSONValue]
    func failure(_ message: String) -> APIStatus {
      let kind = originals.first?["kind"]?.stringValue ?? ""
      let version = originals.first?["apiVersion"]?.stringValue ?? ""
      return .internalError(
        "conversion webhook for \(version), Kind=\(kind) failed: \(message)")
    }
    let answer: [UInt8]
    do throws(WebhookError) {
      answer = try await webhooks.post(
        webhook.review(of: originals, to: apiVersion, uid: uid), to: webhook.client,
        trusting: webhook.certificateAuthorities,
        timeoutSeconds: ConversionWebhook.timeoutSeconds, store.current())
    } catch {
      throw failure(error.message)
    }
    do throws(ConversionWebhook.Malformed) {
      converted = try webhook.objects(in: answer, of: originals, to: apiVersion, uid: uid)
    } catch {
      throw failure(error.message)
    }
    var result = objects
    for (position, object) in zip(positions, converted) { result[position] = object }
    return result
  }

  /// Stored objects as a version's clients see them.
  package func converted(_ objects: [JSONValue], _ custom: CustomResource, _ webhook: ConversionWebhook)
    async throws(APIStatus) -> [JSONValue]
  {
    var values = objects
    for index in values.indices { custom.decodeStored(&values[index]) }
    return try await convert(values, to: custom, webhook)
  }

  /// Converts objects to a version, and prunes them by its schema.
  func convert(_ objects: [JSONValue], to custom: CustomResource, _ webhook: ConversionWebhook)
    async throws(APIStatus) -> [JSONValue]
  {
    var values = try await convert(objects, to: custom.apiVersion, webhook)
    for index in values.indices { custom.convert(&values[index], isStored: false) }
    return values
  }

  /// A stored object in the version that was asked for, whoever converts it.
  package func shown(_ object: StoredObject, _ info: ResourceInfo) async throws(APIStatus) -> StoredObject {
    guard let custom = info.custom, let webhook = custom.conversion else {
      return try served(object, info)
    }
    let values = try await converted([try object.value()], custom, webhook)
    return StoredObject(
      key: object.key, bytes: values[0].serialized(), revision: object.revision)
  }

  /// An object in the version in which it is stored, whoever converts it.
  func storedForm(_ object: JSONValue, _ info: ResourceInfo) async throws(APIStatus) -> JSONValue {
    guard let custom = info.custom, let webhook = custom.conversion, info.gvr != info.storageGVR
    else { return storageForm(object, info) }
    var values = try await convert([object], to: info.storageGVR.apiVersion, webhook)
    custom.convert(&values[0], isStored: true)
    return values[0]
  }

  /// Converts stored objects once for all watches and lists of a version.
  private func shared(
    _ objects: [StoredObject], _ custom: CustomResource, _ webhook: ConversionWebhook
  ) async throws(APIStatus) -> [StoredObject] {
    try await conversions.objects(objects, in: custom) { [self] objects in
      do throws(APIStatus) {
        var values: [JSONValue] = []
        for object in objects { values.append(try object.value()) }
        return .success(
          zip(objects, try await converted(values, custom, webhook)).map {
            StoredObject(key: $0.key, bytes: $1.serialized(), revision: $0.revision)
          })
      } catch {
        return .failure(error)
      }
    }
  }

  private static let piece = 500

  /// Lists objects after they were converted: selectors are about the version that is asked for.
  func listConverted(
    _ info: ResourceInfo, _ custom: CustomResource, _ webhook: ConversionWebhook,
    _ selection: ListSelection, from start: Key, prefix: Key, in reader: any KeyspaceReader,
    began: Int64
  ) async throws(APIStatus) -> ListResult {
    let limit = selection.limit
    var result = ListResult(
      objects: [], revision: reader.revision, continueToken: "", remainingCount: nil)
    var position = start
    while true {
      let entries = reader.range(from: position, to: prefix.prefixEnd, limit: Self.piece)
      for object in try await shared(entries.map { StoredObject($0) }, custom, webhook) {
        if selection.hasSelectors, !selection.matches(try object.value(), info) { continue }
        if limit > 0, result.objects.count == limit, let last = result.objects.last?.key {
          snapshots.keep(reader)
          let after = Key(bytes: Array(last.bytes[prefix.bytes.count...]))
          result.continueToken =
            ContinueToken(
              revision: reader.revision, after: after, began: began
            ).text
          if !selection.hasSelectors {
            result.remainingCount = reader.count(
              from: Key(bytes: last.bytes + [0]), to: prefix.prefixEnd)
          }
          return result
        }
        result.objects.append(object)
      }
      guard entries.count == Self.piece, let last = entries.last else { return result }
      position = Key(bytes: last.key.bytes + [0])
    }
  }

  /// What changes are to a watcher of a version, after they were converted.
  package func converted(
    _ changes: [WatchChange], _ info: ResourceInfo, _ custom: CustomResource,
    _ webhook: ConversionWebhook, _ selection: ListSelection
  ) async throws(APIStatus) -> [WatchChange] {
    // Of each change the state after it, and for selectors and deletions the one before.
    var states: [StoredObject] = []
    var places: [(after: Int?, before: Int?, existed: Bool, revision: Revision)] = []
    func add(_ object: StoredObject) -> Int {
      states.append(object)
      return states.count - 1
    }
    for change in changes {
      switch change.source {
      case .object(let object): places.append((add(object), nil, false, object.revision))
      case .shared(let shared):
        let event = shared.event
        let after = shared.object.map { _ in
          add(StoredObject(key: event.key, bytes: event.value, revision: event.revision))
        }
        var before: Int?
        if selection.hasSelectors || after == nil, shared.previous != nil,
          let bytes = shared.previousBytes, let revision = event.previous?.modRevision
        {
          before = add(StoredObject(key: event.key, bytes: bytes, revision: revision))
        }
        places.append((after, before, event.previous != nil, event.revision))
      }
    }
    states = try await shared(states, custom, webhook)
    func selected(_ index: Int?) throws(APIStatus) -> StoredObject? {
      guard let index else { return nil }
      if selection.hasSelectors, !selection.matches(try states[index].value(), info) { return nil }
      return states[index]
    }
    var result: [WatchChange] = []
    for place in places {
      let before = try selected(place.before)
      if let after = try selected(place.after) {
        let wasSelected = selection.hasSelectors ? before != nil : place.existed
        result.append(WatchChange(kind: wasSelected ? .modified : .added, source: .object(after)))
      } else if let before {
        var value = try before.value()
        value.meta.resourceVersion = String(place.revision)
        let last = StoredObject(
          key: before.key, bytes: value.serialized(), revision: place.revision)
        result.append(WatchChange(kind: .deleted, source: .object(last)))
      }
    }
    return result
  }
}
