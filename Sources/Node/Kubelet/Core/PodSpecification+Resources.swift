import JSONDocument

extension PodSpecification {
  private static let lists = ["initContainers", "containers"]
  /// Under which `resources` has those of the pod as a whole: no container is called so.
  private static let whole = ""

  /// The resources of each container, by its name, and those that the pod has as a whole.
  var resources: JSONObject {
    var result: JSONObject = [:]
    for container in initContainers + containers {
      result[container.name] = container.json["resources"] ?? [:]
    }
    result[Self.whole] = view.json.at("spec", "resources")
    return result
  }

  /// The pod with other resources, as a whole and for those containers that `resources` names.
  func giving(_ resources: JSONObject) -> PodSpecification {
    if resources == self.resources { return self }
    var json = view.json
    json.set(resources[Self.whole], at: "spec", "resources")
    for list in Self.lists {
      guard case .array(var containers)? = json.at("spec", list) else { continue }
      for index in containers.indices {
        guard let given = resources[containers[index]["name"]?.stringValue ?? ""] else { continue }
        containers[index]["resources"] = given
      }
      json.set(.array(containers), at: "spec", list)
    }
    return PodSpecification(json, isStatic: isStatic)
  }
}
