import JSONDocument
import KubernetesCore
import UserText
import YAMLDocument

/// A manifest file that cannot be read, parsed or applied.
package struct ManifestError: Error, Hashable, CustomStringConvertible {
  package var description: String

  package init(_ description: String) { self.description = description }
}

/// One object of a manifest file. Pure.
package struct Manifest: Sendable, Hashable, CustomStringConvertible {
  var apiVersion: String
  var kind: String
  package var object: JSONValue

  package var description: String { "\(kind) \(GoFormat.quoted(object.meta.name))" }

  var key: ManifestKey {
    let namespace = object.meta.namespace
    return ManifestKey(
      apiVersion: apiVersion, kind: kind, namespace: namespace.isEmpty ? "default" : namespace,
      name: object.meta.name)
  }

  /// Parses a stream of YAML or JSON documents. Lists are flattened and empty documents skipped.
  ///
  /// - Parameter warn: Takes a message for each part of the text that is ignored, as by kubectl.
  package static func parse(_ bytes: [UInt8], warn: (String) -> Void = { _ in })
    throws(ManifestError) -> [Manifest]
  {
    let text: String
    do { text = try UserText.decode(bytes, name: "the file") } catch {
      throw ManifestError((error as? UserText.ReadError)?.reason ?? "\(error)")
    }
    var manifests: [Manifest] = []
    for (index, document) in try ManifestStream.documents(in: text).enumerated()
    where !document.value.isNull {
      for warning in document.warnings { warn(warning.description) }
      manifests += try objects(in: document.value, position: "document \(index + 1)")
    }
    return manifests
  }

  private static func objects(in value: JSONValue, position: String) throws(ManifestError)
    -> [Manifest]
  {
    guard let apiVersion = value["apiVersion"]?.stringValue, let kind = value["kind"]?.stringValue,
      !kind.isEmpty
    else { throw ManifestError("\(position) needs an apiVersion and a kind") }
    if let items = value["items"], items.isNull || items.arrayValue != nil,
      kind.hasSuffix("List") || value.meta.name.isEmpty
    {
      var manifests: [Manifest] = []
      for (index, var item) in (items.arrayValue ?? []).enumerated() {
        // The API omits the type from the items of a typed list.
        if item.objectValue != nil, kind.hasSuffix("List"),
          ["apiVersion", "kind"].allSatisfy({ item[$0]?.stringValue ?? "" == "" })
        {
          item["apiVersion"] = .string(apiVersion)
          item["kind"] = .string(String(kind.dropLast("List".count)))
        }
        manifests += try objects(in: item, position: "\(position), item \(index + 1)")
      }
      return manifests
    }
    guard apiVersion.wholeMatch(of: /([a-z0-9][a-z0-9.-]*\/)?[a-z0-9-]+/) != nil else {
      throw ManifestError("\(position) has the invalid apiVersion \(GoFormat.quoted(apiVersion))")
    }
    guard !value.meta.name.isEmpty else { throw ManifestError("\(position) needs a metadata.name") }
    var object = value
    // An exported object carries these, and apply rejects them.
    for field in ["resourceVersion", "uid", "managedFields", "creationTimestamp"] {
      object.meta.json[field] = nil
    }
    return [Manifest(apiVersion: apiVersion, kind: kind, object: object)]
  }
}
