import HTTPServing
import JSONDocument
import KubernetesCore
import YAMLDocument

/// A page on which the server tells people of itself (KEP-4827, KEP-4828): as text, or as an object for who
/// names its kind and version.
struct DiagnosticPage: Sendable {
  enum Form: Sendable, Hashable {
    case text
    case object(Representation.Format, version: String)
  }

  static let component = "kube-apiserver"
  static let group = "config.k8s.io"
  /// The newest first; the others are deprecated.
  private static let versions = ["v1beta1", "v1alpha1"]

  /// `Statusz` or `Flagz`; the path is the same in small letters.
  var kind: String
  /// The members of the object, but for its type and name.
  var content: JSONObject
  /// Below the title.
  var lines: [String]

  private var name: String { kind.lowercased() }

  /// - Throws: 406 where a client takes none of the forms; plain JSON is none, since it would tell no version.
  func answer(accept: String?) throws(APIStatus) -> HTTPResponse {
    guard let form = Self.form(of: kind, accept: accept) else {
      throw APIStatus(
        code: 406, reason: "NotAcceptable",
        message: "only the following media types are accepted: "
          + "application/json, application/yaml, text/plain")
    }
    guard case .object(let format, let version) = form else { return HTTPResponse(text: text) }
    var object: JSONObject = [
      "kind": .string(kind), "apiVersion": .string("\(Self.group)/\(version)"),
      "metadata": ["name": .string(Self.component)],
    ]
    for (name, value) in content { object[name] = value }
    var representation = Representation()
    representation.format = format
    var response = HTTPResponse(
      contentType: representation.contentType,
      bytes: format == .yaml
        ? YAMLText.bytes(of: .object(object)) : JSONValue.object(object).serialized())
    if version != Self.versions[0] {
      response.headers.add(
        name: "Warning",
        value: "299 - \"This version of the \(name) endpoint is deprecated. "
          + "Please use a newer version.\"")
    }
    return response
  }

  /// Clients look for the first two lines, which are upstream's.
  private var text: String {
    let title = [
      "", "\(Self.component) \(name)",
      "Warning: This endpoint is not meant to be machine parseable, has no formatting compatibility "
        + "guarantees and is for debugging purposes only.", "",
    ]
    return (title + lines).joined(separator: "\n") + "\n"
  }

  /// Which form fits a client best; nil: none. Pure.
  static func form(of kind: String, accept: String?) -> Form? {
    guard let accept, !accept.trimmed.isEmpty else { return .text }
    for type in MediaType.preferred(accept) {
      let asked = ["as", "g", "v"].map { type.parameters[$0] }
      // Whoever takes anything gets the text, unless an object is named.
      if asked.allSatisfy({ $0 == nil }) {
        if ["text/plain", "text/*", "*/*"].contains(type.type) { return .text }
        continue
      }
      guard asked[0] == kind, asked[1] == group, let version = asked[2],
        versions.contains(version)
      else { continue }
      switch type.type {
      case "application/json", "application/*", "*/*": return .object(.json, version: version)
      case "application/yaml": return .object(.yaml, version: version)
      default: continue
      }
    }
    return nil
  }
}
