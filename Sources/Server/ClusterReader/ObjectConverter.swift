import APIRegistry
import JSONDocument
import Keyspace
import KubernetesCore
import KubernetesRules
import KubernetesSchema

/// Turns the items of one resource's list into entries of the store. Pure.
///
/// A built-in object of another minor version is decoded and defaulted, as an upgraded API server
/// reads it. Otherwise a Deployment's next write would differ from its ReplicaSet, and roll.
package struct ObjectConverter: Sendable {
  /// The fields of beta versions that have another name in the stored one, by storage name.
  private static let renamedFields: [String: [(path: [String], name: String, versions: [String])]] =
    [
      "prioritylevelconfigurations.flowcontrol.apiserver.k8s.io": [
        (
          ["spec", "limited", "assuredConcurrencyShares"], "nominalConcurrencyShares",
          ["v1beta1", "v1beta2"]
        )
      ]
    ]

  package private(set) var list: ListedResource
  /// The number of objects that Taffrail cannot store.
  private(set) var rejected: Int = 0

  private let request: ListRequest
  /// Nil if objects are stored as they are.
  private let decoded: ResourceInfo?
  private let keepsUnknownFields: Bool

  /// - Parameter keepsUnknownFields: For objects that may be written back to their source.
  package init(_ request: ListRequest, minor: Int, keepsUnknownFields: Bool = false) {
    self.keepsUnknownFields = keepsUnknownFields
    self.request = request
    list = ListedResource(resource: request.storage ?? request.source, kind: request.kind)
    let differs = minor != ServerVersion.ownMinor || request.source != request.storage
    // The types and defaults of the stored version may be wrong for its successor.
    let isSuccessor =
      keepsUnknownFields && minor > ServerVersion.ownMinor && request.source != request.storage
    decoded =
      differs && !request.isCustom && !isSuccessor
      ? request.storage.flatMap(Catalogue.shared.resource) : nil
  }

  var count: Int { list.entries.count + rejected }

  mutating func add(_ item: JSONValue) {
    guard let object = convert(item) else {
      rejected += 1
      return
    }
    list.entries.append(Entry(storing: object, in: list.resource))
  }

  /// Returns an object as Taffrail stores it; nil if it cannot.
  package mutating func convert(_ item: JSONValue) -> JSONValue? {
    guard let storage = request.storage, !item.meta.name.isEmpty else { return nil }
    var object = item
    object["kind"] = .string(request.kind)
    object["apiVersion"] = .string(storage.apiVersion)
    if let decoded {
      for (path, name, _) in Self.renamedFields[storage.description] ?? [] {
        guard let value = object.at(path: path) else { continue }
        object.set(nil, path: path[...])
        object.set(value, path: path.dropLast() + [name])
      }
      let sent = keepsUnknownFields ? object : nil
      let findings = FieldValidation.normalize(&object, typeName: decoded.typeName)
      // Another version of a resource can be relabeled only where it has the same fields.
      guard findings.mismatch == nil, request.source == storage || findings.unknown.isEmpty else {
        return nil
      }
      if let sent, !findings.unknown.isEmpty { object = sent }
      for path in findings.unknown where !keepsUnknownFields {
        list.droppedFields[path.replacing(/\[\d+\]/, with: "[]"), default: 0] += 1
      }
      Defaulting.apply(to: &object, resource: decoded)
    }
    if request.source != storage, !request.isCustom {
      relabelManagedFields(of: &object, as: storage)
    }
    return object
  }

  /// Returns a stored object in the version that its source serves.
  package func sourceForm(of stored: JSONValue) -> JSONValue {
    guard request.source != request.storage else { return stored }
    var object = stored
    object["apiVersion"] = .string(request.source.apiVersion)
    for (path, name, versions) in Self.renamedFields[request.name] ?? []
    where versions.contains(request.source.version) {
      guard let value = object.at(path: path.dropLast() + [name]) else { continue }
      object.set(nil, path: path.dropLast() + [name])
      object.set(value, path: path[...])
    }
    relabelManagedFields(of: &object, as: request.source)
    return object
  }

  /// Field managers compare versions that the server knows.
  private func relabelManagedFields(of object: inout JSONValue, as storage: GroupVersionResource) {
    guard let entries = object.at("metadata", "managedFields")?.arrayValue else { return }
    object["metadata"]?["managedFields"] = .array(
      entries.map { entry in
        var entry = entry
        entry["apiVersion"] = .string(storage.apiVersion)
        return entry
      })
  }
}

extension Entry {
  /// Encodes an object that has its `apiVersion` and `kind`, as the API server stores it.
  ///
  /// - Parameter revision: By default the object's resource version, or 1 if that is no number.
  public init(
    storing object: JSONValue, in resource: GroupVersionResource, revision: Revision? = nil
  ) {
    let revision = revision ?? Swift.max(Revision(listed: object.meta.resourceVersion) ?? 1, 1)
    self.init(
      key: Key(
        resource: resource.resource, group: resource.group, namespace: object.meta.namespace,
        name: object.meta.name),
      value: ObjectCodec.encode(object).bytes(at: revision), createRevision: revision,
      modRevision: revision)
  }
}

extension Revision {
  /// Returns nil unless a resource version is a number that leaves room for later writes.
  package init?(listed text: String) {
    guard let number = Revision(text), number < 1 << 62 else { return nil }
    self = number
  }
}
