/// A name that at most one CRD of a group may hold.
struct NameClaim: Sendable, Hashable {
  /// Plurals, singulars and short names share one scope; kinds and list kinds share another.
  enum Scope: Sendable {
    case resource
    case kind
  }

  let group: String
  let scope: Scope
  let name: String

  static func all(_ names: CustomResourceDefinition.Names, group: String) -> Set<NameClaim> {
    let resources = ([names.plural, names.singular] + names.shortNames).map {
      NameClaim(group: group, scope: .resource, name: $0)
    }
    let kinds = [names.kind, names.listKind].map { NameClaim(group: group, scope: .kind, name: $0) }
    return Set((resources + kinds).filter { !$0.name.isEmpty })
  }
}

/// CRD names by claim.
struct NameIndex: Sendable {
  private var definitions: [NameClaim: Set<String>] = [:]

  mutating func move(_ definition: String, from old: Set<NameClaim>, to new: Set<NameClaim>) {
    for claim in old.subtracting(new) {
      definitions[claim]?.remove(definition)
      if definitions[claim]?.isEmpty == true { definitions[claim] = nil }
    }
    for claim in new { definitions[claim, default: []].insert(definition) }
  }

  func definitions(with claims: Set<NameClaim>) -> Set<String> {
    claims.reduce(into: []) { $0.formUnion(definitions[$1] ?? []) }
  }
}

extension CustomResourceDefinition {
  var requestedClaims: Set<NameClaim> { NameClaim.all(names, group: group) }
  var heldClaims: Set<NameClaim> { NameClaim.all(acceptedNames, group: group) }
}
