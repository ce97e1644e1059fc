import JSONDocument

extension Discovery.Aggregated {
  /// The version as aggregated discovery tells it, made of the server's APIResourceList.
  var described: JSONValue {
    guard let list = resources?["resources"]?.arrayValue else {
      // Clients then know that something is missing.
      return ["version": .string(api.version), "resources": [], "freshness": "Stale"]
    }
    var items: [JSONValue] = []
    for resource in list {
      let name = resource["name"]?.stringValue ?? ""
      guard !name.contains("/") else { continue }
      var item: JSONValue = [
        "resource": .string(name), "responseKind": Self.kind(of: resource),
        "scope": resource["namespaced"] == true ? "Namespaced" : "Cluster",
        "singularResource": resource["singularName"] ?? "", "verbs": resource["verbs"] ?? [],
      ]
      for member in ["shortNames", "categories"] {
        if let values = resource[member] { item[member] = values }
      }
      let subresources = list.compactMap { other -> JSONValue? in
        guard let path = other["name"]?.stringValue, path.hasPrefix(name + "/") else { return nil }
        return [
          "subresource": .string(String(path.dropFirst(name.count + 1))),
          "responseKind": Self.kind(of: other), "verbs": other["verbs"] ?? [],
        ]
      }
      if !subresources.isEmpty { item["subresources"] = .array(subresources) }
      items.append(item)
    }
    return [
      "version": .string(api.version), "resources": .array(items), "freshness": "Current",
    ]
  }

  private static func kind(of resource: JSONValue) -> JSONValue {
    [
      "group": resource["group"] ?? "", "version": resource["version"] ?? "",
      "kind": resource["kind"] ?? "",
    ]
  }
}
