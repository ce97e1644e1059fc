import Testing

/// Kinds that extend the API or hand out devices, and what a kube-apiserver refuses of them: reasons
/// and fields.
@Suite struct ExtensionRuleTests {
  @Test(arguments: PodRuleTests.Case.parse(admission + devices + others))
  func creation(_ test: PodRuleTests.Case) throws {
    try WorkloadRuleTests().creation(test)
  }

  static let admission = #"""
    ValidatingWebhookConfiguration {"webhooks":[{"name":"a.b.c","clientConfig":{"service":{"name":"s"}},
    "failurePolicy":"","sideEffects":"None","admissionReviewVersions":["v1"],"rules":[{"operations":["CREATE"],
    "apiGroups":[""],"apiVersions":["v1"],"resources":["a/*","a/b","*","c"]}]}]}
    → NotSupported webhooks[0].failurePolicy; Required webhooks[0].clientConfig.service.name;
    → Invalid webhooks[0].rules[0].resources; Invalid webhooks[0].rules[0].resources[1]

    MutatingWebhookConfiguration {"webhooks":[{"name":"a.b.c","clientConfig":{"url":"https://x"},
    "sideEffects":"","admissionReviewVersions":["v1"]}]}
    → NotSupported webhooks[0].sideEffects

    ValidatingAdmissionPolicyBinding {"spec":{"policyName":"p","validationActions":[],
    "paramRef":{"name":"a","selector":{},"parameterNotFoundAction":"X"}}}
    → Forbidden spec.paramRef.name; Forbidden spec.paramRef.selector;
    → NotSupported spec.paramRef.parameterNotFoundAction; Required spec.validationActions

    MutatingAdmissionPolicy {"spec":{"matchConstraints":{"resourceRules":[{"apiGroups":["x"],
    "apiVersions":["v1"],"operations":["DELETE"],"resources":["w"]}]},"reinvocationPolicy":"Never",
    "mutations":[{"patchType":"JSONPatch","jsonPatch":{"expression":"[]"}}]}}
    → NotSupported spec.matchConstraints.resourceRules.operations;
    → Invalid spec.mutations[0].jsonPatch.expression


    """#

  static let devices = #"""
    DeviceClass {"spec":{"extendedResourceName":"abc"}}
    → Invalid spec.extendedResourceName

    ResourceClaim {"spec":{"devices":{"requests":[{"name":"a"},{"name":"a","exactly":{"deviceClassName":"c",
    "tolerations":[{"operator":"Exists","value":"x"},{}]}}],"constraints":[{"distinctAttribute":"x"},{}]}}}
    → Required spec.devices.requests[0]; Duplicate spec.devices.requests[1];
    → Invalid spec.devices.requests[1].exactly.tolerations[0].value;
    → Invalid spec.devices.constraints[0].distinctAttribute; Required spec.devices.constraints[1]

    ResourceClaimTemplate {"spec":{"metadata":{"name":"x","uid":"u","labels":{"a":"b"}},"spec":{}}}
    → Forbidden spec.metadata.name; Forbidden spec.metadata.uID

    ResourceSlice {"spec":{"driver":"d.x","pool":{"name":"p","generation":1,"resourceSliceCount":1},
    "nodeName":"n","devices":[{"name":"a","attributes":{"v":{"version":"1"}},"allowMultipleAllocations":true,
    "capacity":{"c":{"value":"10","requestPolicy":{"default":"5","validRange":{"min":"1","max":"9","step":"3"}}}},
    "taints":[{"key":"k"}],"nodeName":"x"}]}}
    → Invalid spec.devices[0]; Invalid spec.devices[0].attributes[v].version;
    → Invalid spec.devices[0].capacity[c].requestPolicy.validRange.step;
    → Required spec.devices[0].taints[0].effect

    ResourceSlice {"spec":{"driver":"d.x","pool":{"name":"p","generation":1,"resourceSliceCount":1},
    "nodeName":"n","devices":[{"name":"a","attributes":{"a-b":{"bool":true}},"capacity":{"/c":{"value":"1"}}}]}}
    → Invalid spec.devices[0].attributes; Invalid spec.devices[0].capacity

    ResourceSlice {"spec":{"driver":"d.x","pool":{"name":"p","generation":1,"resourceSliceCount":1},
    "perDeviceNodeSelection":false,"sharedCounters":[{"name":"s","counters":{"a":{}}}],"devices":[{"name":"a"}]}}
    → Invalid spec; Required spec; Invalid spec.perDeviceNodeSelection


