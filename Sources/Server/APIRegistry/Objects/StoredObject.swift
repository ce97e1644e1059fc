import JSONDocument
import Keyspace
import KubernetesCore
import KubernetesRules

/// An object as the store holds it: exactly the JSON that is served.
public struct StoredObject: Sendable {
  package let entry: Entry

  public var key: Key { entry.key }
  public var bytes: [UInt8] { entry.value }
  public var revision: Revision { entry.modRevision }

  package init(key: Key, bytes: [UInt8], revision: Revision) {
    entry = Entry(key: key, value: bytes, createRevision: 0, modRevision: revision)
  }

  /// An item of a list. It stays delta-encoded, so a long list holds no copy of its objects, and
  /// each read of `bytes` decodes it.
  package init(listing entry: Entry) { self.entry = entry }

  /// Rejects the placeholder of an `UnreadableValue`, which is never delta-encoded.
  func requireReadable() throws(APIStatus) {
    if !entry.isDeltaEncoded { try APIStatus.requireReadable(entry.value, key: key) }
  }

  package init(_ entry: Entry) {
    self.init(key: entry.key, bytes: entry.value, revision: entry.modRevision)
  }

  /// The object as a tree.
  public func value() throws(APIStatus) -> JSONValue {
    try ObjectCodec.parse(bytes, key: key, readsAll: true)
  }
}

/// Turns objects into the bytes that are stored, and back.
package enum ObjectCodec {
  /// An object's bytes with an empty `resourceVersion`, and where in them it goes.
  package struct Encoded {
    package var bytes: [UInt8]
    package var revisionOffset: Int

    /// The bytes as the store keeps them once the transaction got its revision.
    package func bytes(at revision: Revision) -> [UInt8] {
      let digits = String(revision).utf8
      var result: [UInt8] = []
      result.reserveCapacity(bytes.count + digits.count)
      result += bytes[..<revisionOffset]
      result += digits
      result += bytes[revisionOffset...]
      return result
    }
  }

  /// Every stored object begins with its kind and apiVersion, so that lists can drop them and
  /// another version of the same group can be served by replacing them.
  package static func typePrefix(kind: String, apiVersion: String) -> [UInt8] {
    var output = JSONOutput(capacity: 128)
    append(kind: kind, apiVersion: apiVersion, to: &output)
    return output.bytes
  }

  private static func append(kind: String, apiVersion: String, to output: inout JSONOutput) {
    output.append(text: "{\"kind\":")
    output.append(quoted: kind)
    output.append(text: ",\"apiVersion\":")
    output.append(quoted: apiVersion)
  }

  /// What items of a list go without. Those of custom resources keep kind and apiVersion.
  package static func listedPrefix(_ resource: ResourceInfo) -> [UInt8] {
    resource.custom == nil
      ? typePrefix(kind: resource.kind, apiVersion: resource.apiVersion) : []
  }

  /// - Parameter isUnique: No other object shares the spec or `managedFields`, so their text is not
  ///   cached. The cache goes by address, and would mistake a reused one for a recurring tree.
  package static func encode(_ object: JSONValue, isUnique: Bool = false) -> Encoded {
    var output = JSONOutput(capacity: 4096)
    append(
      kind: object["kind"]?.stringValue ?? "", apiVersion: object["apiVersion"]?.stringValue ?? "",
      to: &output)
    output.append(text: ",\"metadata\":{")
    let metadata = object["metadata"]?.objectValue ?? JSONObject()
    var isFirst = true
    for name in leading {
      guard let value = metadata[name] else { continue }
      output.append(member: name, isFirst: isFirst)
      output.append(value)
      isFirst = false
    }
    if !isFirst { output.append(UInt8(ascii: ",")) }
    output.append(text: "\"resourceVersion\":\"")
    let offset = output.count
    output.append(UInt8(ascii: "\""))
    for (name, value) in metadata where name != "resourceVersion" && !leading.contains(name) {
      output.append(member: name, isFirst: false)
      if !isUnique, name == "managedFields", case .array(let entries) = value {
        appendManagedFields(entries, to: &output)
      } else {
        output.append(value)
      }
    }
    output.append(UInt8(ascii: "}"))
    if let members = object.objectValue {
      for (name, value) in members
      where name != "kind" && name != "apiVersion" && name != "metadata" {
        output.append(member: name, isFirst: false)
        if !isUnique, name == "spec" {
          texts.append(value, to: &output)
        } else {
          output.append(value)
        }
      }
    }
    output.append(UInt8(ascii: "}"))
    return Encoded(bytes: output.bytes, revisionOffset: offset)
  }

  /// Members of the metadata that come first.
  private static let leading = ["name", "generateName", "namespace", "uid"]

  /// Who set which fields: what one manager set at the creation of many objects is one tree, and so is
  /// what is set of a specification.
  private static func appendManagedFields(_ entries: [JSONValue], to output: inout JSONOutput) {
    output.append(UInt8(ascii: "["))
    for (position, entry) in entries.enumerated() {
      if position > 0 { output.append(UInt8(ascii: ",")) }
      appendMembers(of: entry, to: &output) { name, value, output in
        guard name == "fieldsV1", !value.isUnread else { return output.append(value) }
        guard value["f:spec"] != nil else { return texts.append(value, to: &output) }
        appendMembers(of: value, to: &output) { name, value, output in
          if name == "f:spec" { texts.append(value, to: &output) } else { output.append(value) }
        }
      }
    }
    output.append(UInt8(ascii: "]"))
  }

  private static func appendMembers(
    of value: JSONValue, to output: inout JSONOutput,
    _ append: (_ name: String, _ value: JSONValue, _ output: inout JSONOutput) -> Void
  ) {
    guard case .object(let members) = value else { return output.append(value) }
    output.append(UInt8(ascii: "{"))
    var isFirst = true
    for (name, value) in members {
      output.append(member: name, isFirst: isFirst)
      isFirst = false
      append(name, value, &output)
    }
    output.append(UInt8(ascii: "}"))
  }

  /// The texts of parts that are written again as they were.
  private static let texts = SerializedTrees()

  /// Parts that many objects have alike: what is asked of pods of one template, and which of their fields
  /// one manager set.
  package static let subtrees = SubtreeCache(
    [SubtreeCache.Place("spec", depth: 1), SubtreeCache.Place("fieldsV1", depth: 4)],
    seed: UInt64.random(in: 0...UInt64.max))

  /// - Parameters:
  ///   - bytes: as `encode` made them.
  ///   - readsAll: whether all of the object is about to be looked at, so that to read parts of it only then
  ///     would save nothing.
  package static func parse(_ bytes: [UInt8], key: Key, readsAll: Bool = false) throws(APIStatus)
    -> JSONValue
  {
    do throws(JSONError) {
      return readsAll
        ? try JSONValue(parsing: bytes, sharing: subtrees)
        : try JSONValue(written: bytes, sharing: subtrees)
    } catch {
      try APIStatus.requireReadable(bytes, key: key)
      throw APIStatus(
        code: 500, reason: "InternalError",
        message: "Internal error occurred: the stored object \(key) cannot be read: \(error)")
    }
  }
}

extension JSONValue {
  /// What refusals call an object: what its name begins with, as long as that is all that is known of it.
  package var shownName: String {
    meta.name.isEmpty ? meta.generateName : meta.name
  }
  /// What admission calls an object that it refuses: even one without any name.
  package var refusedName: String { shownName.isEmpty ? "Unknown" : shownName }

  package func strings(_ name: String) -> [String] {
    self[name]?.arrayValue?.compactMap(\.stringValue) ?? []
  }
}
