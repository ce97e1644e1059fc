import JSONDocument

/// What upstream warns of in those who make pods.
extension ObjectWarnings {
  /// A Job, or the template of one.
  static func job(_ spec: JSONValue?, _ field: String) -> [String] {
    let isLarge =
      spec?["completionMode"] == "Indexed" && spec?["completions"]?.intValue ?? 0 > 100_000
      && spec?["parallelism"]?.intValue ?? 0 > 10_000
    return
      (isLarge
      ? [
        "\(field): In Indexed Jobs with a number of completions higher than 10^5 and a parallelism "
          + "higher than 10^4, Kubernetes might not be able to track completedIndexes when a big "
          + "number of indexes fail"
      ] : []) + template(spec?["template"], "\(field).template")
  }

  static func statefulSet(_ object: JSONValue) -> [String] {
    let claims = object.at("spec", "volumeClaimTemplates")?.arrayValue ?? []
    let warnings = claims.enumerated().flatMap { index, claim in
      // Upstream's path lacks the specification.
      self.claim(claim["spec"], "spec.volumeClaimTemplates[\(index)]")
    }
    guard let limit = object.at("spec", "revisionHistoryLimit")?.intValue, limit < 0 else {
      return warnings
    }
    return warnings + [
      "spec.revisionHistoryLimit: a negative value retains all historical revisions; a value >= 0 is "
        + "recommended"
    ]
  }
}
