import JSONDocument

extension OpenAPI {
  /// A Swagger document together with what others say of their own API groups.
  ///
  /// Types that both have are taken to be the same: they are those of the API's machinery.
  public static func merged(_ document: [UInt8], with others: [JSONValue]) -> JSONValue? {
    guard var document = try? JSONValue(parsing: document) else { return nil }
    for member in ["paths", "definitions"] {
      var own = document[member]?.objectValue ?? [:]
      for other in others {
        for (name, value) in other[member]?.objectValue ?? [:] where own[name] == nil {
          // What a server has beside its APIs, such as /healthz, is its own.
          if member == "paths", !name.hasPrefix("/apis/") { continue }
          own[name] = value
        }
      }
      document[member] = .object(own)
    }
    return document
  }

  /// A Swagger document in protocol buffers.
  public static func protobuf(_ document: JSONValue) -> [UInt8] { Binary.document(document).bytes }
}
