import JSONDocument
import KubernetesCore

/// Quantities that say the same amount in other words, e.g. `1Ki` and `1024`: writing one for the other is
/// no change of what is wanted.
public struct EqualAmounts: Sendable {
  private let catalogue: Catalogue
  private let plan: FieldPlan

  /// An earlier object in the words of a later one, where these say the same: what differs then has changed.
  public static func restate(_ earlier: JSONValue, as later: JSONValue, resource: ResourceInfo)
    -> JSONValue
  {
    let catalogue = Catalogue.shared
    guard resource.definition == nil, let type = catalogue.type(resource.typeName) else {
      return earlier
    }
    let amounts = EqualAmounts(catalogue: catalogue, plan: .shared)
    return amounts.object(earlier, later, type.id.index) ?? earlier
  }

  /// `nil` where nothing is to be said in other words; so below.
  private func value(_ earlier: JSONValue, _ later: JSONValue, _ position: Int) -> JSONValue? {
    guard !earlier.isIdentical(to: later) else { return nil }
    let node = plan.nodes[position]
    switch node.shape {
    case .quantity:
      guard let before = earlier.stringValue, let after = later.stringValue,
        let amount = Quantity(parsing: before), amount == Quantity(parsing: after)
      else { return nil }
      return later
    case .object: return object(earlier, later, Int(node.link))
    case .map where node.hasTypedElements:
      return members(earlier, later) { _ in Int(node.link) }
    case .list where node.hasTypedElements:
      return elements(earlier, later, Int(node.link))
    default: return nil
    }
  }

  private func object(_ earlier: JSONValue, _ later: JSONValue, _ type: Int) -> JSONValue? {
    let (positions, members) = (catalogue.types[type].positions, plan.members[type])
    return self.members(earlier, later) { name in
      positions[name].map { Int(members[$0].node) }
    }
  }

  private func members(
    _ earlier: JSONValue, _ later: JSONValue, node: (String) -> Int?
  ) -> JSONValue? {
    guard let before = earlier.objectValue, let after = later.objectValue else { return nil }
    var restated: JSONObject?
    for (name, member) in before {
      guard let new = after[name], !member.isIdentical(to: new), let position = node(name),
        let other = value(member, new, position)
      else { continue }
      restated = restated ?? before
      restated?[name] = other
    }
    return restated.map { .object($0) }
  }

  private func elements(_ earlier: JSONValue, _ later: JSONValue, _ position: Int) -> JSONValue? {
    guard let before = earlier.arrayValue, let after = later.arrayValue else { return nil }
    var restated: [JSONValue]?
    for index in before.indices where index < after.count {
      guard let other = value(before[index], after[index], position) else { continue }
      restated = restated ?? before
      restated?[index] = other
    }
    return restated.map { .array($0) }
  }
}
