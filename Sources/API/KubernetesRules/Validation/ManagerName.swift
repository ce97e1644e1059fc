import JSONDocument
import KubernetesCore

/// What names of field managers may be, in requests and in `managedFields`.
public enum ManagerName {
  /// Upstream's FieldManagerMaxLength.
  public static let maximumBytes = 128
  /// Upstream's maxSubresourceNameLength.
  static let maximumSubresourceBytes = 256

  public static func problems(of name: String, _ field: @autoclosure () -> String) -> [FieldError] {
    let bytes = name.utf8
    // What is too long is not looked at closer, so that there is little to tell of it.
    guard bytes.count <= maximumBytes else {
      return [.tooLong(field(), maximumBytes: maximumBytes)]
    }
    if bytes.allSatisfy({ (0x20...0x7E).contains($0) }) { return [] }
    let field = field()
    var errors: [FieldError] = []
    for index in name.unicodeScalars.indices where !name.unicodeScalars[index].isPrintable {
      let digits = String(name.unicodeScalars[index].value, radix: 16, uppercase: true)
      let code = String(repeating: "0", count: max(0, 4 - digits.count)) + digits
      let position = bytes.distance(from: bytes.startIndex, to: index)
      errors.append(
        .invalid(field, .string(name), "invalid character U+\(code) (at position \(position))"))
    }
    return errors
  }
}

extension Validation.Checker {
  /// Names in `managedFields` that a client sent; what else is wrong there makes the whole list count as
  /// none.
  mutating func managers(_ value: JSONValue?) {
    for (index, entry) in (value?.arrayValue ?? []).enumerated() {
      if let name = entry["manager"]?.stringValue {
        for problem in ManagerName.problems(of: name, "metadata.managedFields[\(index)].manager") {
          add(problem)
        }
      }
      if let name = entry["subresource"]?.stringValue,
        name.utf8.count > ManagerName.maximumSubresourceBytes
      {
        add(
          .tooLong(
            "metadata.managedFields[\(index)].subresource",
            maximumBytes: ManagerName.maximumSubresourceBytes))
      }
    }
  }
}

extension Unicode.Scalar {
  /// Whether it shows, as Go's `unicode.IsPrint` sees it.
  public var isPrintable: Bool {
    if self == " " { return true }
    switch properties.generalCategory {
    case .control, .format, .surrogate, .privateUse, .unassigned, .lineSeparator,
      .paragraphSeparator, .spaceSeparator:
      return false
    default: return true
    }
  }
}
