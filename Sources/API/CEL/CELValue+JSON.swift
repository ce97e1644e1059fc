import JSONDocument
import KubernetesCore

extension CELValue {
  /// The value as JSON has it; `nil` for what JSON has no form for, or has more parts than any object.
  package var json: JSONValue? {
    var partsLeft = 1_000_000
    return json(&partsLeft)
  }

  private func json(_ partsLeft: inout Int) -> JSONValue? {
    partsLeft -= 1
    guard partsLeft >= 0 else { return nil }
    switch self {
    case .null: return .null
    case .bool(let flag): return .bool(flag)
    case .int(let number): return .int(number)
    case .uint(let number):
      return Int64(exactly: number).map { .int($0) } ?? .double(Double(number))
    case .double(let number): return number.isFinite ? .double(number) : nil
    case .string(let text): return .string(text)
    case .bytes(let bytes): return .string(Base64.encode(bytes))
    case .duration, .timestamp: return .string(CELEvaluator.text(self))
    case .ip(let address): return .string(address.description)
    case .cidr(let range):
      return .string("\(range.address.description)/\(range.prefixLength)")
    case .quantity(let quantity): return .string(quantity.description)
    case .url(let address):
      let host = address.host.isEmpty ? "" : "//\(address.host)"
      let query = address.query.isEmpty ? "" : "?\(address.query)"
      return .string(
        (address.scheme.isEmpty ? "" : "\(address.scheme):") + host + address.path + query)
    case .semver(let version):
      let tail = version.prerelease.isEmpty ? "" : "-" + version.prerelease.joined(separator: ".")
      return .string("\(version.major).\(version.minor).\(version.patch)\(tail)")
    case .elements(let values, _): return Self.counted(.array(values), &partsLeft)
    case .members(let members, _, _): return Self.counted(.object(members), &partsLeft)
    case .list(let values):
      var items: [JSONValue] = []
      for value in values {
        guard let item = value.json(&partsLeft) else { return nil }
        items.append(item)
      }
      return .array(items)
    case .map(let entries):
      var members = JSONObject()
      // In the order of their names, whatever the order in memory.
      let named = entries.compactMap { entry -> (name: String, value: CELValue)? in
        guard case .string(let name) = entry.key else { return nil }
        return (name.string, entry.value)
      }
      guard named.count == entries.count else { return nil }
      for (name, value) in named.sorted(by: { $0.name < $1.name }) {
        guard let member = value.json(&partsLeft) else { return nil }
        members[name] = member
      }
      return .object(members)
    case .optional(let inner): return inner?.json(&partsLeft)
    case .format, .access, .accessAnswer, .type: return nil
    }
  }

  private static func counted(_ value: JSONValue, _ partsLeft: inout Int) -> JSONValue? {
    value.countParts(&partsLeft)
    return partsLeft >= 0 ? value : nil
  }
}

extension JSONValue {
  /// Takes one for each value of a tree, and stops where less than none are left.
  func countParts(_ left: inout Int) {
    left -= 1
    switch self {
    case .array(let elements):
      for element in elements where left >= 0 { element.countParts(&left) }
    case .object(let members):
      for member in members.values where left >= 0 { member.countParts(&left) }
    default: break
    }
  }
}
