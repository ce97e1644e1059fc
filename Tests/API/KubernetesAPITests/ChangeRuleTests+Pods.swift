/// What can be changed of pods.
extension ChangeRuleTests {
  static let pods = #"""
    Pod {"spec":{"tolerations":[{"key":"a","operator":"Exists","effect":"NoExecute","tolerationSeconds":5}],"activeDeadlineSeconds":100,"initContainers":[{"name":"i","image":"x:1"}]}}
    ~ {"spec":{"activeDeadlineSeconds":101}} → Invalid spec.activeDeadlineSeconds
    ~ {"spec":{"activeDeadlineSeconds":null}} → Invalid spec.activeDeadlineSeconds
    ~ {"spec":{"activeDeadlineSeconds":0}} → Invalid spec.activeDeadlineSeconds
    ~ {"spec":{"activeDeadlineSeconds":-1}} → Invalid spec.activeDeadlineSeconds
    ~ {"spec":{"activeDeadlineSeconds":50}} → valid
    ~ {"spec":{"tolerations":[]}} → Forbidden spec.tolerations
    ~ {"spec":{"tolerations":[{"key":"a","operator":"Exists","effect":"NoExecute","tolerationSeconds":5},{"key":"b","operator":"Exists"}]}} → valid
    ~ {"spec":{"tolerations":[{"key":"a","operator":"Exists","effect":"NoExecute","tolerationSeconds":9}]}} → valid
    ~ {"spec":{"tolerations":[{"key":"a","operator":"Exists","effect":"NoExecute","tolerationSeconds":null}]}} → valid
    ~ {"spec":{"tolerations":[{"key":"a b","operator":"Exists"},{"key":"a","operator":"Exists","effect":"NoExecute","tolerationSeconds":5}]}} → Invalid spec.tolerations[0].key
    ~ {"spec":{"terminationGracePeriodSeconds":1}} → Forbidden spec
    ~ {"spec":{"terminationGracePeriodSeconds":-1}} → Forbidden spec
    ~ {"spec":{"nodeName":"x"}} → Forbidden spec
    ~ {"spec":{"hostname":"x"}} → Forbidden spec
    ~ {"spec":{"nodeSelector":{"a":"b"}}} → Forbidden spec
    ~ {"spec":{"schedulingGates":[{"name":"a"}]}} → Forbidden spec.schedulingGates[0].name
    ~ {"spec":{"containers":[]}} → Forbidden spec.containers; Required spec.containers
    ~ {"spec":{"containers":[{"name":"c","image":"x:1"},{"name":"d","image":"x:1"}]}} → Forbidden spec.containers
    ~ {"spec":{"initContainers":[{"name":"i","image":""}]}} → Required spec.initContainers[0].image
    ~ {"spec":{"initContainers":[]}} → Forbidden spec.initContainers
    ~ {"spec":{"ephemeralContainers":[{"name":"e","image":"x"}]}} → Forbidden spec
    ~ {"spec":{"restartPolicy":"X"}} → Forbidden spec; NotSupported spec.restartPolicy
    ~ {"spec":{"priority":5}} → Forbidden spec
    ~ {"metadata":{"labels":{"a":"b"}}} → valid
    ~ {"metadata":{"annotations":{"a":"b"}}} → valid
    ~ {"metadata":{"annotations":{"container.apparmor.security.beta.kubernetes.io/c":"runtime/default"}}} → Forbidden metadata.annotations[container.apparmor.security.beta.kubernetes.io/c]
    ~ {"metadata":{"annotations":{"controller.kubernetes.io/pod-deletion-cost":"x"}}} → Invalid metadata.annotations[controller.kubernetes.io/pod-deletion-cost]
    ~ {"spec":{"serviceAccountName":"x","serviceAccount":"x"}} → Forbidden spec
    ~ {"spec":{"containers":null}} → Forbidden spec.containers; Required spec.containers
    ~ {"spec":null} → Forbidden spec.containers; Required spec.containers

