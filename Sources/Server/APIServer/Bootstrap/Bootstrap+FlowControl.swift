import JSONDocument
import Keyspace
import KubernetesCore

// The priority levels and flow schemas that every cluster has.
extension Bootstrap {
  /// This server, under the name of the part of it that manages these objects.
  private static func context(managedBy name: String) -> RequestContext {
    RequestContext(user: context.user, agent: context.agent, fieldManager: name)
  }

  private static let flowControl = "api-priority-and-fairness-config"

  /// Makes priority levels and flow schemas that are missing, and mends those that are the
  /// server's to keep.
  func keepFlowControl() async throws(APIStatus) {
    var missing: [(info: ResourceInfo, object: JSONValue)] = []
    let context = Self.context(managedBy: Self.flowControl + "-producer-v1")
    for entry in FlowControlPolicy.entries {
      let kind = entry.object["kind"]?.stringValue ?? ""
      let info = try registry.resource(
        GroupVersionResource(
          group: FlowControl.group, resource: kind.lowercased() + "s"))
      let key = registry.key(info, namespace: nil, name: entry.object.meta.name)
      guard let stored = registry.store.current().get(key) else {
        missing.append((info, entry.object))
        continue
      }
      let present = try ObjectCodec.parse(stored.value, key: key)
      if let mended = FlowControlPolicy.change(of: present, to: entry) {
        _ = try await registry.update(
          info, namespace: nil, name: entry.object.meta.name, object: mended, context: context)
      }
    }
    if !missing.isEmpty { try await registry.createAll(missing, context: context) }
  }

  /// Keeps what flow schemas say about their priority levels, until cancelled.
  func keepSchemas(of flowControl: FlowControl) async {
    for await _ in flowControl.changes {
      // A schema and its level are mostly written one after the other.
      var isTold = false
      while !isTold, (try? await Task.sleep(for: .seconds(1))) != nil {
        isTold = await tellDanglingSchemas()
      }
    }
  }

  /// Writes the condition of flow schemas that says whether their priority levels are missing.
  ///
  /// - Returns: false where some are too young to tell.
  @discardableResult
  func tellDanglingSchemas() async -> Bool {
    var isComplete = true
    do throws(APIStatus) {
      let reader = registry.store.current()
      var levels: Set<String> = []
      for entry in reader.entries(prefix: FlowControl.prefix("prioritylevelconfigurations")) {
        levels.insert(try StoredObject(entry).value().meta.name)
      }
      let info = try registry.resource(
        GroupVersionResource(group: FlowControl.group, resource: "flowschemas"))
      for entry in reader.entries(prefix: FlowControl.prefix("flowschemas")) {
        let schema = try StoredObject(entry).value()
        if FlowControlPolicy.isTooYoungToTell(schema, nowSeconds: WallClock.seconds()) {
          isComplete = false
          continue
        }
        guard
          let condition = FlowControlPolicy.dangling(
            schema, levels: levels, now: WallClock.now())
        else { continue }
        _ = try await registry.apply(
          info, namespace: nil, name: schema.meta.name,
          configuration: [
            "apiVersion": .string(info.gvr.apiVersion), "kind": .string(info.kind),
            "metadata": ["name": .string(schema.meta.name)],
            "status": ["conditions": [condition]],
          ], force: true, subresource: "status",
          context: Self.context(managedBy: Self.flowControl + "-consumer-v1"))
      }
    } catch {
      // Another server may have been quicker, of which there is news; else the next look helps.
      logger.debug("cannot update FlowSchema conditions: \(error)")
    }
    return isComplete
  }
}
