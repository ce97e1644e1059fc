import JSONDocument
import Keyspace
import KubernetesCore

/// A workload that wants pods, or an active pod that no built-in workload controls.
struct PodSource {
  static let resources: [GroupVersionResource] = [
    .deployments, .statefulSets, .daemonSets, .cronJobs, .jobs, .replicaSets,
    .replicationControllers, .pods,
  ]
  /// The kind and the service account of the controller that creates each resource's pods.
  private static let creators: [String: (kind: String, account: String)] = [
    "deployments.apps": ("ReplicaSet", "replicaset-controller"),
    "replicasets.apps": ("ReplicaSet", "replicaset-controller"),
    "statefulsets.apps": ("StatefulSet", "statefulset-controller"),
    "daemonsets.apps": ("DaemonSet", "daemon-set-controller"),
    "jobs.batch": ("Job", "job-controller"), "cronjobs.batch": ("Job", "job-controller"),
    "replicationcontrollers": ("ReplicationController", "replication-controller"),
  ]

  let subject: Subject
  let object: JSONValue
  let template: CoreV1.PodTemplateSpec
  /// The pods that it wants at one time, and those that its status counts.
  private(set) var desired: Int64 = 1
  private(set) var existing: Int64 = 0

  var spec: CoreV1.PodSpec { template.spec }
  var labels: JSONObject? { template.metadata.labelObject }
  var isPod: Bool { subject.resource == "pods" }
  /// The containers that run for as long as the pod does.
  var containers: [CoreV1.Container] {
    spec.containers + spec.initContainers.filter { $0.restartPolicy == "Always" }
  }
  var isBatch: Bool { subject.isOne(of: .jobs, .cronJobs) }
  /// In the host's network, `ClusterFirst` falls back to `Default`.
  var usesClusterDNS: Bool {
    spec.hostNetwork == true
      ? spec.dnsPolicy == "ClusterFirstWithHostNet" : !["Default", "None"].contains(spec.dnsPolicy)
  }
  var accountName: String { spec.serviceAccountName.isEmpty ? "default" : spec.serviceAccountName }
  /// The user that creates the pods.
  var creator: String {
    "system:serviceaccount:kube-system:" + (Self.creators[subject.resource]?.account ?? "default")
  }
  var claimTemplates: [CoreV1.PersistentVolumeClaim] {
    subject.isOne(of: .statefulSets) ? AppsV1.StatefulSet(object).spec.volumeClaimTemplates : []
  }

  /// Returns nil for an object that is idle, being deleted or part of another workload.
  init?(_ subject: Subject, _ object: JSONValue) {
    guard !object.meta.isBeingDeleted, !Self.isPart(of: object.meta.controller) else { return nil }
    (self.subject, self.object) = (subject, object)
    // The other workloads have their template and counts where a Deployment has them.
    let deployment = AppsV1.Deployment(object)
    switch subject.resource {
    case "pods":
      template = CoreV1.PodTemplateSpec(object)
      (desired, existing) = (CoreV1.Pod(object).isActive ? 1 : 0, 1)
    case "cronjobs.batch":
      let spec = BatchV1.CronJob(object).spec
      template = spec.jobTemplate.spec.template
      if spec.suspend == true { desired = 0 }
    case "jobs.batch":
      let job = BatchV1.Job(object)
      template = job.spec.template
      desired = job.hasEnded || job.spec.suspend == true ? 0 : 1
      existing = job.status.active ?? 0
    case "daemonsets.apps":
      let status = AppsV1.DaemonSet(object).status
      template = deployment.spec.template
      (desired, existing) = (status.desiredNumberScheduled ?? 1, status.currentNumberScheduled ?? 0)
    case _ where Self.creators[subject.resource] != nil:
      template = deployment.spec.template
      (desired, existing) = (deployment.spec.replicas ?? 1, deployment.status.replicas ?? 0)
    default: return nil
    }
    guard desired > 0, template.spec.isPresent else { return nil }
  }

