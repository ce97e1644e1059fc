/// The built-in resources as discovery lists them, without their schemas.
///
/// `ResourceInfo.typeName` is empty here; the catalogue fills it in for its own copy.
public enum BuiltInResources {
  /// All resources in discovery order.
  public static let all: [ResourceInfo] = parse()

  private static let byResource: [GroupVersionResource: ResourceInfo] = Dictionary(
    all.map { ($0.gvr, $0) }, uniquingKeysWith: { first, _ in first })
  private static let byKind: [String: [ResourceInfo]] = Dictionary(grouping: all, by: \.kind)

  public static func resource(_ gvr: GroupVersionResource) -> ResourceInfo? { byResource[gvr] }

  public static func resource(group: String, version: String, kind: String) -> ResourceInfo? {
    byKind[kind]?.first { $0.group == group && $0.version == version }
  }

  private static func parse() -> [ResourceInfo] {
    var reader = TableReader(ResourceTable.rows)
    var resources: [ResourceInfo] = []
    while let cells = reader.next() {
      guard cells.count >= 12 else { continue }
      let group = TableReader.optional(cells[0])
      let version = String(cells[1])
      if let slash = cells[2].firstIndex(of: "/") {
        let kind = cells[9] == "-" ? (group: group, version: version) : groupVersion(cells[9])
        let parent = cells[2][..<slash]
        let subresource = SubresourceInfo(
          name: String(cells[2][cells[2].index(after: slash)...]), kind: String(cells[3]),
          group: kind.group, version: kind.version, verbs: list(cells[5]))
        let position = resources.lastIndex {
          $0.resource == parent && $0.group == group && $0.version == version
        }
        if let position { resources[position].subresources.append(subresource) }
        continue
      }
      let storage = groupVersion(cells[10])
      resources.append(
        ResourceInfo(
          group: group, version: version, resource: String(cells[2]), kind: String(cells[3]),
          singular: TableReader.optional(cells[6]), shortNames: list(cells[7]),
          categories: list(cells[8]), namespaced: cells[4] == "namespaced", verbs: list(cells[5]),
          storageGVR: GroupVersionResource(
            group: storage.group, version: storage.version, resource: String(cells[2])),
          storageVersionHash: TableReader.optional(cells[11])))
    }
    return resources
  }

  private static func list(_ cell: Substring) -> [String] {
    cell == "-" ? [] : cell.split(separator: ",").map(String.init)
  }

  private static func groupVersion(_ cell: Substring) -> (group: String, version: String) {
    let parts = cell.split(separator: "/", omittingEmptySubsequences: false)
    return parts.count == 2 ? (String(parts[0]), String(parts[1])) : ("", String(cell))
  }
}
