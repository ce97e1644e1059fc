import JSONDocument

final class APIServiceStrategy: ResourceStrategy {
  let traits: ResourceTraits = .requiresResourceVersion
  let subresources: [String: Subresource] = [
    "status": .status(preserving: Subresource.userMetadata, hasTable: false)
  ]

  /// Marks a local APIService as available. The aggregation controller probes the others.
  func completeCreate(_ object: inout JSONValue, _ context: RequestContext) {
    object["status"] = [:]
    guard object.at("spec", "service") == nil else { return }
    let condition: JSONValue = [
      "type": "Available", "status": "True", "lastTransitionTime": .string(WallClock.now()),
      "reason": "Local", "message": "Local APIServices are always available",
    ]
    object["status"] = ["conditions": [condition]]
  }
}