  /// Whether an object with this controller is checked as a part of that workload.
  static func isPart(of controller: OwnerReference?) -> Bool {
    controller.map { creators[Subject($0, in: "").resource] != nil } ?? false
  }

  /// The pod that the controller would send to the API server next.
  var nextPod: CoreV1.Pod {
    var pod = CoreV1.Pod()
    (pod.apiVersion, pod.kind, pod.spec) = ("v1", "Pod", spec)
    pod.metadata.labels = template.metadata.labels
    pod.metadata.annotations = template.metadata.annotations
    pod.metadata.namespace = subject.namespace
    pod.metadata.name = subject.name.prefix(200) + "-next-pod"
    if let kind = Self.creators[subject.resource]?.kind, !object.meta.uid.isEmpty {
      let version = kind == "Job" ? "batch/v1" : kind == "ReplicationController" ? "v1" : "apps/v1"
      pod.metadata.ownerReferences = [
        OwnerReference(
          apiVersion: version, kind: kind, name: subject.name, uid: object.meta.uid,
          isController: true)
      ]
    } else if isPod {
      pod.metadata.ownerReferences = object.meta.ownerReferences
      (pod.spec.nodeName, pod.spec.ephemeralContainers) = ("", [])
    }
    for claim in claimTemplates.map(\.metadata.name) {
      var volume = CoreV1.Volume()
      volume.name = claim
      volume.persistentVolumeClaim.claimName = "\(claim)-\(subject.name)-0"
      pod.spec.volumes = pod.spec.volumes.filter { $0.name != claim } + [volume]
    }
    return pod
  }

  /// Returns the next pod once it is Ready.
  ///
  /// - Parameters:
  ///   - old: A pod whose name, node and generated labels it takes.
  ///   - earlier: The version of the workload that `old` belongs to.
  func readyPod(_ index: Int, replacing old: CoreV1.Pod?, of earlier: PodSource?) -> CoreV1.Pod {
    var pod = nextPod
    let owner = subject.name + (subject.isOne(of: .deployments) ? "-copy" : "")
    pod.metadata.name = old?.metadata.name ?? "\(subject.name)-copy-\(index)"
    pod.metadata.uid = "copy of " + pod.metadata.name
    pod.metadata.ownerReferences = [
      OwnerReference(
        apiVersion: subject.isOne(of: .jobs) ? "batch/v1" : "apps/v1",
        kind: Self.creators[subject.resource]?.kind ?? "", name: owner, uid: owner,
        isController: true)
    ]
    for (key, value) in old?.metadata.labels.dictionary ?? [:]
    where earlier?.template.metadata.labels[key] == nil && pod.metadata.labels[key] == nil {
      pod.metadata.labels[key] = value
    }
    pod.spec.nodeName = old?.spec.nodeName ?? pod.spec.nodeName
    pod.status = CoreV1.PodStatus([
      "phase": "Running", "conditions": [["type": "Ready", "status": "True"]],
    ])
    return pod
  }

  /// Whether a container declares the port; nil if none declares any.
  func declares(port: Int64) -> Bool? {
    let declared = containers.flatMap(\.ports).compactMap(\.containerPort)
    return declared.isEmpty ? nil : declared.contains(port)
  }

  /// Resolves a port's name through the containers.
  func number(of port: IntOrString) -> Int64? {
    guard case .string(let name) = port else { return port.json.intValue }
    return containers.flatMap(\.ports).first { $0.name == name }?.containerPort
  }

  /// Whether the pod was made from this workload. Its name begins with the workload's.
  func owns(_ pod: CoreV1.Pod) -> Bool {
    guard let owner = pod.metadata.controller, owner.kind == Self.creators[subject.resource]?.kind
    else { return false }
    guard subject.isOne(of: .deployments, .cronJobs) else { return owner.name == subject.name }
    // The ReplicaSet or Job in between adds one suffix to the name.
    return owner.name.hasPrefix(subject.name + "-")
      && !owner.name.dropFirst(subject.name.count + 1).contains("-")
  }
}
