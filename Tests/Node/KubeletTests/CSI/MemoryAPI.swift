import JSONDocument
import KubernetesClient
import KubernetesCore
import Synchronization

@testable import Kubelet

/// An API server in memory, with resource versions, merge patches and watches. Ignores namespaces.
final class MemoryAPI: KubernetesClient {
  private struct State {
    var objects: [GroupVersionResource: [String: JSONValue]] = [:]
    var log: [(resource: GroupVersionResource, event: WatchEvent)] = []
  }

  private let state: Mutex<State> = Mutex(State())
  private let changes: ChangeFeed = ChangeFeed()

  subscript(resource: GroupVersionResource, name: String) -> JSONValue {
    state.withLock { $0.objects[resource]?[name] ?? .null }
  }

  /// Merges a patch into an object, or creates it.
  @discardableResult
  func merge(_ resource: GroupVersionResource, _ name: String, _ patch: JSONValue) throws
    -> JSONValue
  {
    try write(resource, name, version: patch.meta.resourceVersion) {
      MergePatch.apply(patch, to: $0)
    }
  }

  private func write(
    _ resource: GroupVersionResource, _ name: String, version: String,
    _ change: (JSONValue) -> JSONValue
  ) throws -> JSONValue {
    defer { changes.notify() }
    return try state.withLock { state in
      let old = state.objects[resource]?[name]
      guard version.isEmpty || version == old?.meta.resourceVersion else {
        throw APIStatus.conflict(resource, name: name, "changed")
      }
      var new = change(old ?? [:])
      new.set(.string(name), at: "metadata", "name")
      new.set(.string("\(state.log.count + 1)"), at: "metadata", "resourceVersion")
      state.objects[resource, default: [:]][name] = new
      state.log.append((resource, WatchEvent(kind: old == nil ? .added : .modified, object: new)))
      return new
    }
  }

  func get(_ resource: GroupVersionResource, namespace: String?, name: String) throws -> JSONValue {
    let object = self[resource, name]
    if object.isNull { throw APIStatus.notFound(resource, name: name) }
    return object
  }

  func list(_ resource: GroupVersionResource, namespace: String?, options: ListOptions)
    -> ObjectList
  {
    state.withLock {
      ObjectList(
        items: Array(($0.objects[resource] ?? [:]).values), resourceVersion: "\($0.log.count)")
    }
  }

  func watch(
    _ resource: GroupVersionResource, namespace: String?, after: String, options: ListOptions,
    receive: @escaping @Sendable ([WatchEvent]) -> Void
  ) async throws {
    var offset = Int(after) ?? 0
    while true {
      try Task.checkCancellation()
      let version = changes.version
      let new = state.withLock { Array($0.log.dropFirst(offset)) }
      offset += new.count
      let events = new.filter { $0.resource == resource }.map(\.event)
      if !events.isEmpty { receive(events) }
      await changes.wait(after: version)
    }
  }

  func create(
    _ resource: GroupVersionResource, namespace: String?, object: JSONValue,
    subresource: (name: String, subresource: String)?
  ) throws -> JSONValue {
    if subresource?.subresource == "token" { return ["status": ["token": "pod-token"]] }
    guard self[resource, object.meta.name].isNull else {
      throw APIStatus.conflict(resource, name: object.meta.name, "exists")
    }
    return try merge(resource, object.meta.name, object)
  }

  func update(
    _ resource: GroupVersionResource, namespace: String?, name: String, object: JSONValue,
    subresource: String?
  ) throws -> JSONValue {
    try write(resource, name, version: object.meta.resourceVersion) { _ in object }
  }

  func patch(
    _ resource: GroupVersionResource, namespace: String?, name: String, patch: JSONValue,
    type: PatchType, subresource: String?
  ) throws -> JSONValue {
    _ = try get(resource, namespace: namespace, name: name)
    return try merge(resource, name, patch)
  }

  func read(path: String) throws -> JSONValue { throw APIStatus.badRequest("not supported") }

  func apply(
    _: GroupVersionResource, namespace: String?, name: String, configuration: JSONValue,
    manager: String
  ) throws -> JSONValue { throw APIStatus.badRequest("not supported") }

  func delete(_: GroupVersionResource, namespace: String?, name: String, options: DeleteOptions)
    throws
  {
    throw APIStatus.badRequest("not supported")
  }
}
