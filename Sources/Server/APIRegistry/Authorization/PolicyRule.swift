import JSONDocument
import KubernetesCore

/// A rule of a Role or ClusterRole.
package struct PolicyRule: Sendable, Hashable {
  package var verbs: [String]
  package var groups: [String] = []
  package var resources: [String] = []
  package var names: [String] = []
  package var paths: [String] = []

  package init(
    verbs: [String], groups: [String] = [], resources: [String] = [], names: [String] = [],
    paths: [String] = []
  ) {
    self.verbs = verbs
    self.groups = groups
    self.resources = resources
    self.names = names
    self.paths = paths
  }

  package init(_ value: JSONValue) {
    self.init(
      verbs: value.strings("verbs"), groups: value.strings("apiGroups"),
      resources: value.strings("resources"), names: value.strings("resourceNames"),
      paths: value.strings("nonResourceURLs"))
  }

  /// The rules of a role object.
  package static func rules(of role: JSONValue) -> [PolicyRule] {
    (role["rules"]?.arrayValue ?? []).map(PolicyRule.init)
  }

  /// What only administrators of the whole cluster hold.
  package static let everything = [
    PolicyRule(verbs: ["*"], groups: ["*"], resources: ["*"]),
    PolicyRule(verbs: ["*"], paths: ["*"]),
  ]

  package var json: JSONValue {
    func list(_ values: [String]) -> JSONValue { .array(values.map { .string($0) }) }
    var value: JSONValue = ["verbs": list(verbs)]
    if !groups.isEmpty { value["apiGroups"] = list(groups) }
    if !resources.isEmpty { value["resources"] = list(resources) }
    if !names.isEmpty { value["resourceNames"] = list(names) }
    if !paths.isEmpty { value["nonResourceURLs"] = list(paths) }
    return value
  }

  /// Compares every field by its bytes; see `ExactString`.
  package static func == (left: PolicyRule, right: PolicyRule) -> Bool { left.json == right.json }

  package func allows(_ access: AccessAttributes) -> Bool {
    guard verbs.contains("*") || verbs.containsExactly(access.verb) else { return false }
    guard access.isResource else {
      return paths.contains { Self.path($0, matches: access.path) }
    }
    guard groups.contains("*") || groups.containsExactly(access.group) else { return false }
    guard
      resources.contains(where: { resource in
        if resource == "*" { return true }
        guard !access.subresource.isEmpty else { return resource.isExactly(access.resource) }
        return Self.names(resource, access.resource, access.subresource)
      })
    else { return false }
    return names.isEmpty || names.containsExactly(access.name)
  }

  package static func path(_ pattern: String, matches path: String) -> Bool {
    pattern.isExactly(path)
      || pattern.utf8.last == UInt8(ascii: "*") && path.utf8.starts(with: pattern.utf8.dropLast())
  }

  /// Whether `pattern` is `resource/subresource` or `*/subresource`.
  private static func names(_ pattern: String, _ resource: String, _ subresource: String) -> Bool {
    guard let slash = pattern.utf8.firstIndex(of: UInt8(ascii: "/")),
      pattern.utf8[slash...].dropFirst().elementsEqual(subresource.utf8)
    else { return false }
    let parent = pattern.utf8[..<slash]
    return parent.elementsEqual("*".utf8) || parent.elementsEqual(resource.utf8)
  }
}

