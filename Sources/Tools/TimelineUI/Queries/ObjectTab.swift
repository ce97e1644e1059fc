import JSONDocument
import Keyspace
import KubernetesCore
import KubernetesRules
import KubernetesSchema

/// A list of objects on the page, and the summary of an object that is its row.
enum ObjectTab: String, Sendable {
  case workloads, pods, nodes

  /// The color of a status.
  private enum Tone: String {
    case good, warn, bad, idle
  }

  private struct Summary {
    var status: String
    var tone: Tone
    var ready: String = ""
    /// The images of a workload, the restarts of a pod or the taints of a node.
    var detail: String = ""
    var node: String = ""
  }

  /// Storage names.
  var resources: [String] {
    switch self {
    case .workloads:
      ["deployments.apps", "statefulsets.apps", "daemonsets.apps", "jobs.batch", "cronjobs.batch"]
    case .pods: ["pods"]
    case .nodes: ["nodes"]
    }
  }

  /// The fields that `row` reads.
  var fields: [String] {
    let own: [String] =
      switch self {
      case .workloads: ["spec", "status"]
      case .pods: ["spec.nodeName", "spec.containers", "spec.initContainers", "status"]
      case .nodes: ["spec", "status.conditions"]
      }
    return own + ["kind", "metadata.creationTimestamp", "metadata.deletionTimestamp"]
  }

  func row(_ key: Key, _ object: JSONValue) -> JSONValue {
    let summary =
      switch self {
      case .workloads: Self.workload(object)
      case .pods: Self.pod(CoreV1.Pod(object))
      case .nodes: Self.node(CoreV1.Node(object))
      }
    return [
      "key": .string(key.description), "kind": object["kind"] ?? "",
      "status": .string(summary.status), "tone": .string(summary.tone.rawValue),
      "ready": .string(summary.ready), "detail": .string(summary.detail),
      "node": .string(summary.node),
      "created": .int(object.meta.creationTimestamp?.milliseconds ?? 0),
    ]
  }

  private static let podResource: ResourceInfo? = Catalogue.shared.resource(
    group: "", version: "v1", resource: "pods")

  /// Uses the READY, STATUS and RESTARTS columns of `kubectl get pods`.
  private static func pod(_ pod: CoreV1.Pod) -> Summary {
    let cells = podResource.map { TablePrinter.cells(for: pod.json, resource: $0, now: .now) } ?? []
    let texts = cells.map { $0.stringValue ?? "" }
    guard texts.count > 3 else { return Summary(status: pod.status.phase, tone: .idle) }
    var status = texts[2]
    if status == "Running", !pod.isReady { status = "NotReady" }
    let isInitializing = status.hasPrefix("Init:") && status.contains("/")
    let tone: Tone =
      switch status {
      case "Running": .good
      case "Completed", "Succeeded", "Terminating": .idle
      case "Pending", "ContainerCreating", "PodInitializing", "SchedulingGated", "NotReady": .warn
      default: isInitializing ? .warn : .bad
      }
    return Summary(
      status: status, tone: tone, ready: texts[1], detail: String(texts[3].prefix { $0 != " " }),
      node: pod.spec.nodeName)
  }

  private static func node(_ node: CoreV1.Node) -> Summary {
    let isReady = node.isReady
    let isCordoned = node.spec.unschedulable == true
    return Summary(
      status: (isReady ? "Ready" : "NotReady") + (isCordoned ? ",SchedulingDisabled" : ""),
      tone: !isReady ? .bad : isCordoned ? .warn : .good,
      detail: node.spec.taints.map { "\($0.key):\($0.effect)" }.joined(separator: ", "))
  }

  private static func workload(_ object: JSONValue) -> Summary {
    var summary: Summary
    switch object["kind"] {
    case "Job": summary = job(BatchV1.Job(object))
    case "CronJob":
      let spec = BatchV1.CronJob(object).spec
      summary =
        spec.suspend == true
        ? Summary(status: "Suspended", tone: .idle) : Summary(status: "Scheduled", tone: .good)
    case "DaemonSet":
      let status = AppsV1.DaemonSet(object).status
      summary = replicated(
        wanted: status.desiredNumberScheduled, ready: status.numberReady,
        updated: status.updatedNumberScheduled)
    default:
      // A StatefulSet has the same replica counts as a Deployment.
      let deployment = AppsV1.Deployment(object)
      summary = replicated(
        wanted: deployment.spec.replicas, ready: deployment.status.readyReplicas,
        updated: deployment.status.updatedReplicas)
      if deployment.status.conditions.contains(where: { $0.reason == "ProgressDeadlineExceeded" }) {
        (summary.status, summary.tone) = ("Stalled", .bad)
      }
    }
    if object.meta.isBeingDeleted { (summary.status, summary.tone) = ("Terminating", .idle) }
    let template =
      object.at("spec", "template") ?? object.at("spec", "jobTemplate", "spec", "template")
    summary.detail = CoreV1.Pod(template ?? [:]).spec.containers.map(\.image).joined(
      separator: ", ")
    return summary
  }

  private static func replicated(wanted: Int64?, ready: Int64?, updated: Int64?) -> Summary {
    let (wanted, ready, updated) = (wanted ?? 0, ready ?? 0, updated ?? 0)
    let (status, tone): (String, Tone) =
      if wanted == 0, ready == 0 {
        ("No replicas", .idle)
      } else if ready == wanted, updated >= wanted {
        ("Ready", .good)
      } else if ready == 0 {
        ("Unavailable", .bad)
      } else {
        ("Progressing", .warn)
      }
    return Summary(status: status, tone: tone, ready: "\(ready)/\(wanted)")
  }

  private static func job(_ job: BatchV1.Job) -> Summary {
    let met = job.status.conditions.filter { $0.status == "True" }.map(\.type)
    let outcomes: [(String, Tone)] = [("Failed", .bad), ("Complete", .idle), ("Suspended", .idle)]
    let (status, tone) = outcomes.first { met.contains($0.0) } ?? ("Running", .good)
    return Summary(
      status: status, tone: tone, ready: "\(job.status.succeeded ?? 0)/\(job.spec.completions ?? 1)"
    )
  }
}
