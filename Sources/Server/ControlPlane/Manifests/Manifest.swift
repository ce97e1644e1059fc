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

  /// Parses a YAML stream or a JSON document. Lists are flattened and empty documents skipped.
  package static func parse(_ bytes: [UInt8]) throws(ManifestError) -> [Manifest] {
    guard let text = try? UserText.decode(bytes, name: "the file") else {
      throw ManifestError("the file is not UTF-8 or UTF-16 text")
    }
    if let json = try? JSONValue(parsing: Array(text.utf8)) {
      return try objects(in: json, position: "document 1")
    }
    let documents: [YAMLReader.Document]
    do { documents = try YAMLReader.read(text.utf8, limit: .max) } catch {
      throw ManifestError(error.description)
    }
    var manifests: [Manifest] = []
    for (index, document) in documents.enumerated() where !document.value.isNull {
      manifests += try objects(in: document.value, position: "document \(index + 1)")
    }
    return manifests
  }

  private static func objects(in value: JSONValue, position: String) throws(ManifestError)
    -> [Manifest]
  {
    guard let apiVersion = value["apiVersion"]?.stringValue, let kind = value["kind"]?.stringValue
    else { throw ManifestError("\(position) needs an apiVersion and a kind") }
    if kind.hasSuffix("List"), let items = value["items"]?.arrayValue {
      var manifests: [Manifest] = []
      for (index, item) in items.enumerated() {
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
