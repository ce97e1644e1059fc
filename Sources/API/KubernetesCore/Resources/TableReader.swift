/// Reads a generated table of tab-separated cells.
///
/// It scans bytes because the tables are a few hundred KB and are parsed at every start.
package struct TableReader {
  private let text: UnsafeBufferPointer<UInt8>
  private var position: Int = 0

  package init(_ table: StaticString) {
    text = UnsafeBufferPointer(start: table.utf8Start, count: table.utf8CodeUnitCount)
  }

  /// Returns the cells of the next line, or nil after the last line.
  package mutating func next() -> [Substring]? {
    guard position < text.count else { return nil }
    var end = position
    while end < text.count, text[end] != UInt8(ascii: "\n") { end += 1 }
    var cells: [Substring] = []
    cells.reserveCapacity(8)
    var start = position
    for offset in position...end where offset == end || text[offset] == UInt8(ascii: "\t") {
      cells.append(Substring(decoding: text[start..<offset], as: UTF8.self))
      start = offset + 1
    }
    position = end + 1
    return cells
  }

  /// Returns the text of a cell in which `-` stands for the empty string.
  package static func optional(_ cell: Substring) -> String { cell == "-" ? "" : String(cell) }
}
