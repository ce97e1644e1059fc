import JSONDocument

/// Tolerations of taints, of which one can make another needless. Pure.
enum Tolerations {
  /// Both lists without those that another one covers; of equal ones the first stays.
  static func merge(_ first: [JSONValue], _ second: [JSONValue]) -> [JSONValue] {
    let all = first + second
    var merged: [JSONValue] = []
    for (index, toleration) in all.enumerated() {
      let isCovered =
        merged.contains { covers($0, toleration) }
        || all[(index + 1)...].contains { !isEqual($0, toleration) && covers($0, toleration) }
      if !isCovered { merged.append(toleration) }
    }
    return merged
  }

  private static func text(_ toleration: JSONValue, _ field: String) -> String {
    toleration[field]?.stringValue ?? ""
  }

  private static func isEqual(_ one: JSONValue, _ other: JSONValue) -> Bool {
    ["key", "operator", "value", "effect"].allSatisfy { text(one, $0) == text(other, $0) }
      && one["tolerationSeconds"]?.intValue == other["tolerationSeconds"]?.intValue
  }

  /// Whether whatever `narrow` tolerates is tolerated by `wide` as well, and as long.
  private static func covers(_ wide: JSONValue, _ narrow: JSONValue) -> Bool {
    if isEqual(wide, narrow) { return true }
    let (key, comparison, effect) = (
      text(wide, "key"), text(wide, "operator"), text(wide, "effect")
    )
    guard key == text(narrow, "key") || key.isEmpty && comparison == "Exists",
      effect == text(narrow, "effect") || effect.isEmpty
    else { return false }
    if effect == "NoExecute", let seconds = wide["tolerationSeconds"]?.intValue {
      guard let asked = narrow["tolerationSeconds"]?.intValue, asked <= seconds else {
        return false
      }
    }
    switch comparison {
    case "Exists": return true
    case "", "Equal":
      return text(narrow, "operator") == "Equal" && text(narrow, "value") == text(wide, "value")
    default: return false
    }
  }
}