    Pod {"spec":{"schedulingGates":[{"name":"g"},{"name":"h"}],"nodeSelector":{"a":"b"},"affinity":{"nodeAffinity":{"requiredDuringSchedulingIgnoredDuringExecution":{"nodeSelectorTerms":[{"matchExpressions":[{"key":"a","operator":"In","values":["b"]}]},{"matchExpressions":[{"key":"x","operator":"In","values":["y"]}]}]}}}}}
    ~ {"spec":{"schedulingGates":[{"name":"g"}]}} → valid
    ~ {"spec":{"schedulingGates":[]}} → valid
    ~ {"spec":{"schedulingGates":[{"name":"z"}]}} → Forbidden spec.schedulingGates[0].name
    ~ {"spec":{"schedulingGates":[{"name":"z"},{"name":"z"}]}} → Duplicate spec.schedulingGates[1]; Forbidden spec.schedulingGates[1].name
    ~ {"spec":{"preemptionPolicy":""}} → Forbidden spec; Required spec.preemptionPolicy
    ~ {"spec":{"nodeSelector":{"a":"b","c":"d"}}} → valid
    ~ {"spec":{"nodeSelector":{"a":"c"}}} → Invalid spec.nodeSelector
    ~ {"spec":{"nodeSelector":{"a":null}}} → Invalid spec.nodeSelector
    ~ {"spec":{"nodeName":"x"}} → Forbidden spec
    ~ {"spec":{"affinity":{"nodeAffinity":{"requiredDuringSchedulingIgnoredDuringExecution":{"nodeSelectorTerms":[{"matchExpressions":[{"key":"a","operator":"In","values":["b"]},{"key":"c","operator":"In","values":["d"]}]},{"matchExpressions":[{"key":"x","operator":"In","values":["y"]}]}]}}}}} → valid
    ~ {"spec":{"affinity":{"nodeAffinity":{"requiredDuringSchedulingIgnoredDuringExecution":{"nodeSelectorTerms":[{"matchExpressions":[{"key":"a","operator":"In","values":["c"]}]},{"matchExpressions":[{"key":"x","operator":"In","values":["y"]}]}]}}}}} → Invalid spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms[0]
    ~ {"spec":{"affinity":{"nodeAffinity":{"requiredDuringSchedulingIgnoredDuringExecution":{"nodeSelectorTerms":[{"matchExpressions":[{"key":"a","operator":"In","values":["b"]}]}]}}}}} → Invalid spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms
    ~ {"spec":{"affinity":null}} → Invalid spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms
    ~ {"spec":{"affinity":{"nodeAffinity":{"requiredDuringSchedulingIgnoredDuringExecution":{"nodeSelectorTerms":[{"matchExpressions":[{"key":"a","operator":"In","values":["b"]}]},{"matchExpressions":[{"key":"x","operator":"In","values":["y"]}]}]},"preferredDuringSchedulingIgnoredDuringExecution":[{"weight":1,"preference":{"matchExpressions":[{"key":"q","operator":"In","values":["r"]}]}}]}}}} → valid
    ~ {"spec":{"tolerations":[{"key":"b","operator":"Exists"}]}} → valid
    ~ {"spec":{"affinity":{"podAffinity":{}}}} → Forbidden spec
    ~ {"spec":{"hostname":"a"}} → Forbidden spec

    Pod {"spec":{"schedulingGates":[{"name":"g"}]}}
    ~ {"spec":{"affinity":{"nodeAffinity":{"requiredDuringSchedulingIgnoredDuringExecution":{"nodeSelectorTerms":[{"matchExpressions":[{"key":"a","operator":"In","values":["b"]}]}]}}}}} → valid
    ~ {"spec":{"affinity":{"nodeAffinity":{"requiredDuringSchedulingIgnoredDuringExecution":{"nodeSelectorTerms":[]}}}}} → Required spec.affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms
    ~ {"spec":{"affinity":{"podAffinity":{}}}} → Forbidden spec
    ~ {"spec":{"nodeSelector":{"a":"b"}}} → valid

    Pod {"spec":{"terminationGracePeriodSeconds":-5}}
    ~ {"spec":{"terminationGracePeriodSeconds":1}} → valid

