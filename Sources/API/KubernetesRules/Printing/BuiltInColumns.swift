import KubernetesCore

/// The Table columns of the built-in resources.
enum BuiltInColumns {
  /// Columns by resource. A resource without an entry uses the default columns.
  static let byResource: [GroupVersionResource: [TableColumn]] = {
    var reader = TableReader(ColumnTable.rows)
    var columns: [GroupVersionResource: [TableColumn]] = [:]
    while let cells = reader.next() {
      guard cells.count >= 7 else { continue }
      let resource = GroupVersionResource(
        group: TableReader.optional(cells[0]), version: String(cells[1]),
        resource: String(cells[2]))
      columns[resource, default: []].append(
        TableColumn(
          name: String(cells[3]), type: String(cells[4]), format: TableReader.optional(cells[5]),
          priority: Int(cells[6]) ?? 0))
    }
    return columns
  }()
}
