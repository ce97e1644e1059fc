import KubernetesClient
import KubernetesCore

/// An event about a pod or one of its containers.
struct PodEvent: Sendable, Hashable {
  var kind: RecordedEvent.Kind
  var reason: String
  var message: String
  var container: String?

  init(_ kind: RecordedEvent.Kind, _ reason: String, _ message: String, container: String? = nil) {
    (self.kind, self.reason, self.message, self.container) = (kind, reason, message, container)
  }
}

/// Records events about pods. Never blocks.
struct PodEvents: Sendable {
  var recorder: EventRecorder

  func note(_ pod: PodSpecification, _ reason: String, _ message: String, container: String? = nil)
  {
    record(PodEvent(.normal, reason, message, container: container), about: pod)
  }

  func warn(_ pod: PodSpecification, _ reason: String, _ message: String, container: String? = nil)
  {
    record(PodEvent(.warning, reason, message, container: container), about: pod)
  }

  func record(_ event: PodEvent, about pod: PodSpecification) {
    var reference = ObjectReference(apiVersion: "v1", kind: "Pod", object: pod.view.json)
    if let name = event.container {
      let list =
        switch pod.container(named: name)?.role {
        case .initial, .sidecar: "initContainers"
        case .ephemeral: "ephemeralContainers"
        default: "containers"
        }
      reference.fieldPath = "spec.\(list){\(name)}"
    }
    recorder.record(about: reference, event.kind, reason: event.reason, message: event.message)
  }
}