    Pod/ephemeralcontainers {"spec":{"volumes":[{"name":"v","emptyDir":{}}],"initContainers":[{"name":"i","image":"x:1"}]}}
    ~ {"spec":{"ephemeralContainers":[{"name":"e","image":"x"}]}} → valid
    ~ {"spec":{"ephemeralContainers":[{"name":"","image":"x"}]}} → Required spec.ephemeralContainers[0].name
    ~ {"spec":{"ephemeralContainers":[{"name":"e","image":""}]}} → Required spec.ephemeralContainers[0].image
    ~ {"spec":{"ephemeralContainers":[{"name":"e","image":" x"}]}} → Invalid spec.ephemeralContainers[0].image
    ~ {"spec":{"ephemeralContainers":[{"name":"c","image":"x"}]}} → Duplicate spec.ephemeralContainers[0].name
    ~ {"spec":{"ephemeralContainers":[{"name":"i","image":"x"}]}} → Duplicate spec.ephemeralContainers[0].name
    ~ {"spec":{"ephemeralContainers":[{"name":"e","image":"x","targetContainerName":"zz"}]}} → NotFound spec.ephemeralContainers[0].targetContainerName
    ~ {"spec":{"ephemeralContainers":[{"name":"e","image":"x","targetContainerName":"i"}]}} → valid
    ~ {"spec":{"ephemeralContainers":[{"name":"e","image":"x","ports":[]}]}} → Forbidden spec.ephemeralContainers[0].ports
    ~ {"spec":{"ephemeralContainers":[{"name":"e","image":"x","lifecycle":{}}]}} → Forbidden spec.ephemeralContainers[0].lifecycle
    ~ {"spec":{"ephemeralContainers":[{"name":"e","image":"x","ports":[{"containerPort":1}]}]}} → Forbidden spec.ephemeralContainers[0].ports
    ~ {"spec":{"ephemeralContainers":[{"name":"e","image":"x","lifecycle":{"preStop":{"exec":{"command":["a"]}}}}]}} → Forbidden spec.ephemeralContainers[0].lifecycle
    ~ {"spec":{"ephemeralContainers":[{"name":"e","image":"x","livenessProbe":{"exec":{"command":["a"]}}}]}} → Forbidden spec.ephemeralContainers[0].livenessProbe
    ~ {"spec":{"ephemeralContainers":[{"name":"e","image":"x","resources":{"limits":{"cpu":"1"}}}]}} → Forbidden spec.ephemeralContainers[0].resources
    ~ {"spec":{"ephemeralContainers":[{"name":"e","image":"x","resizePolicy":[{"resourceName":"cpu","restartPolicy":"NotRequired"}]}]}} → Forbidden spec.ephemeralContainers[0].resizePolicy
    ~ {"spec":{"ephemeralContainers":[{"name":"e","image":"x","restartPolicy":"Always"}]}} → Forbidden spec.ephemeralContainers[0].restartPolicy
    ~ {"spec":{"ephemeralContainers":[{"name":"e","image":"x","restartPolicy":"X"}]}} → Forbidden spec.ephemeralContainers[0].restartPolicy
    ~ {"spec":{"ephemeralContainers":[{"name":"e","image":"x","restartPolicyRules":[]}]}} → Forbidden spec.ephemeralContainers[0].restartPolicyRules
    ~ {"spec":{"ephemeralContainers":[{"name":"e","image":"x","volumeMounts":[{"name":"v","mountPath":"/a","subPath":"b"}]}]}} → Forbidden spec.ephemeralContainers[0].volumeMounts[0].subPath
    ~ {"spec":{"ephemeralContainers":[{"name":"e","image":"x","volumeMounts":[{"name":"v","mountPath":"/a","subPathExpr":"b"}]}]}} → Forbidden spec.ephemeralContainers[0].volumeMounts[0].subPathExpr
    ~ {"spec":{"ephemeralContainers":[{"name":"e","image":"x","volumeMounts":[{"name":"w","mountPath":"/a"}]}]}} → NotFound spec.ephemeralContainers[0].volumeMounts[0].name
    ~ {"spec":{"ephemeralContainers":[{"name":"e","image":"x","volumeDevices":[{"name":"v","devicePath":"/a"}]}]}} → Invalid spec.ephemeralContainers[0].volumeDevices[0].name
    ~ {"spec":{"ephemeralContainers":[{"name":"e","image":"x","securityContext":{"privileged":true}}]}} → Forbidden spec.ephemeralContainers[0].securityContext.privileged
    ~ {"spec":{"ephemeralContainers":[{"name":"e","image":"x","env":[{"name":""}]}]}} → Required spec.ephemeralContainers[0].env[0].name
    ~ {"spec":{"ephemeralContainers":[{"name":"e","image":"x","imagePullPolicy":"x"}]}} → NotSupported spec.ephemeralContainers[0].imagePullPolicy
    ~ {"spec":{"ephemeralContainers":[{"name":"e","image":"x","workingDir":"a","stdin":true,"tty":true,"stdinOnce":true,"command":["a"],"args":["b"],"terminationMessagePath":"x","terminationMessagePolicy":"File"}]}} → valid

