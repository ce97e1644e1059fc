import JSONDocument
import KubernetesCore

/// The `status.allocation` of a claim, but for the time when it is written. Pure.
enum DeviceAllocation {
  static func json(_ chosen: [ChosenDevice], for claim: JSONValue, node: String) -> JSONValue {
    var allocation: JSONValue = [:]
    if !chosen.isEmpty {
      allocation.set(.array(chosen.map(result)), at: "devices", "results")
    }
    let configurations = configurations(chosen, claim)
    if !configurations.isEmpty {
      allocation.set(.array(configurations), at: "devices", "config")
    }
    allocation["nodeSelector"] = nodeSelector(chosen, node: node)
    return allocation
  }

  private static func result(_ chosen: ChosenDevice) -> JSONValue {
    let id = chosen.device.id
    var result: JSONValue = [
      "request": .string(chosen.request.name), "driver": .string(id.driver),
      "pool": .string(id.pool), "device": .string(id.device),
    ]
    if chosen.request.adminAccess { result["adminAccess"] = true }
    let tolerations = chosen.request.tolerations
    if !tolerations.isEmpty { result["tolerations"] = .array(tolerations) }
    return result
  }

  /// Those of the classes first, so that the claim's may change them.
  private static func configurations(_ chosen: [ChosenDevice], _ claim: JSONValue) -> [JSONValue] {
    var classes: [(name: String, requests: [String], configurations: [JSONValue])] = []
    var requests: [String] = []
    for request in chosen.map(\.request) where !requests.contains(request.name) {
      requests.append(request.name)
      if let position = classes.firstIndex(where: { $0.name == request.className }) {
        classes[position].requests.append(request.name)
      } else {
        let configurations = request.deviceClass?.configurations ?? []
        classes.append((request.className, [request.name], configurations))
      }
    }
    func complete(_ configuration: JSONValue, _ source: JSONValue, _ requests: JSONValue?)
      -> JSONValue
    {
      var complete = configuration
      complete["source"] = source
      complete["requests"] = requests
      return complete
    }
    let names = Set(
      requests.flatMap { [$0, $0.split(separator: "/").first.map(String.init) ?? ""] })
    return classes.flatMap { entry in
      entry.configurations.map {
        complete($0, "FromClass", .array(entry.requests.map { .string($0) }))
      }
    }
      + (claim.at("spec", "devices", "config")?.arrayValue ?? []).compactMap { configuration in
        let wanted = configuration.texts("requests")
        guard wanted.isEmpty || wanted.contains(where: names.contains) else { return nil }
        return complete(configuration, "FromClaim", configuration["requests"])
      }
  }

  /// Where the devices can be reached from; nil: from everywhere.
  private static func nodeSelector(_ chosen: [ChosenDevice], node: String) -> JSONValue? {
    var expressions: [JSONValue] = []
    for device in chosen.map(\.device) {
      switch device.place {
      case .node:
        return [
          "nodeSelectorTerms": [
            [
              "matchFields": [
                ["key": "metadata.name", "operator": "In", "values": [.string(node)]]
              ]
            ]
          ]
        ]
      case .nodes(let selector, _):
        for expression in selector["nodeSelectorTerms"]?[0]?["matchExpressions"]?.arrayValue ?? []
        where !expressions.contains(expression) {
          expressions.append(expression)
        }
      case .all: break
      }
    }
    if expressions.isEmpty { return nil }
    return ["nodeSelectorTerms": [["matchExpressions": .array(expressions)]]]
  }
}
