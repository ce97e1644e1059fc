import JSONDocument
import Keyspace
import KubernetesCore
import KubernetesRules

extension DefinitionController {
  /// Moves a CRD's objects out of the key range of the built-in resource with the same name.
  ///
  /// Commit 3205779 stores both under one prefix. An object's `apiVersion` and `kind` tell them
  /// apart. Each move is one transaction, so any number of servers may run this at once. An object
  /// whose new key is taken stays where it is.
  ///
  /// - Throws: 409 if an object changed meanwhile; the caller retries.
  func relocateObjects(of crd: JSONValue) async throws(APIStatus) {
    guard let builtIn = CustomResourceDefinition.storedBuiltIn(named: crd.meta.name) else { return }
    let storage = CustomResourceDefinition(crd).storageGVR
    let source = registry.prefix(builtIn, namespace: nil)
    let target = Key(resource: storage.resource, group: storage.group, namespace: nil, name: "")
    let state = registry.store.current()
    for entry in state.entries(prefix: source) {
      let object = try ObjectCodec.parse(entry.value, key: entry.key)
      let key = Key(bytes: target.bytes + entry.key.bytes.dropFirst(source.bytes.count))
      guard Self.isForeign(object, to: builtIn), state.get(key) == nil else { continue }
      let encoded = ObjectCodec.encode(object)
      let transaction = registry.transaction(
        compares: [
          Compare(key: entry.key, revision: entry.modRevision), Compare(key: key, revision: 0),
        ],
        mutations: [
          .delete(key: entry.key),
          .put(key: key, value: encoded.bytes, revisionOffset: encoded.revisionOffset),
        ], context: context, verb: "update")
      if case .conflict = try await registry.commit(transaction) {
        throw .conflict(builtIn.gvr, name: object.meta.name, APIStatus.modified)
      }
    }
  }

  private static func isForeign(_ object: JSONValue, to builtIn: ResourceInfo) -> Bool {
    let kind = object["kind"]?.stringValue ?? ""
    let apiVersion = object["apiVersion"]?.stringValue ?? ""
    guard !kind.isEmpty, !apiVersion.isEmpty else { return false }
    return kind != builtIn.kind || apiVersion != builtIn.apiVersion
  }
}