    Pod/status {"spec":{"initContainers":[{"name":"i","image":"x:1"},{"name":"s","image":"x","restartPolicy":"Always"}]}}
    ~ {"status":{"qosClass":"Guaranteed"}} → Invalid status.qosClass
    ~ {"status":{"conditions":[{"type":"","status":"x"}]}} → Invalid status.conditions[0].Type
    ~ {"status":{"conditions":[{"type":"a","status":""},{"type":"a","status":"True"}]}} → valid
    ~ {"status":{"podIPs":[{"ip":"1.2.3.4"}]}} → valid
    ~ {"status":{"podIPs":[{"ip":"1.2.3.4"},{"ip":"1.2.3.5"}]}} → Invalid status.podIPs
    ~ {"status":{"podIPs":[{"ip":"1.2.3.4"},{"ip":"::1"},{"ip":"::1"}]}} → Invalid status.podIPs
    ~ {"status":{"podIPs":[{"ip":"x"}]}} → Invalid status.podIPs[0]
    ~ {"status":{"podIPs":[{"ip":"x"},{"ip":"::1"}]}} → InternalError status.podIPs; Invalid status.podIPs; Invalid status.podIPs[0]
    ~ {"status":{"conditions":[{"type":"A","status":"True","observedGeneration":-1}]}} → Invalid status.conditions[0].observedGeneration
    ~ {"status":{"hostIPs":[{"ip":"x"}]}} → Invalid status.hostIPs[0]; Invalid status.hostIPs[0].ip
    ~ {"status":{"hostIP":"1.2.3.4","hostIPs":[{"ip":"1.2.3.5"}]}} → Invalid status.hostIPs[0].ip
    ~ {"status":{"hostIPs":[{"ip":"1.2.3.4"}]}} → Invalid status.hostIPs[0].ip
    ~ {"status":{"hostIP":"1.2.3.4","hostIPs":[{"ip":"1.2.3.4"},{"ip":"1.2.3.6"},{"ip":"::1"}]}} → Invalid status.hostIPs
    ~ {"status":{"nominatedNodeName":"A_"}} → Invalid status.nominatedNodeName
    ~ {"status":{"resourceClaimStatuses":[{"name":"a","resourceClaimName":"b"}]}} → Invalid status.resourceClaimStatuses[0].name
    ~ {"status":{"observedGeneration":-1}} → Invalid status.observedGeneration
    ~ {"status":{"containerStatuses":[{"name":"c","image":"x","imageID":"","ready":false,"restartCount":0,"state":{"terminated":{"exitCode":1}}}]}} → valid
    ~ {"status":{"containerStatuses":[{"name":"c","image":"x","imageID":"","ready":false,"restartCount":0,"allocatedResources":{"cpu":"-1"}}]}} → valid
    ~ {"status":{"containerStatuses":[{"name":"c","image":"x","imageID":"","ready":false,"restartCount":0,"user":{"linux":{"uid":-1,"gid":-1,"supplementalGroups":[-1]}}}]}} → Invalid status.containerStatuses[0].user.linux.gid; Invalid status.containerStatuses[0].user.linux.supplementalGroups[0]; Invalid status.containerStatuses[0].user.linux.uid
    ~ {"status":{"containerStatuses":[{"name":"c","image":"x","imageID":"","ready":false,"restartCount":0,"allocatedResourcesStatus":[{"name":"claim:a","resources":[{"resourceID":"x","health":"y"},{"resourceID":"x"}]},{"name":"cpu"}]}]}} → Duplicate status.containerStatuses[0].allocatedResourcesStatus[0].resources[1].resourceID; Invalid status.containerStatuses[0].allocatedResourcesStatus[0].name; Invalid status.containerStatuses[0].allocatedResourcesStatus[1].name; NotSupported status.containerStatuses[0].allocatedResourcesStatus[0].resources[0].health; NotSupported status.containerStatuses[0].allocatedResourcesStatus[0].resources[1].health
    ~ {"status":{"allocatedResources":{"cpu":"1"},"resources":{"limits":{"cpu":"1"}}}} → valid

    Pod/status {"spec":{"restartPolicy":"Never"},"status":{"containerStatuses":[{"name":"c","image":"x","imageID":"","ready":false,"restartCount":0,"state":{"terminated":{"exitCode":1}}}]}}
    ~ {"status":{"containerStatuses":[{"name":"c","image":"x","imageID":"","ready":false,"restartCount":0,"state":{"running":{}}}]}} → Forbidden status.containerStatuses[0].state
    ~ {"status":{"containerStatuses":[{"name":"c","image":"x","imageID":"","ready":false,"restartCount":0,"state":{"terminated":{"exitCode":2}}}]}} → valid
    ~ {"status":{"phase":"Running","containerStatuses":[]}} → valid

    Pod/status {"spec":{"restartPolicy":"OnFailure"},"status":{"containerStatuses":[{"name":"c","image":"x","imageID":"","ready":false,"restartCount":0,"state":{"terminated":{"exitCode":0}}}]}}
    ~ {"status":{"containerStatuses":[{"name":"c","image":"x","imageID":"","ready":false,"restartCount":0,"state":{"running":{}}}]}} → Forbidden status.containerStatuses[0].state
    ~ {"status":{"containerStatuses":[{"name":"c","image":"x","imageID":"","ready":false,"restartCount":0,"state":{"terminated":{"exitCode":2}}}]}} → valid

    Pod/status {"spec":{"restartPolicy":"Never","initContainers":[{"name":"i","image":"x:1"},{"name":"s","image":"x","restartPolicy":"Always"}]},"status":{"initContainerStatuses":[{"name":"i","image":"x","imageID":"","ready":false,"restartCount":0,"state":{"terminated":{"exitCode":1}}}]}}
    ~ {"status":{"initContainerStatuses":[{"name":"i","image":"x","imageID":"","ready":false,"restartCount":0,"state":{"running":{}}}]}} → Forbidden status.initContainerStatuses[0].state

    Pod/status {"status":{"containerStatuses":[{"name":"c","image":"x","imageID":"","ready":false,"restartCount":0,"state":{"terminated":{"exitCode":1}}}]}}
    ~ {"status":{"containerStatuses":[{"name":"c","image":"x","imageID":"","ready":false,"restartCount":0,"state":{"running":{}}}]}} → valid

