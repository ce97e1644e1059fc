import JSONDocument
import KubernetesClient
import KubernetesCore

/// When what the endpoints of services show came about: by that proxies measure how late they learn of it.
/// Pure.
struct TriggerTimes: Sendable {
  static let annotation = "endpoints.kubernetes.io/last-change-trigger-time"
  /// The times that were told last: of each service under an empty name, and of its pods.
  private var told: [ObjectKey: [String: String]] = [:]

  /// The earliest change to the service or one of its pods since this was asked last.
  mutating func next(_ service: JSONValue, pods: [JSONValue]) -> String? {
    let selector = ServiceEndpoints.selector(service)
    var times = ["": service.meta.creationText]
    for pod in pods where selector.matches(pod.meta.labelObject) {
      times[pod.meta.name] =
        Conditions.find("Ready", in: pod["status"])?["lastTransitionTime"]?.stringValue
    }
    let before = told.updateValue(times, forKey: service.key) ?? [:]
    return times.filter { $0.value > before[$0.key] ?? "" }.values.min()
  }

  mutating func forget(_ key: ObjectKey) { told[key] = nil }

  /// Says it on an object that is to be written.
  static func stamp(_ object: JSONValue, _ time: String?) -> JSONValue {
    var object = object
    object.set(time.map { .string($0) }, at: "metadata", "annotations", annotation)
    return object
  }
}
