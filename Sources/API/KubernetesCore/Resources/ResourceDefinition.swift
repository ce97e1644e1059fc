/// A reference to the compiled CRD version behind a custom resource. Compared by identity.
///
/// The core does not know the compiled form. `ResourceInfo.custom` in `KubernetesRules` returns it.
public struct ResourceDefinition: Sendable, Hashable {
  package let compiled: any AnyObject & Sendable
  let listKind: String

  package init(compiled: any AnyObject & Sendable, listKind: String) {
    self.compiled = compiled
    self.listKind = listKind
  }

  public static func == (left: Self, right: Self) -> Bool { left.compiled === right.compiled }

  public func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(compiled)) }
}
