import JSONDocument
import KubernetesCore

/// The values that `fieldRef` and `resourceFieldRef` point to.
enum DownwardFields {
  static func value(_ path: String, pod: CoreV1.Pod, hostAddresses: [String], podAddresses: [String])
    throws(PodError) -> String
  {
    switch path {
    case "metadata.name": return pod.metadata.name
    case "metadata.namespace": return pod.metadata.namespace
    case "metadata.uid": return pod.metadata.uid
    case "spec.nodeName": return pod.spec.nodeName
    case "spec.serviceAccountName":
      return pod.json.at("spec", "serviceAccountName")?.stringValue ?? ""
    case "status.hostIP": return hostAddresses.first ?? ""
    case "status.hostIPs": return hostAddresses.joined(separator: ",")
    case "status.podIP": return podAddresses.first ?? ""
    case "status.podIPs": return podAddresses.joined(separator: ",")
    case "metadata.labels": return lines(pod.metadata.labels.object)
    case "metadata.annotations": return lines(annotations(pod))
    default: break
    }
    for (prefix, values) in [
      ("metadata.labels['", pod.metadata.labels.object), ("metadata.annotations['", annotations(pod)),
    ] where path.hasPrefix(prefix) && path.hasSuffix("']") {
      return values[String(path.dropFirst(prefix.count).dropLast(2))]?.stringValue ?? ""
    }
    throw PodError("CreateContainerConfigError", "unsupported fieldPath '\(path)'")
  }

  /// With the two that every node's agent adds to what containers see: where it has the pod from,
  /// and since when.
  private static func annotations(_ pod: CoreV1.Pod) -> JSONObject {
    var annotations = pod.metadata.annotations.object
    // Only a static pod has no creation time, and it names its own source.
    guard pod.metadata.creationText != "" || annotations["kubernetes.io/config.source"] == nil
    else { return annotations }
    annotations["kubernetes.io/config.source"] = "api"
    annotations["kubernetes.io/config.seen"] = pod.json.at("metadata", "creationTimestamp")
    return annotations
  }

  private static func lines(_ values: JSONObject) -> String {
    values.sorted { $0.key < $1.key }.map { "\($0)=\(GoFormat.quoted($1.stringValue ?? ""))" }
      .joined(separator: "\n")
  }

  /// - Parameter allocatable: what a limit means that neither the container nor its pod has.
  static func resource(
    _ reference: JSONValue, container: JSONValue, pod: CoreV1.Pod, allocatable: [String: Quantity]
  ) throws(PodError) -> String {
    let name = reference["resource"]?.stringValue ?? ""
    let parts = name.split(separator: ".", maxSplits: 1).map(String.init)
    guard parts.count == 2, parts[0] == "limits" || parts[0] == "requests" else {
      throw PodError("CreateContainerConfigError", "unsupported resource '\(name)'")
    }
    var source = CoreV1.Container(container)
    let containerName = CoreV1.ResourceFieldSelector(reference).containerName
    if !containerName.isEmpty {
      let all = pod.spec.containers + pod.spec.initContainers
      guard let named = all.first(where: { $0.name == containerName }) else {
        throw PodError("CreateContainerConfigError", "container \(containerName) not found")
      }
      source = named
    }
    let isLimit = parts[0] == "limits"
    var quantity = (isLimit ? source.resources.limits : source.resources.requests)[parts[1]]
    if isLimit, quantity?.isZero != false, !parts[1].hasPrefix("hugepages-") {
      quantity = pod.spec.resources.limits[parts[1]].flatMap { $0.isZero ? nil : $0 }
        ?? allocatable[parts[1]]
    }
    let divisor = reference["divisor"]?.stringValue.flatMap { Quantity(parsing: $0) } ?? .zero
    // Processors are counted in thousandths, all else in whole units; what is left over rounds up.
    let isProcessor = parts[1] == "cpu"
    let total = (isProcessor ? quantity?.milliValue : quantity?.value) ?? 0
    let unit =
      divisor.isZero ? (isProcessor ? 1000 : 1) : isProcessor ? divisor.milliValue : divisor.value
    guard unit > 0 else { return "0" }
    let (quotient, rest) = total.quotientAndRemainder(dividingBy: unit)
    return String(rest > 0 ? quotient + 1 : quotient)
  }
}

extension JSONValue {
  /// The value as JSON text.
  var text: String { String(decoding: serialized(), as: UTF8.self) }
}