    Pod/resize {"spec":{"containers":[{"name":"c","image":"x:1","resources":{"requests":{"cpu":"1","memory":"1Gi"},"limits":{"cpu":"2","memory":"2Gi"}}}]}}
    ~ {"spec":{"containers":[{"name":"c","image":"x:1","resources":{"requests":{"cpu":"1500m","memory":"1Gi"},"limits":{"cpu":"2","memory":"2Gi"}}}]}} → valid
    ~ {"spec":{"containers":[{"name":"c","image":"x:1","resources":{"requests":{"cpu":"3","memory":"1Gi"},"limits":{"cpu":"2","memory":"2Gi"}}}]}} → Invalid spec.containers[0].resources.requests
    ~ {"spec":{"containers":[{"name":"c","image":"x:1","resources":{"requests":{"cpu":"1"},"limits":{"cpu":"2","memory":"2Gi"}}}]}} → valid
    ~ {"spec":{"containers":[{"name":"c","image":"x:1","resources":{"requests":{"cpu":"1","memory":"1Gi"}}}]}} → Forbidden spec.containers[0].resources.limits
    ~ {"spec":{"containers":[{"name":"c","image":"x:1","resources":{"requests":{"cpu":"1","memory":"1Gi"},"limits":{"cpu":"2","memory":"1Gi"}}}]}} → valid
    ~ {"spec":{"containers":[{"name":"c","image":"x:1","resources":{"requests":{"cpu":"1","memory":"1Gi","ephemeral-storage":"1"},"limits":{"cpu":"2","memory":"2Gi"}}}]}} → Forbidden spec
    ~ {"spec":{"containers":[{"name":"c","image":"y","resources":{"requests":{"cpu":"1","memory":"1Gi"},"limits":{"cpu":"2","memory":"2Gi"}}}]}} → valid
    ~ {"spec":{"containers":[{"name":"c","image":"x:1","resources":{"requests":{"cpu":"1","memory":"1Gi"},"limits":{"cpu":"2","memory":"2Gi"}},"command":["x"]}]}} → valid
    ~ {"spec":{"containers":[{"name":"c","image":"x:1","resources":{"requests":{"cpu":"1","memory":"1Gi"},"limits":{"cpu":"2","memory":"2Gi"}},"resizePolicy":[{"resourceName":"cpu","restartPolicy":"RestartContainer"}]}]}} → Forbidden spec
    ~ {"spec":{"containers":[{"name":"c","image":"x:1","resources":{"requests":{"cpu":"1","memory":"1Gi"},"limits":{"cpu":"2","memory":"2Gi"}},"resizePolicy":[{"resourceName":"memory","restartPolicy":"RestartContainer"},{"resourceName":"cpu","restartPolicy":"NotRequired"}]}]}} → Forbidden spec
    ~ {"spec":{"containers":[{"name":"z","image":"x:1","resources":{"requests":{"cpu":"1","memory":"1Gi"},"limits":{"cpu":"2","memory":"2Gi"}}}]}} → Forbidden spec.containers[0].name
    ~ {"spec":{"containers":[{"name":"c","image":"x:1","resources":{"requests":{"cpu":"-1","memory":"1Gi"},"limits":{"cpu":"2","memory":"2Gi"}}}]}} → Invalid spec.containers[0].resources.requests[cpu]
    ~ {"spec":{"containers":[{"name":"c","image":"x:1","resources":{"requests":{"cpu":"1","memory":"1Gi","x":"1"},"limits":{"cpu":"2","memory":"2Gi"}}}]}} → Forbidden spec; Invalid spec.containers[0].resources.requests[x]
    ~ {"spec":{"containers":[{"name":"c","image":"x:1","resources":{"requests":{"cpu":"1","memory":"1Gi"},"limits":{"cpu":"2","memory":"2Gi"},"claims":[{"name":"a"}]}}]}} → NotFound spec.containers[0].resources.claims[0]

    Pod/resize {"spec":{"containers":[{"name":"c","image":"x:1","resources":{"requests":{"cpu":"1","memory":"1Gi"},"limits":{"cpu":"2","memory":"2Gi"}}}],"nodeName":"n"},"metadata":{"annotations":{"kubernetes.io/config.mirror":"x"}}}
    ~ {"spec":{"containers":[{"name":"c","image":"x:1","resources":{"requests":{"cpu":"1500m","memory":"1Gi"},"limits":{"cpu":"2","memory":"2Gi"}}}]}} → Forbidden []

    Pod/resize {"spec":{"containers":[{"name":"c","image":"x:1","resources":{"requests":{"cpu":"1","memory":"1Gi"},"limits":{"cpu":"2","memory":"2Gi"}}}],"os":{"name":"windows"}}}
    ~ {"spec":{"containers":[{"name":"c","image":"x:1","resources":{"requests":{"cpu":"1500m","memory":"1Gi"},"limits":{"cpu":"2","memory":"2Gi"}}}]}} → Forbidden []

    Pod/resize {"spec":{"containers":[{"name":"c","image":"x:1","resources":{"requests":{"cpu":"1","memory":"1Gi"},"limits":{"cpu":"2","memory":"2Gi"}}}]},"status":{"phase":"Succeeded"}}
    ~ {"spec":{"containers":[{"name":"c","image":"x:1","resources":{"requests":{"cpu":"1500m","memory":"1Gi"},"limits":{"cpu":"2","memory":"2Gi"}}}]}} → valid

