import JSONDocument
import KubernetesCore
import KubernetesRules
import Testing

/// What keeps pods running, and what a kube-apiserver refuses of it: reasons and fields.
@Suite struct WorkloadRuleTests {
  private static let container: JSONValue = ["containers": [["name": "c", "image": "x:1"]]]
  private static let lasting: JSONValue = [
    "spec": [
      "selector": ["matchLabels": ["a": "b"]],
      "template": ["metadata": ["labels": ["a": "b"]], "spec": container],
    ]
  ]
  private static let job: JSONValue = [
    "spec": ["template": ["spec": MergePatch.apply(["restartPolicy": "Never"], to: container)]]
  ]

  /// What the objects of the tables are changes of.
  static let plain: [String: JSONValue] = [
    "Deployment": lasting, "ReplicaSet": lasting, "StatefulSet": lasting, "DaemonSet": lasting,
    "Job": job, "CronJob": ["spec": ["schedule": "* * * * *", "jobTemplate": job]],
    "Pod": ["spec": container],
  ]

  /// An object as the registry has it when it is judged.
  static func object(_ kind: String, _ changes: JSONValue...) throws -> JSONValue {
    var object: JSONValue = ["metadata": ["name": "w", "namespace": "n", "uid": "u"]]
    for change in [plain[kind] ?? [:]] + changes { object = MergePatch.apply(change, to: object) }
    object = try kept(object.text, kind)
    guard kind == "Job", object.at("spec", "manualSelector") != true else { return object }
    func fill(_ path: [String], _ value: String) {
      if object.at(path: path) == nil { object.set(.string(value), path: path[...]) }
    }
    for prefix in ["", "batch.kubernetes.io/"] {
      let labels = ["spec", "template", "metadata", "labels"]
      fill(labels + ["\(prefix)controller-uid"], "u")
      fill(labels + ["\(prefix)job-name"], object.at("metadata", "name")?.stringValue ?? "")
    }
    fill(["spec", "selector", "matchLabels", "batch.kubernetes.io/controller-uid"], "u")
    return object
  }

  static func causes(_ errors: [FieldError]) -> [String] {
    let prefix = "FieldValue"
    return Set(
      errors.map { error in
        let type = error.type.rawValue
        return "\(type.hasPrefix(prefix) ? type.dropFirst(prefix.count) : type[...]) \(error.field)"
      }
    ).sorted()
  }

  @Test(arguments: [workloads, jobs, others].flatMap(PodRuleTests.Case.parse))
  func creation(_ test: PodRuleTests.Case) throws {
    let space = try #require(test.text.firstIndex(of: " "))
    let kind = String(test.text[..<space])
    let object = try Self.object(kind, JSONValue(parsing: String(test.text[space...].dropFirst())))
    let errors = Validation.create(object, resource: try info(kind), allowsPrivileged: false)
    #expect(Self.causes(errors) == test.causes.sorted())
  }

  static let workloads = #"""
    Deployment {"spec":{"template":{"spec":{"containers":[{"name":"c","image":" x"}]}}}}
    → valid

    Deployment {"spec":{"template":null}}
    → Invalid spec.template.metadata.labels; Required spec.template.spec.containers

    Deployment {"spec":{"selector":null}}
    → Invalid spec.template.metadata.labels; Required spec.selector

    Deployment {"spec":{"selector":{"matchLabels":{"a b":"c"}}}}
    → Invalid spec.selector; Invalid spec.selector.matchLabels

    Deployment {"spec":{"template":{"metadata":{"annotations":{"controller.kubernetes.io/pod-deletion-cost":"x",
    "a b":"c"},"name":"A_","generateName":"x","finalizers":["x"]}}}}
    → Invalid spec.template.annotations;
    → Invalid spec.template.annotations[controller.kubernetes.io/pod-deletion-cost]

    Deployment {"spec":{"template":{"spec":{"containers":[{"name":"c","image":"x",
    "ports":[{"containerPort":1}]}],"hostNetwork":true}}}}
    → valid

    Deployment {"spec":{"template":{"spec":{"containers":[{"name":"c","image":"x",
    "ports":[{"containerPort":1,"hostPort":2}]}],"hostNetwork":true}}}}
    → Invalid spec.template.spec.containers[0].ports[0].hostPort

