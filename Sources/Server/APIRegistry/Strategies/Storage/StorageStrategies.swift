import JSONDocument

final class StorageClassStrategy: ResourceStrategy {
  func warnings(for object: JSONValue, old: JSONValue?) -> [String] {
    ObjectWarnings.storageClass(object)
  }
}

final class CSIDriverStrategy: ResourceStrategy {
  let traits: ResourceTraits = [.incrementsGeneration, .requiresResourceVersion]
  // KEP-5030, volume attach limits.
  let disabledFields: [[String]] = [["spec", "preventPodSchedulingIfMissing"]]

  func warnings(for driver: JSONValue, old: JSONValue?) -> [String] {
    guard Self.mayLogTokens(driver), old.map(Self.mayLogTokens) != true else { return [] }
    return [
      "spec.serviceAccountTokenInSecrets is unset; if supported by this CSI driver, set to true to "
        + "prevent possible logging of tokens in volume attributes"
    ]
  }

  private static func mayLogTokens(_ driver: JSONValue) -> Bool {
    driver.at("spec", "tokenRequests")?.arrayValue?.isEmpty == false
      && driver.at("spec", "serviceAccountTokenInSecrets") == nil
  }
}
