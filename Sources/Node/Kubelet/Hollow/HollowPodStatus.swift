import JSONDocument
import KubernetesCore

/// Edits the status of a simulated pod. Parts that are already right keep their timestamps, and
/// conditions of other writers are preserved.
struct HollowPodStatus {
  private static let containerLists: [(spec: String, status: String)] = [
    ("initContainers", "initContainerStatuses"), ("containers", "containerStatuses"),
    ("ephemeralContainers", "ephemeralContainerStatuses"),
  ]

  var json: JSONValue
  private let pod: CoreV1.Pod
  private let time: String

  init(_ pod: CoreV1.Pod, now: Timestamp) {
    self.pod = pod
    json = pod.json["status"] ?? [:]
    time = now.rfc3339()
    json["observedGeneration"] = pod.json.at("metadata", "generation")
  }

  /// The top-level fields that differ from the pod's status.
  var changes: JSONValue {
    var changes: JSONValue = [:]
    for (key, value) in json.objectValue ?? [:] where pod.json.at("status", key) != value {
      changes[key] = value
    }
    return changes
  }

  /// Completes the init containers and runs all others.
  mutating func run(hostIP: String, address: () -> String) {
    json["phase"] = "Running"
    if json["startTime"]?.stringValue == nil { json["startTime"] = .string(time) }
    if pod.status.podIP.isEmpty {
      let podIP = pod.usesHostNetwork ? hostIP : address()
      for (field, value) in [("hostIP", hostIP), ("podIP", podIP)] {
        let addresses = value.split(separator: ",").map { JSONValue.string(String($0)) }
        json[field] = addresses.first
        json[field + "s"] = .array(addresses.map { ["ip": $0] })
      }
    }
    for list in Self.containerLists {
      guard let containers = pod.json.at("spec", list.spec)?.arrayValue, !containers.isEmpty else {
        continue
      }
      let known = json[list.status]?.arrayValue ?? []
      json[list.status] = .array(
        containers.map { container in
          status(of: container, in: list.spec, old: known.first { $0["name"] == container["name"] })
        })
    }
    let gates = PodStatusBuilder.closedGates(of: pod)
    setConditions([
      Self.condition("PodReadyToStartContainers"), Self.condition("Initialized"),
      gates.isEmpty
        ? Self.condition("Ready")
        : Self.condition(
          "Ready", falseBecause: "ReadinessGatesNotReady", message: gates.joined(separator: ", ")),
      Self.condition("ContainersReady"), Self.condition("PodScheduled"),
    ])
  }

  /// Leaves the pod pending, with every container in the waiting state `state`.
  mutating func wait(in state: JSONValue) {
    json["containerStatuses"] = .array(
      pod.spec.containers.map { container in
        [
          "name": .string(container.name), "image": .string(container.image), "imageID": "",
          "ready": false, "started": false, "restartCount": 0, "state": ["waiting": state],
          "lastState": [:],
        ]
      })
    setConditions(
      ["Ready", "ContainersReady"].map { Self.condition($0, falseBecause: "ContainersNotReady") })
  }

  /// Stops every running container. The pod succeeds if `exitCode` is 0 and fails otherwise.
  mutating func terminate(exitCode: Int64) {
    json["phase"] = exitCode == 0 ? "Succeeded" : "Failed"
    for list in Self.containerLists {
      guard let statuses = json[list.status]?.arrayValue else { continue }
      json[list.status] = .array(
        statuses.map { status in
          guard status.at("state", "running") != nil else { return status }
          var status = status
          status["state"] = terminated(status, exitCode: exitCode)
          status["ready"] = false
          status["started"] = false
          return status
        })
    }
    let reason = exitCode == 0 ? "PodCompleted" : "PodFailed"
    setConditions(
      ["PodReadyToStartContainers", "Ready", "ContainersReady"].map {
        Self.condition($0, falseBecause: reason)
      })
  }

  /// A changed image restarts a running container.
  private func status(of container: JSONValue, in list: String, old: JSONValue?) -> JSONValue {
    let completes = list == "initContainers" && container["restartPolicy"] != "Always"
    if let old, completes || old["image"] == container["image"] { return old }
    let name = container["name"]?.stringValue ?? ""
    let image = container["image"]?.stringValue ?? ""
    let restarts = old.map { ($0["restartCount"]?.intValue ?? 0) + 1 } ?? 0
    let suffix = restarts == 0 ? "" : "/\(restarts)"
    return [
      "name": .string(name), "image": .string(image), "imageID": .string("hollow://\(image)"),
      "containerID": .string("hollow://\(pod.metadata.uid)/\(name)\(suffix)"),
      "ready": .bool(list != "ephemeralContainers"), "started": .bool(!completes),
      "restartCount": .int(restarts),
      "state": completes ? terminated([:], exitCode: 0) : ["running": ["startedAt": .string(time)]],
      "lastState": old.map { terminated($0, exitCode: 0) } ?? [:],
    ]
  }

  private func terminated(_ status: JSONValue, exitCode: Int64) -> JSONValue {
    [
      "terminated": [
        "exitCode": .int(exitCode), "reason": exitCode == 0 ? "Completed" : "Error",
        "startedAt": status.at("state", "running", "startedAt") ?? .string(time),
        "finishedAt": .string(time),
      ]
    ]
  }

  private mutating func setConditions(_ wanted: [JSONValue]) {
    var conditions = json["conditions"]?.arrayValue ?? []
    for condition in wanted { Conditions.set(condition, in: &conditions, now: time) }
    json["conditions"] = .array(conditions)
  }

  private static func condition(
    _ type: String, falseBecause reason: String? = nil, message: String? = nil
  ) -> JSONValue {
    var condition: JSONValue = ["type": .string(type), "status": reason == nil ? "True" : "False"]
    condition["reason"] = reason.map(JSONValue.string)
    condition["message"] = message.map(JSONValue.string)
    return condition
  }
}