    """#

  static let others = #"""
    PodGroup {"spec":{"schedulingPolicy":{},"podGroupTemplateRef":{}}}
    → Invalid spec.schedulingPolicy; Invalid spec.podGroupTemplateRef

    PodGroup {"spec":{"schedulingPolicy":{"gang":{"minCount":-1}},
    "podGroupTemplateRef":{"workload":{"workloadName":"A"}}}}
    → Invalid spec.schedulingPolicy.gang.minCount; Invalid spec.podGroupTemplateRef.workload.workloadName;
    → Required spec.podGroupTemplateRef.workload.podGroupTemplateName

    Workload {"spec":{"controllerRef":{"apiGroup":"_","kind":"a/b"}}}
    → Invalid spec.controllerRef.apiGroup; Invalid spec.controllerRef.kind;
    → Required spec.controllerRef.name; Required spec.podGroupTemplates

    Workload {"spec":{"podGroupTemplates":[{"name":"a","schedulingPolicy":{"basic":{}}},
    {"name":"a","schedulingPolicy":{"gang":{}}},{"name":"a.b","schedulingPolicy":{"basic":{},"gang":{}}}]}}
    → Duplicate spec.podGroupTemplates[1]; Required spec.podGroupTemplates[1].schedulingPolicy.gang.minCount;
    → Invalid spec.podGroupTemplates[2].name; Invalid spec.podGroupTemplates[2].schedulingPolicy

    Pod {"spec":{"containers":[{"name":"c","image":"i"}],"schedulingGroup":{"podGroupName":"A"}}}
    → Invalid spec.schedulingGroup.podGroupName

    PriorityClass {"value":1,"preemptionPolicy":""}
    → Required preemptionPolicy

    RuntimeClass {"handler":"h","scheduling":{"tolerations":[{"key":"a"},{"key":"a"}]}}
    → Duplicate scheduling.tolerations[1]

    RuntimeClass {"handler":"h","scheduling":{"tolerations":[{"operator":"Equal"}]}}
    → Invalid scheduling.tolerations[0].operator

    CSIDriver {"spec":{"attachRequired":true,"podInfoOnMount":false,"storageCapacity":false,"fsGroupPolicy":"File",
    "serviceAccountTokenInSecrets":true}}
    → Invalid spec.serviceAccountTokenInSecrets

    APIService {"metadata":{"name":"v2."},"spec":{"version":"v2","groupPriorityMinimum":1,"versionPriority":1}}
    → Required spec.group

    ControllerRevision {"data":"x","revision":1}
    → Required data

    Lease {"metadata":{"finalizers":["x"]}}
    → valid

    Lease {"metadata":{"generateName":"A_"}}
    → Invalid metadata.generateName
    """#

  @Test(arguments: ChangeRuleTests.Change.parse(statuses))
  func change(_ test: ChangeRuleTests.Change) throws {
    try ChangeRuleTests().change(test)
  }

  static let statuses = #"""
    ResourceClaim/status {"spec":{"devices":{"requests":[{"name":"a","exactly":{"deviceClassName":"c"}}]}}}
    ~ {"status":{"allocation":{"devices":{"results":[{"request":"a","driver":"d","pool":"p","device":"v"}]}},"reservedFor":[{"resource":"pods","name":"p","uid":"u"}]}} → valid
    ~ {"status":{"reservedFor":[{"resource":"pods","name":"p","uid":"u"}]}} → Forbidden status.reservedFor
    ~ {"status":{"allocation":{"devices":{"results":[{"request":"z","driver":"d","pool":"p","device":"v"}]}},"devices":[{"driver":"d","pool":"p","device":"w"}]}} → Invalid status.allocation.devices.results[0].request; Invalid status.devices[0]

    APIService/status {"spec":{"group":"x.y","version":"v1","groupPriorityMinimum":1,"versionPriority":1}}
    ~ {"status":{"conditions":[{"type":"a","status":"X"}]}} → NotSupported status.conditions[0].status

    CustomResourceDefinition/status {"spec":{"group":"x.y","names":{"plural":"as","kind":"A"},"scope":"Cluster","versions":[{"name":"v1","served":true,"storage":true}]}}
    ~ {"status":{"acceptedNames":{"plural":"A_","kind":"A"},"storedVersions":["v9"]}} → Invalid status.acceptedNames.plural
    """#
}