    Deployment {"spec":{"template":{"spec":{"ephemeralContainers":[{"name":"e","image":""}]}}}}
    → Forbidden spec.template.spec.ephemeralContainers;
    → Required spec.template.spec.ephemeralContainers[0].image

    Deployment {"spec":{"template":{"spec":{"restartPolicy":"X","activeDeadlineSeconds":0}}}}
    → Forbidden spec.template.spec.activeDeadlineSeconds;
    → Invalid spec.template.spec.activeDeadlineSeconds; NotSupported spec.template.spec.restartPolicy

    Deployment {"spec":{"replicas":-1,"minReadySeconds":-1,"revisionHistoryLimit":-1}}
    → Invalid spec.minReadySeconds; Invalid spec.replicas; Invalid spec.revisionHistoryLimit

    Deployment {"spec":{"template":{"spec":{"containers":[{"name":"c","image":"x",
    "securityContext":{"privileged":true}}]}}}}
    → Forbidden spec.template.spec.containers[0].securityContext.privileged

    Deployment {"spec":{"template":{"spec":{"volumes":[{"name":"v",
    "projected":{"sources":[{"serviceAccountToken":{"path":"x"}}]}}]}}}}
    → valid

    StatefulSet {"spec":{"selector":null}}
    → Invalid spec.template.metadata.labels; Required spec.selector

    StatefulSet {"spec":{"selector":{"matchLabels":{"a b":"c"}}}}
    → Invalid spec.selector; Invalid spec.selector.matchLabels

    StatefulSet {"metadata":{"name":"a.b"}}
    → Invalid metadata.name

    StatefulSet {"spec":{"replicas":-1,"minReadySeconds":-1,"revisionHistoryLimit":-1}}
    → Invalid spec.minReadySeconds; Invalid spec.replicas

    DaemonSet {"spec":{"selector":null}}
    → Invalid spec.template.metadata.labels

    DaemonSet {"spec":{"selector":{"matchLabels":{"a b":"c"}}}}
    → Invalid spec.selector.matchLabels

    DaemonSet {"spec":{"replicas":-1,"minReadySeconds":-1,"revisionHistoryLimit":-1}}
    → Invalid spec.minReadySeconds; Invalid spec.revisionHistoryLimit

    StatefulSet {"spec":{"podManagementPolicy":"","updateStrategy":{"type":"",
    "rollingUpdate":{"partition":-1}}}}
    → Invalid spec.updateStrategy.rollingUpdate.partition

    StatefulSet {"spec":{"updateStrategy":{"type":"OnDelete","rollingUpdate":{"partition":1}},
    "persistentVolumeClaimRetentionPolicy":{"whenDeleted":"x","whenScaled":""},
    "ordinals":{"start":-1},"serviceName":"A_"}}
    → Invalid spec.ordinals.start; Invalid spec.serviceName;
    → Invalid spec.updateStrategy.rollingUpdate;
    → NotSupported spec.persistentVolumeClaimRetentionPolicy.whenDeleted

    StatefulSet {"spec":{"template":{"spec":{"volumes":[{"name":"v","emptyDir":{}}]}},
    "volumeClaimTemplates":[{"metadata":{"name":"A_"},"spec":{}},{"metadata":{"name":"v",
    "labels":{"a b":"c"}},"spec":{"accessModes":["x"],"resources":{"requests":{"storage":"0"}}}},
    {"spec":{"accessModes":["ReadWriteOnce"],"resources":{"requests":{"storage":"1"}}}}]}}
    → Invalid spec.template.spec.volumes[0].name;
    → Invalid spec.volumeClaimTemplates[1].spec.resources[storage];
    → NotSupported spec.volumeClaimTemplates[1].spec.accessModes;
    → Required spec.template.spec.volumes[2].name;
    → Required spec.template.spec.volumes[2].persistentVolumeClaim.claimName;
    → Required spec.volumeClaimTemplates[0].spec.accessModes;
    → Required spec.volumeClaimTemplates[0].spec.resources[storage]

