import JSONDocument

/// An image that a container needs: its own, or one that is a volume (KEP-4639). Pure.
struct WantedImage: Sendable, Hashable {
  var container: String
  /// Nil: the container's own.
  var volume: String?
  /// As the pod names it.
  var reference: String
  var pullPolicy: String

  /// The container's own first.
  static func all(of container: PodSpecification.Container, in pod: PodSpecification)
    -> [WantedImage]
  {
    let mounted = Set(
      (container.json["volumeMounts"]?.arrayValue ?? []).compactMap { $0["name"]?.stringValue })
    let volumes = pod.view.spec.volumes.map(\.json).compactMap { volume -> WantedImage? in
      guard let name = volume["name"]?.stringValue, mounted.contains(name),
        let source = volume["image"]
      else { return nil }
      return WantedImage(
        container: container.name, volume: name, reference: source["reference"]?.stringValue ?? "",
        pullPolicy: source["pullPolicy"]?.stringValue ?? "IfNotPresent")
    }
    return [
      WantedImage(
        container: container.name, reference: container.image, pullPolicy: container.pullPolicy)
    ] + volumes
  }
}