    Pod/resize {"spec":{"containers":[{"name":"c","image":"x:1","resources":{"requests":{"cpu":"1","memory":"1Gi"},"limits":{"cpu":"2","memory":"2Gi"}},"resizePolicy":[{"resourceName":"memory","restartPolicy":"NotRequired"}]}],"restartPolicy":"Never","initContainers":[{"name":"i","image":"x:1","resources":{"requests":{"cpu":"1","memory":"1Gi"},"limits":{"cpu":"2","memory":"2Gi"}}},{"name":"s","image":"x:1","restartPolicy":"Always","resources":{"requests":{"cpu":"1","memory":"1Gi"},"limits":{"cpu":"2","memory":"2Gi"}}}]}}
    ~ {"spec":{"containers":[{"name":"c","image":"x:1","resources":{"requests":{"cpu":"1","memory":"1Gi"},"limits":{"cpu":"2","memory":"1Gi"}}}]}} → Forbidden spec

    Pod {"spec":{"nodeName":"n"},"metadata":{"annotations":{"kubernetes.io/config.mirror":"x"}}}
    ~ {"metadata":{"annotations":{"kubernetes.io/config.mirror":"y"}}} → Forbidden metadata.annotations[kubernetes.io/config.mirror]
    ~ {"metadata":{"annotations":null}} → Forbidden metadata.annotations[kubernetes.io/config.mirror]
    ~ {"metadata":{"annotations":{"container.apparmor.security.beta.kubernetes.io/c":"runtime/default"}}} → Forbidden metadata.annotations[container.apparmor.security.beta.kubernetes.io/c]

    Pod/ephemeralcontainers {"spec":{"nodeName":"n"},"metadata":{"annotations":{"kubernetes.io/config.mirror":"x"}}}
    ~ {"spec":{"ephemeralContainers":[{"name":"e","image":"x"}]}} → Forbidden []

    Pod {"metadata":{"annotations":{"container.apparmor.security.beta.kubernetes.io/c":"runtime/default"}}}
    ~ {"metadata":{"annotations":{"container.apparmor.security.beta.kubernetes.io/c":"unconfined"}}} → Forbidden metadata.annotations[container.apparmor.security.beta.kubernetes.io/c]
    ~ {"metadata":{"annotations":null}} → Forbidden metadata.annotations[container.apparmor.security.beta.kubernetes.io/c]

    Pod/status {"spec":{"containers":[{"name":"c","image":"x:1","resources":{"limits":{"x.y/z":"1"},"claims":[{"name":"a"}]}}],"resourceClaims":[{"name":"a","resourceClaimName":"b"}]}}
    ~ {"status":{"containerStatuses":[{"name":"c","image":"x","imageID":"","ready":false,"restartCount":0,"allocatedResourcesStatus":[{"name":"x.y/z","resources":[{"resourceID":"1","health":"Healthy"}]}]}]}} → valid
    ~ {"status":{"containerStatuses":[{"name":"c","image":"x","imageID":"","ready":false,"restartCount":0,"allocatedResourcesStatus":[{"name":"claim:a","resources":[{"resourceID":"1","health":"x"},{"resourceID":"1"}]}]}]}} → Duplicate status.containerStatuses[0].allocatedResourcesStatus[0].resources[1].resourceID; NotSupported status.containerStatuses[0].allocatedResourcesStatus[0].resources[0].health; NotSupported status.containerStatuses[0].allocatedResourcesStatus[0].resources[1].health
    ~ {"status":{"containerStatuses":[{"name":"c","image":"x","imageID":"","ready":false,"restartCount":0,"allocatedResourcesStatus":[{"name":"claim:zz"}]}]}} → Invalid status.containerStatuses[0].allocatedResourcesStatus[0].name
    ~ {"status":{"containerStatuses":[{"name":"c","image":"x","imageID":"","ready":false,"restartCount":0,"allocatedResourcesStatus":[{"name":"cpu"}]}]}} → Invalid status.containerStatuses[0].allocatedResourcesStatus[0].name
    ~ {"status":{"containerStatuses":[{"name":"c","image":"x","imageID":"","ready":false,"restartCount":0,"allocatedResourcesStatus":[{"name":"q.w/e"}]}]}} → Invalid status.containerStatuses[0].allocatedResourcesStatus[0].name
    ~ {"status":{"containerStatuses":[{"name":"c","image":"x","imageID":"","ready":false,"restartCount":0,"allocatedResourcesStatus":[{"name":""}]}]}} → Invalid status.containerStatuses[0].allocatedResourcesStatus[0].name
    ~ {"status":{"containerStatuses":[{"name":"c","image":"x","imageID":"","ready":false,"restartCount":0,"allocatedResourcesStatus":[{"name":"x.y/z"},{"name":"x.y/z"}]}]}} → valid
    ~ {"status":{"containerStatuses":[{"name":"c","image":"x","imageID":"","ready":false,"restartCount":0,"allocatedResourcesStatus":[{"name":"claim:a/req","resources":[]}]}]}} → Invalid status.containerStatuses[0].allocatedResourcesStatus[0].name
    ~ {"status":{"resourceClaimStatuses":[{"name":"a","resourceClaimName":"b"},{"name":"a","resourceClaimName":"B_"}]}} → Duplicate status.resourceClaimStatuses[1].name; Invalid status.resourceClaimStatuses[1].resourceClaimName
    ~ {"status":{"ephemeralContainerStatuses":[{"name":"x","image":"x","imageID":"","ready":false,"restartCount":0,"user":{"linux":{"uid":-1,"gid":1}}}],"initContainerStatuses":[{"name":"x","image":"x","imageID":"","ready":false,"restartCount":0,"user":{"linux":{"uid":-1,"gid":1}}}]}} → Invalid status.ephemeralContainerStatuses[0].user.linux.uid; Invalid status.initContainerStatuses[0].user.linux.uid

