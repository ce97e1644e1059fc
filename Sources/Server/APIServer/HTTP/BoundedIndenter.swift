import JSONDocument

/// Indents JSON until the output is many times the input, and passes the rest on unchanged.
///
/// Indentation would multiply a deeply nested document by its depth.
struct BoundedIndenter: Sendable {
  private static let multiple: Int = 16
  private static let chunkBytes: Int = 256

  private var indenter: JSONIndenter = JSONIndenter()
  /// The bytes that the output may still grow by; negative once indentation has stopped.
  private var allowance: Int = 64 << 10

  /// Returns the output for the next piece of the document.
  mutating func lines(of text: some RandomAccessCollection<UInt8>) -> [UInt8] {
    var output: [UInt8] = []
    output.reserveCapacity(text.count * 2)
    var rest = text[...]
    while !rest.isEmpty, allowance >= 0 {
      let (chunk, before) = (rest.prefix(Self.chunkBytes), output.count)
      indenter.append(chunk, to: &output)
      allowance += chunk.count * Self.multiple - (output.count - before)
      rest = rest.dropFirst(chunk.count)
    }
    output += rest
    return output
  }
}
