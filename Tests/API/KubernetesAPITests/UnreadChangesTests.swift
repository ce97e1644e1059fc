import JSONDocument
import TestSupport
import Testing

@testable import KubernetesRules
@testable import KubernetesSchema

/// Stored objects of which parts are read only when something asks for them.
struct UnreadChangesTests {
  /// A change comes to the same as one of an object that was read whole, for every resource and each of its
  /// members.
  @Test func changesComeToTheSame() throws {
    var random = SplitMix64(seed: 11)
    let cache = SubtreeCache(
      [SubtreeCache.Place("spec", depth: 1), SubtreeCache.Place("fieldsV1", depth: 4)], seed: 1)
    var unread = 0
    for resource in Catalogue.shared.resources {
      guard let type = Catalogue.shared.type(resource.typeName), let kind = type.kinds.first else {
        continue
      }
      let manager = try ApplyTests.manager(type.name, kind.kind, kind.apiVersion)
      var generator = ObjectGenerator(random: random)
      var (stored, other) = (generator.object(type, kind), generator.object(type, kind))
      random = generator.random
      stored.set(nil, at: "metadata", "managedFields")
      stored = OwnershipTests.withKeys(stored, manager.schema.root, manager.schema)
      FieldValidation.prune(&stored, resource: resource)
      Defaulting.apply(to: &stored, resource: resource)
      let owners = manager.update(from: nil, to: stored, managedFields: nil, Self.write("a", kind))
      stored.set(owners, at: "metadata", "managedFields")
      other.set(nil, at: "metadata", "managedFields")
      let bytes = stored.serialized()
      for (name, value) in other.objectValue ?? [:] {
        func changed(_ old: JSONValue) -> [String] {
          var new = MergePatch.apply([name: value], to: old)
          let findings = FieldValidation.prune(&new, resource: resource, stored: old)
          Defaulting.apply(to: &new, resource: resource, stored: old)
          let owners = old.at("metadata", "managedFields")
          let managedFields = manager.update(
            from: old, to: FieldManager.stripped(new), managedFields: owners, Self.write("b", kind))
          new.set(managedFields, at: "metadata", "managedFields")
          let errors = Validation.update(new: new, old: old, resource: resource)
          return [new.text, "\(findings)", "\(errors)", old.text]
        }
        let old = try JSONValue(written: bytes, sharing: cache)
        if old["spec"]?.isUnread == true { unread += 1 }
        #expect(
          try changed(old) == changed(JSONValue(parsing: bytes)), "\(resource.resource) \(name)")
      }
    }
    #expect(unread > 50)
  }

  private static func write(_ manager: String, _ kind: TypeInfo.GroupVersionKind)
    -> FieldManager.Write
  {
    FieldManager.Write(
      manager: manager, apiVersion: kind.apiVersion, subresource: "", time: "2026-01-01T00:00:00Z")
  }
}