    DaemonSet {"spec":{"updateStrategy":{"type":"RollingUpdate","rollingUpdate":{"maxUnavailable":"x",
    "maxSurge":-1}}}}
    → Invalid spec.updateStrategy.rollingUpdate.maxSurge;
    → Invalid spec.updateStrategy.rollingUpdate.maxUnavailable

    DaemonSet {"spec":{"updateStrategy":{"type":"RollingUpdate","rollingUpdate":{"maxUnavailable":0,
    "maxSurge":"1%"}}}}
    → valid

    DaemonSet {"spec":{"updateStrategy":{"type":"x","rollingUpdate":{"maxUnavailable":0,
    "maxSurge":"1%"}}}}
    → NotSupported spec.updateStrategy

    Deployment {"spec":{"strategy":{"type":"RollingUpdate","rollingUpdate":{"maxUnavailable":"0%",
    "maxSurge":"0%"}}}}
    → Invalid spec.strategy.rollingUpdate.maxUnavailable

    Deployment {"spec":{"strategy":{"type":"RollingUpdate","rollingUpdate":{"maxUnavailable":"+1%",
    "maxSurge":"-1%"}}}}
    → Invalid spec.strategy.rollingUpdate.maxSurge; Invalid spec.strategy.rollingUpdate.maxUnavailable

    Deployment {"spec":{"strategy":{"type":"Recreate","rollingUpdate":{"maxUnavailable":"0%"}},
    "progressDeadlineSeconds":5,"minReadySeconds":5}}
    → Forbidden spec.strategy.rollingUpdate; Invalid spec.progressDeadlineSeconds

    Deployment {"spec":{"strategy":{"type":"x"},"progressDeadlineSeconds":0}}
    → Invalid spec.progressDeadlineSeconds; NotSupported spec.strategy

    Deployment {"spec":{"paused":true,"progressDeadlineSeconds":-1,"minReadySeconds":-5}}
    → Invalid spec.minReadySeconds; Invalid spec.progressDeadlineSeconds

    ReplicationController {"spec":{"template":{"metadata":{"labels":{"a":"b"}},
    "spec":{"containers":[{"name":"c","image":"x:1"}]}}}}
    → valid

    ReplicationController {"spec":{"selector":{"a":"b"}}}
    → Required spec.template

    ReplicationController {"spec":{"selector":{"a b":"b"},"replicas":-1,
    "template":{"metadata":{"labels":{"a":"b"}},"spec":{"containers":[{"name":"c","image":"x:1"}]}}}}
    → Invalid spec.replicas; Invalid spec.template.metadata.labels

    ReplicationController {"spec":{"selector":{"a":"c"},"replicas":-1,
    "template":{"metadata":{"labels":{"a":"b"}},"spec":{"containers":[{"name":"c","image":"x:1"}],
    "restartPolicy":"Never","activeDeadlineSeconds":5}}}}
    → Forbidden spec.template.spec.activeDeadlineSeconds; Invalid spec.replicas;
    → Invalid spec.template.metadata.labels; NotSupported spec.template.spec.restartPolicy

    ReplicationController {"spec":{}}
    → Required spec.selector; Required spec.template

    PodTemplate {}
    → Required template.spec.containers

    PodTemplate {"template":{"metadata":{"labels":{"a":"b"}},"spec":{"containers":[{"name":"c",
    "image":"x:1"}],"restartPolicy":"Never","activeDeadlineSeconds":5}}}
    → valid

    ControllerRevision {"revision":-1}
    → Invalid revision; Required data

    ControllerRevision {"revision":0,"data":null}
    → Required data

    PodDisruptionBudget {"spec":{"minAvailable":"x","selector":{"matchExpressions":[{"key":"",
    "operator":""}]},"unhealthyPodEvictionPolicy":""}}
    → Invalid spec.minAvailable; Invalid spec.selector.matchExpressions[0].key;
    → Invalid spec.selector.matchExpressions[0].operator;
    → NotSupported spec.unhealthyPodEvictionPolicy

    PodDisruptionBudget {"spec":{"minAvailable":"","maxUnavailable":"150%"}}
    → Invalid spec; Invalid spec.maxUnavailable; Invalid spec.minAvailable
    """#
}
