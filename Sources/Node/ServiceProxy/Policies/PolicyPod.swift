import JSONDocument
import KubernetesCore
import PodNetwork

/// What network policies ask about a pod. Pure.
struct PolicyPod: Sendable, Hashable {
  struct Port: Sendable, Hashable {
    var name: String
    var transport: String
    var number: Int
  }

  var uid: String
  var revision: UInt64
  var namespace: String
  var node: String
  var labels: JSONObject?
  var ports: [Port]
  /// Empty while it has none of its own: nobody can mean it then.
  var addresses: [IPAddress] = []
  /// Whether its status reports a running container.
  var isRunning: Bool = false

  /// Nil for a pod in its node's network, which policies do not concern.
  init?(_ object: JSONValue) {
    let (metadata, spec, status) = (object["metadata"], object["spec"], object["status"])
    if spec?["hostNetwork"]?.boolValue == true { return nil }
    uid = metadata?["uid"]?.stringValue ?? ""
    revision = metadata?["resourceVersion"]?.stringValue.flatMap { UInt64($0) } ?? 0
    namespace = metadata?["namespace"]?.stringValue ?? ""
    node = spec?["nodeName"]?.stringValue ?? ""
    labels = metadata?["labels"]?.objectValue
    // Init containers that run beside the others have ports, too.
    let containers =
      (spec?["containers"]?.arrayValue ?? [])
      + (spec?["initContainers"]?.arrayValue ?? []).filter {
        $0["restartPolicy"]?.stringValue == "Always"
      }
    ports = containers.flatMap { $0["ports"]?.arrayValue ?? [] }.compactMap { port in
      guard let name = port["name"]?.stringValue, let number = port["containerPort"]?.intValue,
        (1...65_535).contains(number)
      else { return nil }
      let transport = (port["protocol"]?.stringValue ?? "TCP").lowercased()
      return Port(name: name, transport: transport, number: Int(number))
    }
    // The next pod may have the address of one that has ended.
    if !["Succeeded", "Failed"].contains(status?["phase"]?.stringValue) {
      let pod = CoreV1.Pod(object)
      setAddresses(pod.reportedAddresses)
      isRunning = (pod.status.initContainerStatuses + pod.status.containerStatuses)
        .contains(where: \.state.running.isPresent)
    }
  }

  func number(ofPort name: String, _ transport: String) -> Int? {
    ports.first { $0.name == name && $0.transport == transport }?.number
  }

  mutating func setAddresses(_ texts: [String]) {
    addresses = texts.compactMap(IPAddress.init(lenient:))
  }

  /// Whether rules are the same for both.
  func isAlike(_ other: PolicyPod) -> Bool {
    var other = other
    other.revision = revision
    if !addresses.isEmpty { other.isRunning = isRunning }
    return self == other
  }
}

extension PolicyPod {
  /// What a node knows of pods, its own included: their addresses it knows first, and best.
  ///
  /// - Parameters:
  ///   - pods: as the API has them.
  ///   - own: those that the node runs.
  static func joined(_ pods: [PolicyPod], own: [PolicyPod]) -> [PolicyPod] {
    let newest = Dictionary(pods.map { ($0.uid, $0) }, uniquingKeysWith: { $1 })
    let running = own.map { pod in
      guard var newer = newest[pod.uid], newer.revision > pod.revision else { return pod }
      newer.addresses = pod.addresses
      return newer
    }
    let (known, taken) = (Set(own.map(\.uid)), Set(own.flatMap(\.addresses)))
    return running
      + pods.filter { pod in
        !known.contains(pod.uid) && (pod.isRunning || !pod.addresses.isEmpty)
          && taken.isDisjoint(with: pod.addresses)
      }
  }
}
