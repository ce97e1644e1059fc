import JSONDocument
import KubernetesCore

/// Fits a JSON object to its kind, as upstream's decoder does.
public enum FieldValidation {
  /// Why an object can't be read as its kind.
  public struct TypeMismatch: Error, Sendable, Hashable, CustomStringConvertible {
    /// Worded as Go's decoder words it.
    public var message: String
    /// Dotted path of the field.
    public var path: String
    public var description: String { message }

    package init(message: String, path: String) {
      self.message = message
      self.path = path
    }

    /// The same of a text instead of a tree: there Go names what such values are read as.
    public var ofText: TypeMismatch {
      var mismatch = self
      for (name, plain) in [
        ("v1.Time", "string"), ("v1.MicroTime", "string"), ("intstr.IntOrString", "int32"),
      ] where message.hasSuffix(" of type \(name)") {
        mismatch.message = message.dropLast(name.count) + plain
      }
      return mismatch
    }
  }

  public struct Findings: Sendable, Hashable {
    /// Paths of fields that the kind lacks, e.g. `spec.foo`, `spec.ports[0].bar`.
    public var unknown: [String] = []
    public var mismatch: TypeMismatch?

    package init(unknown: [String] = [], mismatch: TypeMismatch? = nil) {
      self.unknown = unknown
      self.mismatch = mismatch
    }

    /// As warnings and strict errors name them: `unknown field "spec.foo"`.
    public var messages: [String] { unknown.map(FieldValidation.unknownMessage) }
  }

  /// Drops unknown fields, nulls and zero values that upstream omits, and canonicalizes quantities
  /// and times. An object of a type that the catalogue does not know is left unchanged.
  @discardableResult
  public static func normalize(
    _ object: inout JSONValue, typeName: String, stored: JSONValue? = nil,
    catalogue: Catalogue = .shared
  ) -> Findings {
    guard let type = catalogue.type(typeName) else { return Findings() }
    var walker = Walker(catalogue: catalogue)
    do throws(TypeMismatch) {
      try walker.root(&object, type, stored: stored)
    } catch {
      walker.findings.mismatch = error
    }
    return walker.findings
  }

  /// BadRequest for an object that can't be read: what the decoder throws.
  public static func decodingError(_ mismatch: TypeMismatch, resource: ResourceInfo) -> APIStatus {
    .badRequest(decodingFailure(of: resource) + mismatch.message)
  }

  /// What messages about objects that can't be read begin with.
  public static func decodingFailure(of resource: ResourceInfo) -> String {
    "\(resource.kind) in version \(GoFormat.quoted(resource.version)) cannot be handled as a "
      + "\(resource.kind): "
  }

  /// What is said of a member that a kind lacks.
  public static func unknownMessage(_ path: String) -> String {
    "unknown field \(GoFormat.quoted(path))"
  }

  /// What is said of a member that an object has more than once.
  public static func duplicateMessage(_ path: String) -> String {
    "duplicate field \(GoFormat.quoted(path))"
  }

  /// BadRequest for `fieldValidation=Strict`.
  ///
  /// - Parameter messages: what is wrong with the text that was sent.
  public static func strictError(_ messages: [String], resource: ResourceInfo) -> APIStatus? {
    guard !messages.isEmpty else { return nil }
    return .badRequest(
      decodingFailure(of: resource) + "strict decoding error: \(messages.joined(separator: ", "))")
  }
}
