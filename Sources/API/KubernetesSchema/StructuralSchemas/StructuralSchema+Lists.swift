import JSONDocument
import KubernetesCore

extension StructuralSchema {
  /// Elements of sets, and keys of lists that are maps, which are there more than once.
  public func duplicates(in value: JSONValue, path: String = "") -> [FieldError] {
    guard hasUniqueLists else { return [] }
    var errors: [FieldError] = []
    switch value {
    case .object(let members):
      for (name, member) in members {
        if let property = properties[name] {
          errors += property.duplicates(in: member, path: Self.path(path, name))
        } else if case .schema(let schema)? = additionalProperties {
          errors += schema.duplicates(in: member, path: "\(path)[\(name)]")
        }
      }
    case .array(let elements):
      var counts: [JSONValue: Int] = [:]
      // However often something comes, its second place alone is named.
      func note(_ key: JSONValue, _ place: String) {
        counts[key, default: 0] += 1
        if counts[key] == 2 { errors.append(.duplicate(place, key)) }
      }
      // Where one has no keys, none is asked for them.
      let stray =
        listType == "map"
        ? elements.firstIndex { $0.objectValue == nil && !$0.isNull } : nil
      if let stray {
        errors.append(
          .invalid(
            "\(path)[\(stray)]", elements[stray], "must be an object for an array of list-type map")
        )
      }
      for (index, element) in elements.enumerated() {
        switch listType {
        case "set": note(element, "\(path)[\(index)]")
        case "map" where stray == nil:
          var key = JSONObject()
          for name in listMapKeys { key[name] = element[name] }
          note(.object(key), "\(path)[\(index)]")
        default: break
        }
        if let items { errors += items.duplicates(in: element, path: "\(path)[\(index)]") }
      }
    default: break
    }
    return errors
  }
}
