extension JSONValue {
  public typealias Parsed = (value: JSONValue, duplicates: [String], isSharing: Bool)

  /// Reads one JSON document.
  ///
  /// - Parameter cache: of trees that this one may have parts of.
  /// - Throws: `JSONError` with the byte offset of the first problem.
  public init(parsing bytes: some Collection<UInt8>, sharing cache: SubtreeCache? = nil)
    throws(JSONError)
  {
    self = try Self.parse(bytes, findDuplicates: false, sharing: cache).value
  }

  public init(parsing text: String) throws(JSONError) { try self.init(parsing: Array(text.utf8)) }

  /// Names members of a document in its order, each as often as it is there.
  ///
  /// - Parameter paths: of the members that count, e.g. `spec.replicas`.
  /// - Returns: what stands before the first error in a document that is none.
  public static func occurrences(of paths: Set<String>, in bytes: [UInt8]) -> [String] {
    bytes.withUnsafeBufferPointer { buffer in
      var parser = JSONParser(bytes: buffer)
      parser.path = []
      parser.sought = paths
      _ = try? parser.parseDocument()
      return parser.occurrences
    }
  }

  /// Reads one JSON document, and names the paths of members that an object has more than once:
  /// the last of them counts.
  ///
  /// - Parameters:
  ///   - mergesDuplicates: objects that stand under one name become one, the later members
  ///     before the earlier.
  ///   - cache: of trees that this one may have parts of.
  ///   - written: the document, if this module wrote it.
  /// - Returns: also whether it has any of them.
  public static func parse(
    _ bytes: some Collection<UInt8>, findDuplicates: Bool, mergesDuplicates: Bool = false,
    sharing cache: SubtreeCache? = nil, written: [UInt8]? = nil
  ) throws(JSONError) -> Parsed {
    let run: (UnsafeBufferPointer<UInt8>) -> Result<Parsed, JSONError> = { buffer in
      var parser = JSONParser(bytes: buffer)
      parser.mergesDuplicates = mergesDuplicates
      parser.cache = cache
      parser.written = written
      do throws(JSONError) {
        let value = try parser.parseDocument()
        guard findDuplicates, parser.hasDuplicates else {
          return .success((value, [], parser.isSharing))
        }
        // Hardly any document comes here, so that only those that do pay for the paths.
        parser = JSONParser(bytes: buffer)
        parser.path = []
        _ = try parser.parseDocument()
        return .success((value, parser.duplicates, false))
      } catch {
        return .failure(error)
      }
    }
    if let result = bytes.withContiguousStorageIfAvailable(run) { return try result.get() }
    return try Array(bytes).withUnsafeBufferPointer(run).get()
  }
}
