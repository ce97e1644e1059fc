import Foundation
import UserText

/// Reads the flat XML of S3 responses, whose inner elements have no attributes and never nest
/// under their own name.
struct XMLText {
  private let source: String

  init(_ source: String) { self.source = source }

  func hasElement(_ name: String) -> Bool {
    source.contains("<\(name)>") || source.contains("<\(name) ")
  }

  func elements(_ name: String) -> [XMLText] {
    source.components(separatedBy: "<\(name)>").dropFirst().compactMap { rest in
      rest.range(of: "</\(name)>").map { XMLText(String(rest[..<$0.lowerBound])) }
    }
  }

  /// Returns the text of the first element called `name`, with references replaced.
  func text(of name: String) -> String? {
    guard let raw = elements(name).first?.source else { return nil }
    let parts = raw.split(separator: "&", omittingEmptySubsequences: false)
    return parts.dropFirst().reduce(into: String(parts[0])) { text, part in
      guard let end = part.firstIndex(of: ";"), let character = Self.character(part[..<end]) else {
        text += "&" + part
        return
      }
      text += character + part[end...].dropFirst()
    }
  }

  static func escape(_ text: String) -> String {
    Escaping.markup.apply(to: text)
  }

  private static func character(_ reference: Substring) -> String? {
    guard reference.hasPrefix("#") else {
      return ["amp": "&", "lt": "<", "gt": ">", "quot": "\"", "apos": "'"][String(reference)]
    }
    let isHex = reference.hasPrefix("#x")
    return UInt32(reference.dropFirst(isHex ? 2 : 1), radix: isHex ? 16 : 10)
      .flatMap { Unicode.Scalar($0) }.map { String($0) }
  }
}