/// Whether somebody who holds some rules may hand out others (escalation).
package enum RuleCoverage {
  /// The search for missing permissions ends after this many. A rule stands for the product of its
  /// lists, so a small one can have millions.
  private static let maximumMissing: Int = 1_000

  /// What of `wanted` none of `held` covers, in single pieces.
  package static func missing(_ wanted: [PolicyRule], from held: [PolicyRule]) -> [PolicyRule] {
    var missing: [PolicyRule] = []
    for rule in wanted {
      // Paths and resources are judged separately.
      let isMixed = !rule.paths.isEmpty && !rule.resources.isEmpty
      if !isMixed, held.contains(where: { covers($0, rule) }) { continue }
      forEachPiece(of: rule) { piece in
        if !held.contains(where: { covers($0, piece) }) { missing.append(piece) }
        return missing.count < maximumMissing
      }
      if missing.count >= maximumMissing { break }
    }
    return missing
  }

  /// Rules with one verb on one thing each.
  package static func pieces(of rule: PolicyRule) -> [PolicyRule] {
    var pieces: [PolicyRule] = []
    forEachPiece(of: rule) { piece in
      pieces.append(piece)
      return true
    }
    return pieces
  }

  /// Calls `body` with each distinct piece until it returns false.
  private static func forEachPiece(of rule: PolicyRule, _ body: (PolicyRule) -> Bool) {
    func distinct(_ values: [String]) -> [String] {
      var seen: Set<ExactString> = []
      return values.filter { seen.insert(ExactString($0)).inserted }
    }
    let (verbs, resources) = (distinct(rule.verbs), distinct(rule.resources))
    guard !verbs.isEmpty else { return }
    let names = rule.names.isEmpty ? [[]] : distinct(rule.names).map { [$0] }
    for group in distinct(rule.groups) {
      for resource in resources {
        for verb in verbs {
          for name in names {
            let piece = PolicyRule(
              verbs: [verb], groups: [group], resources: [resource], names: name)
            guard body(piece) else { return }
          }
        }
      }
    }
    for path in distinct(rule.paths) {
      for verb in verbs {
        guard body(PolicyRule(verbs: [verb], paths: [path])) else { return }
      }
    }
  }

  static func covers(_ held: PolicyRule, _ wanted: PolicyRule) -> Bool {
    func all(_ values: [String], _ wanted: [String]) -> Bool {
      values.contains("*") || wanted.allSatisfy(values.containsExactly)
    }
    guard all(held.verbs, wanted.verbs) else { return false }
    guard wanted.paths.isEmpty else {
      return wanted.paths.allSatisfy { path in
        held.paths.contains { PolicyRule.path($0, matches: path) }
      }
    }
    guard all(held.groups, wanted.groups) else { return false }
    let hasResources =
      held.resources.contains("*")
      || wanted.resources.allSatisfy { resource in
        if held.resources.containsExactly(resource) { return true }
        guard let slash = resource.firstIndex(of: "/") else { return false }
        return held.resources.containsExactly("*" + resource[slash...])
      }
    guard hasResources else { return false }
    if held.names.isEmpty { return true }
    return !wanted.names.isEmpty && wanted.names.allSatisfy(held.names.containsExactly)
  }

  /// Pieces that differ only by their verb as one rule each.
  package static func compact(_ pieces: [PolicyRule]) -> [PolicyRule] {
    var order: [PolicyRule] = []
    var verbs: [PolicyRule: [String]] = [:]
    for piece in pieces {
      var place = piece
      place.verbs = []
      if verbs[place] == nil { order.append(place) }
      for verb in piece.verbs where verbs[place]?.contains(verb) != true {
        verbs[place, default: []].append(verb)
      }
    }
    return order.map { place in
      var rule = place
      rule.verbs = verbs[place] ?? []
      return rule
    }
  }

  /// A rule as upstream's refusals print it.
  package static func text(_ rule: PolicyRule) -> String {
    func list(_ name: String, _ values: [String]) -> String? {
      values.isEmpty
        ? nil : "\(name):[\(values.map(GoFormat.quoted).joined(separator: " "))]"
    }
    let parts = [
      list("APIGroups", rule.groups), list("Resources", rule.resources),
      list("NonResourceURLs", rule.paths), list("ResourceNames", rule.names),
      list("Verbs", rule.verbs),
    ]
    return "{" + parts.compactMap { $0 }.joined(separator: ", ") + "}"
  }

  /// The refusal of an attempt to hand out `missing`.
  package static func refusal(_ missing: [PolicyRule], user: UserInfo) -> String {
    let lines = compact(missing).map(text).sorted().joined(separator: "\n")
    let groups = user.groups.map(GoFormat.quoted).joined(separator: " ")
    return "user \(GoFormat.quoted(user.name)) (groups=[\(groups)]) is attempting to grant RBAC "
      + "permissions not currently held:\n\(lines)"
  }
}
