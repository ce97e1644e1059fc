import KubernetesCore

/// The resources `hugepages-SIZE`.
enum HugePages {
  private static let prefix: String = "hugepages-"

  /// Returns the bytes in a resource list, by page size in bytes.
  static func amounts(in list: MapView<Quantity>) -> [Int64: Int64] {
    var amounts: [Int64: Int64] = [:]
    for (name, amount) in list.dictionary where name.hasPrefix(prefix) {
      guard let size = Quantity(parsing: String(name.dropFirst(prefix.count))) else { continue }
      amounts[size.value] = amount.value
    }
    return amounts
  }

  /// Returns a page size as the hugetlb cgroup names it, such as `2MB`.
  static func cgroupName(pageBytes: Int64) -> String {
    let units: [(shift: Int64, name: String)] = [(30, "GB"), (20, "MB")]
    let unit = units.first { pageBytes >= 1 << $0.shift } ?? (10, "KB")
    return "\(pageBytes >> unit.shift)\(unit.name)"
  }
}
