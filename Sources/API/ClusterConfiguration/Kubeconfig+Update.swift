import ChildProcesses
import Foundation
import JSONDocument
import YAMLDocument

// Updates an existing kubeconfig in place, so that the user's edits survive.
extension Kubeconfig {
  /// Writes the kubeconfig, readable by the owner only. An existing file that has this cluster and
  /// user gets only the server address and the credentials; any other file is replaced.
  public func write(to path: String) throws {
    let existing = try AtomicFile.read(path, lossy: true)
    let text = existing.flatMap { updating($0, setsServer: true) } ?? yaml
    try Self.replace(existing, with: text, at: path)
  }

  /// Replaces only the embedded credentials, or recreates a missing file.
  ///
  /// - Throws: `HomeError` if the file is not recognized; the user may be editing it.
  func refreshCredentials(in path: String) throws {
    guard let existing = try AtomicFile.read(path) else { return try write(to: path) }
    guard let text = updating(existing, setsServer: false) else {
      do { _ = try YAMLReader.read(existing.utf8) } catch {
        throw HomeError(
          path: path,
          message: "is not YAML (\(error.message)); correct it, or delete it to have it recreated")
      }
      throw HomeError(
        path: path,
        message: "is not a kubeconfig with the user \"\(user)\"; correct it, or delete it to have "
          + "it recreated")
    }
    try Self.replace(existing, with: text, at: path)
  }

  private static func replace(_ existing: String?, with text: String, at path: String) throws {
    if existing != text {
      try AtomicFile.write(text, to: path, mode: 0o600)
    } else if chmod(path, 0o600) != 0 {
      throw AtomicFile.failure(path, "cannot set the file mode")
    }
  }

  /// Returns `text` with current credentials, or nil if it lacks the entries to update. Pure.
  ///
  /// A user entry is updated if it has this user's name or key, and a cluster entry if it has this
  /// cluster's name or shared its CA certificate.
  func updating(_ text: String, setsServer: Bool) -> String? {
    if text == yaml { return text }
    guard var document = Document(text) else { return nil }
    let (keyField, authorityField) = ("client-key-data", "certificate-authority-data")
    let key = Self.base64(keyPEM)
    let users = document.update("users", "user") { name, entry in
      guard name == user || entry[keyField]?.stringValue == key else { return nil }
      return ["client-certificate-data": Self.base64(certificatePEM), keyField: key]
    }
    let previous = document.root["clusters"]?.arrayValue?
      .first { $0["name"]?.stringValue == cluster }?["cluster"]
    guard users > 0, previous != nil || !setsServer else { return nil }
    let previousAuthority = previous?[authorityField]?.stringValue
    _ = document.update("clusters", "cluster") { name, entry in
      guard name == cluster || entry[authorityField]?.stringValue == previousAuthority else {
        return nil
      }
      var fields = [authorityField: Self.base64(authorityPEM)]
      if setsServer, name == cluster { fields["server"] = server }
      return fields
    }
    return document.serialized()
  }

  /// A kubeconfig as a YAML tree and as text, edited in step.
  private struct Document {
    var root: JSONValue
    private var text: String

    init?(_ text: String) {
      guard let root = try? YAMLReader.read(text.utf8, checksSpacing: false).value else {
        return nil
      }
      self.root = root
      self.text = text
    }

    /// Sets the fields that `fields` returns for an entry of `list`, where the entry has them.
    ///
    /// - Returns: The number of entries for which `fields` was not nil.
    mutating func update(
      _ list: String, _ key: String,
      fields: (_ name: String?, _ entry: JSONValue) -> [String: String]?
    ) -> Int {
      guard var items = root[list]?.arrayValue else { return 0 }
      var count = 0
      for index in items.indices {
        let name = items[index]["name"]?.stringValue
        guard var entry = items[index][key], let values = fields(name, entry) else { continue }
        count += 1
        for (field, value) in values {
          guard let old = entry[field]?.stringValue, old != value else { continue }
          entry[field] = .string(value)
          text = text.replacingOccurrences(of: old, with: value)
        }
        items[index][key] = entry
      }
      root[list] = .array(items)
      return count
    }

    /// Prefers the edited text, which keeps comments and layout, if it parses to the edited tree.
    func serialized() -> String {
      if (try? YAMLReader.read(text.utf8, checksSpacing: false).value) == root { return text }
      return YAMLText.render(root)
    }
  }
}
