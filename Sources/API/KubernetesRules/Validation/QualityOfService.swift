import JSONDocument
import KubernetesCore

/// The quality of service class of a pod, by its requests and limits: those of the pod as a whole where it
/// has any, else those of its containers.
public enum QualityOfService {
  public static func of(pod: JSONValue) -> String {
    let containers =
      pod.at("spec", "resources").map { [["resources": $0] as JSONValue] }
      ?? ["containers", "initContainers"].flatMap { pod.at("spec", $0)?.arrayValue ?? [] }
    var hasAny = false
    var isGuaranteed = true
    for container in containers {
      let requests = container.at("resources", "requests")
      let limits = container.at("resources", "limits")
      for name in ["cpu", "memory"] {
        let request = requests?[name].flatMap(amount) ?? nil
        let limit = limits?[name].flatMap(amount) ?? nil
        if request != nil || limit != nil { hasAny = true }
        // Who asks for nothing at all isn't given the limit.
        let isRefused = request == nil && requests?[name] != nil
        if limit == nil || isRefused || (request ?? limit) != limit { isGuaranteed = false }
      }
    }
    if !hasAny { return "BestEffort" }
    return isGuaranteed ? "Guaranteed" : "Burstable"
  }

  /// `nil` for zero, which counts as not given.
  private static func amount(_ value: JSONValue) -> Quantity? {
    guard let amount = Quantity(parsing: value.stringValue ?? value.text), !amount.isZero else {
      return nil
    }
    return amount
  }
}
