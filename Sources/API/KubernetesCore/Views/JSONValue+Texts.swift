import JSONDocument

extension JSONValue {
  /// The strings in the list under a name; empty where there is none.
  public func texts(_ name: String) -> [String] {
    (self[name]?.arrayValue ?? []).compactMap(\.stringValue)
  }

  /// The amount that a text says, e.g. `500m`.
  package var quantity: Quantity? { stringValue.flatMap(Quantity.init(parsing:)) }
}

extension [JSONValue] {
  /// Objects by their names; the first counts where some have the same.
  package var byName: [String: JSONValue] {
    Dictionary(map { ($0["name"]?.stringValue ?? "", $0) }) { first, _ in first }
  }
}