    Pod/status {"spec":{"os":{"name":"windows"}}}
    ~ {"status":{"containerStatuses":[{"name":"c","image":"x","imageID":"","ready":false,"restartCount":0,"user":{"linux":{"uid":1,"gid":1}}}]}} → Forbidden status.containerStatuses[0].user.linux

    Pod/status {"spec":{"containers":[{"name":"c","image":"x:1","restartPolicy":"Always"}],"restartPolicy":"Never"},"status":{"containerStatuses":[{"name":"c","image":"x","imageID":"","ready":false,"restartCount":0,"state":{"terminated":{"exitCode":1}}}]}}
    ~ {"status":{"containerStatuses":[{"name":"c","image":"x","imageID":"","ready":false,"restartCount":0,"state":{"running":{}}}]}} → valid

    Pod/status {"spec":{"containers":[{"name":"c","image":"x:1","restartPolicy":"Never","restartPolicyRules":[{"action":"Restart","exitCodes":{"operator":"In","values":[1]}}]}],"restartPolicy":"Never"},"status":{"containerStatuses":[{"name":"c","image":"x","imageID":"","ready":false,"restartCount":0,"state":{"terminated":{"exitCode":1}}}]}}
    ~ {"status":{"containerStatuses":[{"name":"c","image":"x","imageID":"","ready":false,"restartCount":0,"state":{"running":{}}}]}} → valid

    Pod/status {"spec":{"containers":[{"name":"c","image":"x:1","restartPolicy":"Never","restartPolicyRules":[{"action":"Restart","exitCodes":{"operator":"In","values":[2]}}]}],"restartPolicy":"Never"},"status":{"containerStatuses":[{"name":"c","image":"x","imageID":"","ready":false,"restartCount":0,"state":{"terminated":{"exitCode":1}}}]}}
    ~ {"status":{"containerStatuses":[{"name":"c","image":"x","imageID":"","ready":false,"restartCount":0,"state":{"running":{}}}]}} → Forbidden status.containerStatuses[0].state

    Pod/status {"spec":{"containers":[{"name":"c","image":"x:1","restartPolicy":"Never"}],"restartPolicy":"Always"},"status":{"containerStatuses":[{"name":"c","image":"x","imageID":"","ready":false,"restartCount":0,"state":{"terminated":{"exitCode":1}}}]}}
    ~ {"status":{"containerStatuses":[{"name":"c","image":"x","imageID":"","ready":false,"restartCount":0,"state":{"running":{}}}]}} → Forbidden status.containerStatuses[0].state

    Pod/status {"spec":{"containers":[{"name":"c","image":"x:1","restartPolicy":"OnFailure"}],"restartPolicy":"Never"},"status":{"containerStatuses":[{"name":"c","image":"x","imageID":"","ready":false,"restartCount":0,"state":{"terminated":{"exitCode":0}}}]}}
    ~ {"status":{"containerStatuses":[{"name":"c","image":"x","imageID":"","ready":false,"restartCount":0,"state":{"running":{}}}]}} → Forbidden status.containerStatuses[0].state

    Pod/status {"spec":{"containers":[{"name":"c","image":"x:1","restartPolicy":"OnFailure"}],"restartPolicy":"Never"},"status":{"containerStatuses":[{"name":"c","image":"x","imageID":"","ready":false,"restartCount":0,"state":{"terminated":{"exitCode":1}}}]}}
    ~ {"status":{"containerStatuses":[{"name":"c","image":"x","imageID":"","ready":false,"restartCount":0,"state":{"running":{}}}]}} → valid

    Pod/status {"spec":{"nodeName":"n"},"status":{"nominatedNodeName":"m"}}
    ~ {"status":{"nominatedNodeName":"o"}} → Forbidden status.nominatedNodeName
    ~ {"status":{"phase":"Running"}} → valid
    ~ {"status":{"nominatedNodeName":null}} → valid

