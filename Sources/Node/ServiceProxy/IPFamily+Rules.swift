import KubernetesCore

extension IPFamily {
  /// The address that stands for all addresses of a host.
  var unspecifiedAddress: String { self == .ipv4 ? "0.0.0.0" : "::" }

  /// Returns the canonical text of an address of this family; nil for any other text.
  ///
  /// Rulesets are text, so every address from an object passes through here. Two spellings of one
  /// address would also be a duplicate key to `nft`.
  func address(_ text: String) -> String? {
    IPAddress(lenient: text).flatMap { $0.family == self && !$0.isMapped ? $0.canonicalText : nil }
  }

  /// Returns the canonical text of a range of this family; nil for any other text.
  func range(_ text: String) -> String? {
    IPRange(lenient: text).flatMap { $0.family == self ? $0.canonicalText : nil }
  }

  /// Returns the target of a `dnat` statement.
  func target(_ address: String, port: Int) -> String {
    self == .ipv4 ? "\(address):\(port)" : "[\(address)]:\(port)"
  }
}
