extension ChangeSet {
  /// Groups external changes that the caller has already read. They must be in revision order.
  public static func group(_ changes: [Change]) -> [ChangeSet] { ChangeGrouper.sets(of: changes) }
}