    Pod/status {"spec":{"containers":[{"name":"c","image":"x:1","resources":{"limits":{"x.y/z":"1"}}}]}}
    ~ {"status":{"extendedResourceClaimStatus":{"resourceClaimName":"a","requestMappings":[{"containerName":"c","resourceName":"x.y/z","requestName":"r"}]}}} → valid
    ~ {"status":{"extendedResourceClaimStatus":{"resourceClaimName":"","requestMappings":[]}}} → Required status.extendedResourceClaimStatus.requestMappings; Required status.extendedResourceClaimStatus.resourceClaimName
    ~ {"status":{"extendedResourceClaimStatus":{"resourceClaimName":"a","requestMappings":[{"containerName":"d","resourceName":"x.y/z","requestName":"r"},{"containerName":"c","resourceName":"cpu","requestName":"R"}]}}} → Invalid status.extendedResourceClaimStatus.requestMappings[0].containerName; Invalid status.extendedResourceClaimStatus.requestMappings[1].resourceName; Invalid status.extendedResourceClaimStatus.requestName
    ~ {"status":{"ephemeralContainerStatuses":[{"name":"e","image":"x","imageID":"","ready":false,"restartCount":0,"allocatedResourcesStatus":[{"name":"x.y/z"}]}]}} → Forbidden status.ephemeralContainerStatuses[0].allocatedResourcesStatus
    ~ {"status":{"containerStatuses":[{"name":"c","image":"x","imageID":"","ready":false,"restartCount":0,"allocatedResourcesStatus":[{"name":"x.y/z","resources":[{"resourceID":"1","health":"Healthy","message":""}]}]}]}} → Required status.containerStatuses[0].allocatedResourcesStatus[0].resources[0].message

    Pod/status {"status":{"ephemeralContainerStatuses":[{"name":"e","image":"x","imageID":"","ready":false,"restartCount":0,"state":{"terminated":{"exitCode":1}}}]}}
    ~ {"status":{"ephemeralContainerStatuses":[{"name":"e","image":"x","imageID":"","ready":false,"restartCount":0,"state":{"running":{}}}]}} → Forbidden status.ephemeralContainerStatuses[0].state

    Pod/status {"spec":{"containers":[{"name":"c","image":"x:1"},{"name":"d","image":"x:1","restartPolicy":"Never","restartPolicyRules":[{"action":"RestartAllContainers","exitCodes":{"operator":"In","values":[1]}}]}],"restartPolicy":"Never"},"status":{"containerStatuses":[{"name":"c","image":"x","imageID":"","ready":false,"restartCount":0,"state":{"terminated":{"exitCode":1}}}]}}
    ~ {"status":{"containerStatuses":[{"name":"c","image":"x","imageID":"","ready":false,"restartCount":0,"state":{"running":{}}}]}} → valid

    Pod/resize {"spec":{"containers":[{"name":"c","image":"x:1","resources":{"requests":{"cpu":"1"}}}],"initContainers":[{"name":"i","image":"x:1","resources":{"requests":{"cpu":"1"},"limits":{"cpu":"2"}}}]}}
    ~ {"spec":{"initContainers":[{"name":"i","image":"x:1","resources":{"requests":{"cpu":"2"},"limits":{"cpu":"2"}}}]}} → valid
    ~ {"spec":{"initContainers":[{"name":"i","image":"x:1","resources":{"requests":{"cpu":"1"}}}]}} → Forbidden spec.initContainers[0].resources.limits
    ~ {"spec":{"initContainers":[{"name":"i","image":"x:1","resources":{"requests":{"cpu":"1","ephemeral-storage":"1"},"limits":{"cpu":"2"}}}]}} → Forbidden spec.initContainers[0]

    Pod/resize {"spec":{"containers":[{"name":"c","image":"x:1","resources":{"requests":{"cpu":"1"}}}],"initContainers":[{"name":"i","image":"x:1","resources":{"requests":{"cpu":"1"}},"resizePolicy":[{"resourceName":"cpu","restartPolicy":"RestartContainer"}]}]}}
    ~ {"spec":{"initContainers":[{"name":"i","image":"x:1","resources":{"requests":{"cpu":"2"}},"resizePolicy":[{"resourceName":"cpu","restartPolicy":"RestartContainer"}]}]}} → Forbidden spec.initContainers[0]

    Pod/resize {"spec":{"containers":[{"name":"c","image":"x:1","resources":{"requests":{"cpu":"1"}}}]},"status":{"containerStatuses":[{"name":"c","image":"x","imageID":"","ready":false,"restartCount":0,"state":{"running":{}}}]}}
    ~ {"spec":{"containers":[{"name":"c","image":"x:1","resources":{"requests":{"cpu":"2"}}}]}} → Forbidden spec

    Pod/resize {"spec":{"containers":[{"name":"c","image":"x:1"}],"resources":{"requests":{"cpu":"1"},"limits":{"cpu":"2"}}}}
    ~ {"spec":{"resources":{"requests":{"cpu":"2"}}}} → valid
    ~ {"spec":{"resources":{"limits":null}}} → Forbidden spec.resources.limits
    """#
}
