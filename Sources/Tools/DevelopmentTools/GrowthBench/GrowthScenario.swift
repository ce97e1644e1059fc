/// One row of the growth benchmark: the objects that fill a cluster, and the work that is measured.
struct GrowthScenario: Sendable {
  /// Returns the steps for one item, whose objects all have the given name.
  typealias Item = @Sendable (_ name: String) -> [GrowthStep]

  /// Every scenario, in the order of a run.
  static let all: [GrowthScenario] =
    extensions + access + admission + cluster + networking + workloads + storage

  let name: String
  /// The number of items in a usual cluster.
  let usualCount: Int
  /// The running pods per item, which need hollow nodes.
  let podsPerItem: Int
  /// A fixed number of hollow nodes, for items whose cost depends on it.
  let nodes: Int?
  /// The most seconds that an added item may take to meet its first expectation in the full cluster.
  let readyLimitSeconds: Double?
  /// False for objects whose deletion takes seconds by design.
  let deletesItems: Bool
  /// Steps that run once, first.
  let setup: [GrowthStep]
  /// An item that fills the cluster.
  let filler: Item
  /// An item of the measured work.
  let added: Item

  /// - Parameters:
  ///   - filler: The items that fill the cluster, if they differ from `item`.
  ///   - use: Measured steps that follow each added item.
  init(
    _ name: String, usualCount: Int, podsPerItem: Int = 0, nodes: Int? = nil,
    readyLimitSeconds: Double? = nil, deletesItems: Bool = true, setup: [GrowthStep] = [],
    item: @escaping Item, filler: Item? = nil, use: @escaping Item = { _ in [] }
  ) {
    self.name = name
    self.usualCount = usualCount
    self.podsPerItem = podsPerItem
    self.nodes = nodes
    self.readyLimitSeconds = readyLimitSeconds
    self.deletesItems = deletesItems
    self.setup = setup
    self.filler = filler ?? item
    added = { item($0) + use($0) }
  }

  /// Returns the number at the end of an item's name. It is unique within a run.
  static func number(of name: String) -> Int {
    name.split(separator: "-").last.flatMap { Int($0) } ?? 0
  }
}
