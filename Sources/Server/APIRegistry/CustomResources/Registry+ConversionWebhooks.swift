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
      var values: [JSONValue] = []
      for entry in entries { values.append(try ObjectCodec.parse(entry.value, key: entry.key)) }
      values = try await converted(values, custom, webhook)
      for (entry, value) in zip(entries, values) where selection.matches(value, info) {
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
        result.objects.append(
          StoredObject(key: entry.key, bytes: value.serialized(), revision: entry.modRevision))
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
    var states: [JSONValue] = []
    var places: [(after: Int?, before: Int?)] = []
    for change in changes {
      func add(_ value: JSONValue?) -> Int? {
        guard let value else { return nil }
        states.append(value)
        return states.count - 1
      }
      switch change.source {
      case .object(let object): places.append((add(try object.value()), nil))
      case .shared(let event): places.append((add(event.object), add(event.deleted)))
      }
    }
    states = try await converted(states, custom, webhook)
    var result: [WatchChange] = []
    for (change, place) in zip(changes, places) {
      let after = place.after.map { states[$0] }.flatMap {
        selection.matches($0, info) ? $0 : nil
      }
      let before = place.before.map { states[$0] }.flatMap {
        selection.matches($0, info) ? $0 : nil
      }
      let told: (kind: WatchEventKind, value: JSONValue)? =
        switch (before, after) {
        case (nil, let after?): (.added, after)
        case (.some, let after?): (.modified, after)
        case (let before?, nil): (.deleted, before)
        case (nil, nil): nil
        }
      guard let told, let revision = Revision(told.value.meta.resourceVersion) else { continue }
      let key =
        switch change.source {
        case .object(let object): object.key
        case .shared(let event): event.event.key
        }
      result.append(
        WatchChange(
          kind: told.kind,
          source: .object(
            StoredObject(key: key, bytes: told.value.serialized(), revision: revision))))
    }
    return result
  }
}
