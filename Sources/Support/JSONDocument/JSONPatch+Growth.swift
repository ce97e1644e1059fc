extension JSONPatch {
  /// What the operations of one patch have made of the document so far. Copies share what they copy, so
  /// that a few of them may stand for more than could ever be written.
  struct Growth {
    private var copiedBytes = 0
    /// At least as many as the document has.
    private var levels = JSONParser.allowedDepth

    private static let tooDeep = PatchError.notApplicable(
      "the patched document is nested more than \(JSONParser.allowedDepth) levels deep")

    mutating func add(_ value: JSONValue, below depth: Int) throws(PatchError) {
      var extent = Extent(maximumBytes: .max)
      extent.add(value, depth: depth)
      levels = max(levels, extent.levels)
      guard levels <= JSONParser.allowedDepth else { throw Self.tooDeep }
    }

    mutating func copy(_ value: JSONValue, below depth: Int) throws(PatchError) {
      var extent = Extent(maximumBytes: JSONPatch.maximumCopiedBytes - copiedBytes)
      extent.add(value, depth: depth)
      copiedBytes += extent.bytes
      guard copiedBytes <= JSONPatch.maximumCopiedBytes else {
        throw .notApplicable(
          "Unable to complete the copy, the accumulated size increase of copy is \(copiedBytes), "
            + "exceeding the limit \(JSONPatch.maximumCopiedBytes)")
      }
      levels = max(levels, extent.levels)
      guard levels <= JSONParser.allowedDepth else { throw Self.tooDeep }
    }

    /// - Parameter difference: how many levels deeper a value is than it was.
    mutating func move(down difference: Int, in document: JSONValue) throws(PatchError) {
      levels += max(0, difference)
      guard levels > JSONParser.allowedDepth else { return }
      // Only now is it worth the while to look.
      var extent = Extent(maximumBytes: .max)
      extent.add(document, depth: 0)
      levels = extent.levels
      guard levels <= JSONParser.allowedDepth else { throw Self.tooDeep }
    }
  }

  /// The size of a tree in JSON, escapes left out, and its height. Nothing more is counted once it is too
  /// large or too high.
  private struct Extent {
    var bytes = 0
    var levels = 0
    let maximumBytes: Int

    init(maximumBytes: Int) { self.maximumBytes = maximumBytes }

    mutating func add(_ value: JSONValue, depth: Int) {
      switch value {
      case .null: bytes += 4
      case .bool(let flag): bytes += flag ? 4 : 5
      case .int(let number): bytes += String(number).utf8.count
      case .double(let number): bytes += JSONValue.text(of: number).utf8.count
      case .string(let text): bytes += text.utf8.count + 2
      case .array(let elements):
        bytes += 2 + max(0, elements.count - 1)
        levels = max(levels, depth + 1)
        for element in elements {
          guard canGoOn else { return }
          add(element, depth: depth + 1)
        }
      case .object(let members):
        bytes += 2 + max(0, members.count - 1)
        levels = max(levels, depth + 1)
        for (key, member) in members {
          guard canGoOn else { return }
          bytes += key.utf8.count + 3
          add(member, depth: depth + 1)
        }
      }
    }

    private var canGoOn: Bool { bytes <= maximumBytes && levels <= JSONParser.allowedDepth }
  }
}
