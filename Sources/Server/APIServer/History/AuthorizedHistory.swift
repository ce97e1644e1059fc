import Keyspace
import KubernetesCore
import LogHistory
import Synchronization

/// The part of the history that the user of one request may see, by today's permissions.
///
/// An object is visible if the user may both make this request and list the object's resource in
/// its namespace. A permission granted in a namespace reaches back only to that namespace's
/// creation, so a new tenant cannot read an earlier namespace with the same name.
final class AuthorizedHistory: HistoryAccess {
  private static let slash: UInt8 = UInt8(ascii: "/")

  private let request: AccessAttributes
  private let authorizer: Authorizer
  private let registry: Registry
  private let wantsSecrets: Bool
  /// First visible revisions by `RESOURCE/NAMESPACE`.
  private let decisions: Mutex<[ArraySlice<UInt8>: Revision?]> = Mutex([:])

  init(request: AccessAttributes, wantsSecrets: Bool, authorizer: Authorizer, registry: Registry) {
    self.request = request
    self.wantsSecrets = wantsSecrets
    self.authorizer = authorizer
    self.registry = registry
  }

  func firstVisibleRevision(of key: Key) -> Revision? {
    let parts = Self.parts(of: key)
    let scope = parts.count == 3 ? key.bytes[..<parts[1].endIndex] : parts[0]
    if let decision = decisions.withLock({ $0[scope] }) { return decision }
    let decision: Revision?
    if parts.count == 3, !LoggedEvent.isInternal(key) {
      let list = listing(String(decoding: parts[0], as: UTF8.self))
      decision = firstRevision(permitting: [request, list], in: parts[1])
    } else {
      let list = attributes("list", "internalkeys", group: HistoryAPI.group)
      decision = firstRevision(permitting: [request, list], in: [])
    }
    decisions.withLock { $0[scope] = .some(decision) }
    return decision
  }

  func revealsSecret(_ key: Key, at revision: Revision) -> Bool {
    let parts = Self.parts(of: key)
    guard wantsSecrets, parts.count == 3 else { return false }
    let needed = [
      attributes("get", "secretvalues", group: HistoryAPI.group),
      attributes("get", "secrets", group: ""),
    ]
    return firstRevision(permitting: needed, in: parts[1]).map { $0 <= revision } ?? false
  }

  /// Discovery and OpenAPI already publish the CRDs that exist.
  func revealsDefinition(_ name: String) -> Bool {
    let key = CustomResources.key(ofDefinition: name)
    return registry.store.current().get(key) != nil || firstVisibleRevision(of: key) != nil
      || mayList(name)
  }

  /// Whether the user may list a resource, given by its storage name, in the request's scope.
  func mayList(_ resource: String) -> Bool {
    var list = listing(resource)
    list.namespace = request.namespace
    return authorizer.allows(list)
  }

  /// Returns 0 if every action is allowed cluster-wide, and the namespace's creation if they are
  /// allowed in the namespace.
  private func firstRevision(
    permitting actions: [AccessAttributes], in namespace: ArraySlice<UInt8>
  ) -> Revision? {
    func allows(in namespace: String) -> Bool {
      actions.allSatisfy { action in
        var action = action
        action.namespace = namespace
        return authorizer.allows(action)
      }
    }
    if allows(in: "") { return 0 }
    let name = String(decoding: namespace, as: UTF8.self)
    guard !name.isEmpty, allows(in: name) else { return nil }
    let key = Key(resource: "namespaces", group: "", namespace: "", name: name)
    return registry.store.current().get(key)?.createRevision
  }

  /// The permission to list the objects stored under `PLURAL[:custom][.GROUP]`.
  private func listing(_ storageName: String) -> AccessAttributes {
    attributes(
      "list", String(storageName.prefix { $0 != "." && $0 != ":" }),
      group: String(storageName.drop { $0 != "." }.dropFirst()))
  }

  private func attributes(_ verb: String, _ resource: String, group: String) -> AccessAttributes {
    AccessAttributes(user: request.user, verb: verb, group: group, resource: resource)
  }

  /// Resource, namespace and name; fewer parts for some internal keys, but at least one.
  private static func parts(of key: Key) -> [ArraySlice<UInt8>] {
    key.bytes.split(separator: slash, maxSplits: 2, omittingEmptySubsequences: false)
  }
}
