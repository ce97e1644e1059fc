import JSONDocument
import KubernetesCore
import KubernetesSchema

extension OpenAPI {
  package enum Encoding: Sendable {
    case json
    case protobuf
  }

  /// Encoded paths and schemas. Documents are assembled from fragments by copying bytes.
  final class Fragment: Sendable {
    /// The paths and schema names. They cannot be confused, because paths begin with a slash.
    let names: [String]
    /// JSON: object members without the braces. Protobuf: a document with this one field.
    let paths: [UInt8]
    let schemas: [UInt8]

    init(paths: JSONObject, schemas: JSONObject, _ dialect: Dialect, _ encoding: Encoding) {
      names = Array(paths.keys) + Array(schemas.keys)
      switch encoding {
      case .json:
        self.paths = Array(JSONValue.object(paths).serialized().dropFirst().dropLast())
        self.schemas = Array(JSONValue.object(schemas).serialized().dropFirst().dropLast())
      case .protobuf:
        self.paths = dialect.protobuf(["paths": .object(paths)])
        self.schemas = dialect.protobuf(
          dialect == .v2
            ? ["definitions": .object(schemas)] : ["components": ["schemas": .object(schemas)]])
      }
    }
  }

  /// One lazily built fragment for each dialect and encoding.
  struct FragmentCache: Sendable {
    private let memos: [Memo<Fragment>] = (0..<4).map { _ in Memo() }

    func fragment(_ dialect: Dialect, _ encoding: Encoding, make: () -> Fragment) -> Fragment {
      memos[(dialect == .v2 ? 0 : 2) + (encoding == .json ? 0 : 1)].value(make)
    }
  }

  /// Joins fragments whose names are distinct.
  ///
  /// - Parameter header: The document's members other than paths and schemas; not empty.
  static func assemble(
    header: JSONValue, _ fragments: [Fragment], _ dialect: Dialect, _ encoding: Encoding
  ) -> [UInt8] {
    var bytes = encoding == .json ? Array(header.serialized().dropLast()) : dialect.protobuf(header)
    bytes.reserveCapacity(
      fragments.reduce(bytes.count + 64) { $0 + $1.paths.count + $1.schemas.count + 2 })
    guard encoding == .json else {
      // Protobuf parsers merge repeated occurrences of a message field.
      for fragment in fragments { bytes += fragment.paths }
      for fragment in fragments { bytes += fragment.schemas }
      return bytes
    }
    func append(_ opening: String, _ members: [[UInt8]], _ closing: String) {
      bytes += opening.utf8
      for (index, member) in members.filter({ !$0.isEmpty }).enumerated() {
        if index > 0 { bytes.append(UInt8(ascii: ",")) }
        bytes += member
      }
      bytes += closing.utf8
    }
    append(#","paths":{"#, fragments.map(\.paths), "}")
    switch dialect {
    case .v2: append(#","definitions":{"#, fragments.map(\.schemas), "}}")
    case .v3: append(#","components":{"schemas":{"#, fragments.map(\.schemas), "}}}")
    }
    return bytes
  }
}

extension OpenAPI.Dialect {
  fileprivate func protobuf(_ document: JSONValue) -> [UInt8] {
    (self == .v2 ? OpenAPI.Binary.document(document) : OpenAPI.BinaryV3.document(document)).bytes
  }
}
