/// What is asked of other kinds, in the form of `workloads`.
extension WorkloadRuleTests {
  static let others = #"""
    ConfigMap {"metadata":{"finalizers":["orphan","foregroundDeletion"]}}
    → Invalid metadata.finalizers

    ConfigMap {"metadata":{"ownerReferences":[{"apiVersion":"a/b/c","kind":"K","name":"o","uid":"u"}]}}
    → Invalid metadata.ownerReferences.apiVersion

    ConfigMap {"metadata":{"ownerReferences":[{"apiVersion":"apps/","kind":"K","name":"o","uid":"u"}]}}
    → Invalid metadata.ownerReferences.apiVersion

    ConfigMap {"metadata":{"ownerReferences":[{"apiVersion":"/v1","kind":"K","name":"o","uid":"u"}]}}
    → valid

    PodDisruptionBudget {"metadata":{"name":"A_b"}}
    → valid

    CSIDriver {"metadata":{"name":"A.example.com"}}
    → Invalid metadata.name

    CSIDriver {"metadata":{"name":"aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"}}
    → valid

    CronJob {"metadata":{"generateName":"aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"}}
    → valid

    Namespace {"metadata":{"name":"-a-x7k2p","generateName":"-a-"}}
    → Invalid metadata.generateName; Invalid metadata.name

    Secret {"type":"kubernetes.io/dockerconfigjson","stringData":{".dockerconfigjson":"[]"}}
    → Invalid data[.dockerconfigjson]

    Secret {"type":"kubernetes.io/dockercfg","stringData":{".dockercfg":"null"}}
    → valid

    Job {"spec":{"template":{"metadata":{"labels":{"a b":"c"}}}}}
    → Invalid metadata.labels; Invalid spec.template.labels

    Job {"metadata":{"labels":{"a":"b"}},"spec":{"template":{"metadata":{"labels":{"a b":"c"}}}}}
    → Invalid spec.template.labels

    Job {"spec":{"template":{"spec":{"restartPolicy":"Always"}},"podFailurePolicy":{"rules":[]}}}
    → Required spec.template.spec.restartPolicy

    Deployment {"spec":{"strategy":{"rollingUpdate":{"maxSurge":"10","maxUnavailable":0}}}}
    → Invalid spec.strategy.rollingUpdate.maxSurge

    DaemonSet {"spec":{"updateStrategy":{"rollingUpdate":{"maxSurge":"10","maxUnavailable":0}}}}
    → Invalid spec.updateStrategy.rollingUpdate.maxSurge

    EndpointSlice {"addressType":"FQDN","endpoints":[{"addresses":["a.example.com."]}]}
    → valid

    EndpointSlice {"addressType":"FQDN","endpoints":[{"addresses":["a","A.b","a..b"]}]}
    → Invalid endpoints[0].addresses[0]; Invalid endpoints[0].addresses[1];
    → Invalid endpoints[0].addresses[2]

    EndpointSlice {"addressType":"FQDN","endpoints":[{"addresses":[""]}]}
    → Required endpoints[0].addresses[0]

    PersistentVolume {"metadata":{"annotations":{"volume.beta.kubernetes.io/mount-options":"x"}},
    "spec":{"capacity":{"storage":"1"},"accessModes":["ReadWriteOnce"],"hostPath":{"path":"/x"}}}
    → Forbidden metadata.annotations.volume.beta.kubernetes.io/mount-options

    PersistentVolume {"metadata":{"annotations":{"volume.beta.kubernetes.io/mount-options":"x"}},
    "spec":{"capacity":{"storage":"1"},"accessModes":["ReadWriteOnce"],
    "nfs":{"server":"s","path":"/x"}}}
    → valid

    PriorityLevelConfiguration {"metadata":{"name":"a"},"spec":{"type":"Exempt"}}
    → Invalid spec.type

    ValidatingAdmissionPolicy {"spec":{"matchConstraints":{"resourceRules":[{"apiGroups":["a"],
    "apiVersions":["v1"],"operations":["CREATE"],"resources":["b"]}]},
    "validations":[{"expression":"true"}],"variables":[{"name":"namespace","expression":"1"},
    {"name":"_a1","expression":"1"}]}}
    → Invalid spec.variables[0].name
    """#
}
