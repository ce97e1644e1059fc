/// What is asked of containers.
extension PodRuleTests {
  static let containers = #"""
    {"containers":[{"image":"x"},{"image":"y"}]}
    → Duplicate containers[1].name; Required containers[0].name; Required containers[1].name

    {"initContainers":[{"name":"a","image":"x","ports":[{"containerPort":80,"hostPort":80}]},
    {"name":"b","image":"x","ports":[{"containerPort":80,"hostPort":80},{"containerPort":80,
    "hostPort":80}]}]}
    → Duplicate initContainers[0].ports[1].hostPort

    {"initContainers":[{"name":"a","image":"x","resizePolicy":[{"resourceName":"cpu",
    "restartPolicy":"NotRequired"},{"resourceName":"memory","restartPolicy":"RestartContainer"}]},
    {"name":"b","image":"x","restartPolicy":"Always","resizePolicy":[{"resourceName":"memory",
    "restartPolicy":"RestartContainer"}]}]}
    → Invalid initContainers[0].resizePolicy[1].restartPolicy

    {"initContainers":[{"image":"x"},{"image":"x"}]}
    → Required initContainers[0].name; Required initContainers[1].name

    {"initContainers":[{"name":"c","image":"x","restartPolicy":"Never",
    "lifecycle":{"preStop":{"sleep":{"seconds":100}}}}]}
    → Duplicate initContainers[0].name; Forbidden initContainers[0].lifecycle

    {"container":{"restartPolicyRules":[{"action":"X"}]}}
    → NotSupported containers[0].restartPolicyRules[0].action; Required containers[0].restartPolicy;
    → Required containers[0].restartPolicyRules[0].exitCodes

    {"initContainers":[{"name":"a","image":"x","restartPolicy":"Always",
    "restartPolicyRules":[{"action":"Restart","exitCodes":{"operator":"In","values":[1]}}]},
    {"name":"b","image":"x","restartPolicyRules":[{"action":"Restart","exitCodes":{"operator":"In",
    "values":[1]}}]},{"name":"d","image":"x","restartPolicy":"X"}]}
    → NotSupported initContainers[2].restartPolicy

    {"initContainers":[{"name":"a","image":"x","restartPolicy":"Always","restartPolicyRules":[
    {"action":"RestartAllContainers","exitCodes":{"operator":"In","values":[1]}},
    {"action":"RestartAllContainers"}]}]}
    → Required initContainers[0].restartPolicyRules[1].exitCodes

    {"container":{"ports":[{"containerPort":0},{"containerPort":70000,"hostPort":-1,"protocol":"X"},
    {"containerPort":1,"name":"A"},{"containerPort":1,"name":"a--b-"}]}}
    → Invalid containers[0].ports[1].containerPort; Invalid containers[0].ports[1].hostPort;
    → Invalid containers[0].ports[2].name; Invalid containers[0].ports[3].name;
    → NotSupported containers[0].ports[1].protocol; Required containers[0].ports[0].containerPort

    {"container":{"volumeMounts":[{"name":"","mountPath":""},{"name":"v","mountPath":"",
    "subPath":"/../a","subPathExpr":"../b"}],"volumeDevices":[{"name":"","devicePath":""},{"name":"",
    "devicePath":""},{"name":"z","devicePath":"a/../b"}]}}
    → Invalid containers[0].volumeDevices[0].devicePath; Invalid containers[0].volumeDevices[0].name;
    → Invalid containers[0].volumeDevices[1].devicePath; Invalid containers[0].volumeDevices[1].name;
    → Invalid containers[0].volumeDevices[2].devicePath; Invalid containers[0].volumeMounts.subPath;
    → Invalid containers[0].volumeMounts.subPathExpr;
    → Invalid containers[0].volumeMounts[0].mountPath; Invalid containers[0].volumeMounts[0].name;
    → Invalid containers[0].volumeMounts[1].mountPath;
    → Invalid containers[0].volumeMounts[1].subPathExpr;
    → NotFound containers[0].volumeDevices[0].name; NotFound containers[0].volumeDevices[1].name;
    → NotFound containers[0].volumeDevices[2].name; NotFound containers[0].volumeMounts[0].name;
    → NotFound containers[0].volumeMounts[1].name;
    → Required containers[0].volumeDevices[0].devicePath;
    → Required containers[0].volumeDevices[0].name;
    → Required containers[0].volumeDevices[1].devicePath;
    → Required containers[0].volumeDevices[1].name; Required containers[0].volumeMounts[0].mountPath;
    → Required containers[0].volumeMounts[0].name; Required containers[0].volumeMounts[1].mountPath

    {"container":{"resources":{"limits":{"hugepages-abc":"4Mi","cpu":"1","hugepages-":"1"}}}}
    → Invalid containers[0].resources.limits[hugepages-];
    → Invalid containers[0].resources.limits[hugepages-abc];
    → Invalid containers[0].resources.requests[hugepages-];
    → Invalid containers[0].resources.requests[hugepages-abc]

    {"container":{"resources":{"claims":[{"name":""},{"name":"a"},{"name":"a"},{"name":"a",
    "request":"x"},{"name":"a","request":"x"}]}}}
    → Duplicate containers[0].resources.claims[2]; Duplicate containers[0].resources.claims[3];
    → Duplicate containers[0].resources.claims[4]; NotFound containers[0].resources.claims[1];
    → NotFound containers[0].resources.claims[2]; NotFound containers[0].resources.claims[3];
    → NotFound containers[0].resources.claims[4]; Required containers[0].resources.claims[0]

    {"container":{"resizePolicy":[{"resourceName":"","restartPolicy":""},{"resourceName":"x",
    "restartPolicy":"x"},{"resourceName":"x","restartPolicy":"x"}]}}
    → Duplicate containers[0].resizePolicy[2]; NotSupported containers[0].resizePolicy;
    → Required containers[0].resizePolicy

    {"restartPolicy":"Never","container":{"resizePolicy":[{"resourceName":"cpu",
    "restartPolicy":"RestartContainer"},{"resourceName":"memory","restartPolicy":"X"}]}}
    → Invalid containers[0].resizePolicy; NotSupported containers[0].resizePolicy

    {"container":{"livenessProbe":{"successThreshold":2,"exec":{"command":[]},"tcpSocket":{"port":0},
    "terminationGracePeriodSeconds":0},"readinessProbe":{"terminationGracePeriodSeconds":0,
    "httpGet":{"port":0,"scheme":"x","httpHeaders":[{"name":"","value":""},{"name":"a b",
    "value":""}]}},"startupProbe":{"grpc":{"port":0}}}}
    → Forbidden containers[0].livenessProbe.tcpSocket;
    → Invalid containers[0].livenessProbe.successThreshold;
    → Invalid containers[0].livenessProbe.terminationGracePeriodSeconds;
    → Invalid containers[0].readinessProbe.httpGet.httpHeaders;
    → Invalid containers[0].readinessProbe.httpGet.port;
    → Invalid containers[0].readinessProbe.terminationGracePeriodSeconds;
    → Invalid containers[0].startupProbe.grpc.port;
    → NotSupported containers[0].readinessProbe.httpGet.scheme;
    → Required containers[0].livenessProbe.exec.command

    {"container":{"livenessProbe":{"tcpSocket":{"port":"A_"},"httpGet":{"port":"x-"}},
    "readinessProbe":{"initialDelaySeconds":-1,"grpc":{"port":1}},"startupProbe":{}}}
    → Forbidden containers[0].livenessProbe.tcpSocket;
    → Invalid containers[0].livenessProbe.httpGet.port;
    → Invalid containers[0].readinessProbe.initialDelaySeconds; Required containers[0].startupProbe

    {"container":{"lifecycle":{"preStop":{"sleep":{"seconds":31},"tcpSocket":{"port":0}},
    "postStart":{"sleep":{"seconds":0}}}}}
    → Forbidden containers[0].lifecycle.preStop.sleep;
    → Invalid containers[0].lifecycle.preStop.tcpSocket.port

    {"container":{"env":[{"name":"a","valueFrom":{"fileKeyRef":{"volumeName":"A","path":"../x",
    "key":"a b"}}},{"name":"a","valueFrom":{"fileKeyRef":{"volumeName":"v","path":"/x","key":"1"}}},
    {"name":"a","valueFrom":{"fileKeyRef":{}}},{"name":"a",
    "valueFrom":{"fileKeyRef":{"volumeName":"v","path":"x","key":"a=b"}}},{"name":"a",
    "valueFrom":{"secretKeyRef":{"name":"X","key":".."}}}]}}
    → Invalid containers[0].env[0].valueFrom.fileKeyRef.path;
    → Invalid containers[0].env[0].valueFrom.fileKeyRef.volumeName;
    → Invalid containers[0].env[3].valueFrom.fileKeyRef.key;
    → Invalid containers[0].env[4].valueFrom.secretKeyRef.key;
    → Invalid containers[0].env[4].valueFrom.secretKeyRef.name;
    → NotFound containers[0].env[0].valueFrom.fileKeyRef.volumeName;
    → NotFound containers[0].env[1].valueFrom.fileKeyRef.volumeName;
    → NotFound containers[0].env[2].valueFrom.fileKeyRef.volumeName;
    → NotFound containers[0].env[3].valueFrom.fileKeyRef.volumeName;
    → Required containers[0].env[2].valueFrom.fileKeyRef.key;
    → Required containers[0].env[2].valueFrom.fileKeyRef.path;
    → Required containers[0].env[2].valueFrom.fileKeyRef.volumeName

    {"container":{"envFrom":[{"configMapRef":{"name":""}},{"secretRef":{"name":""}},{"prefix":"1",
    "secretRef":{"name":"x"}}]}}
    → Required containers[0].envFrom[0].configMapRef.name;
    → Required containers[0].envFrom[1].secretRef.name

    {"container":{"terminationMessagePolicy":"x","imagePullPolicy":"x"}}
    → NotSupported containers[0].imagePullPolicy; NotSupported containers[0].terminationMessagePolicy

    {"container":{"securityContext":{"privileged":true,"allowPrivilegeEscalation":false,
    "capabilities":{"add":["CAP_SYS_ADMIN"]},"procMount":"Unmasked","runAsUser":-1,"runAsGroup":-1,
    "seccompProfile":{"type":""},"appArmorProfile":{"type":"Localhost","localhostProfile":" a"},
    "windowsOptions":{"gmsaCredentialSpecName":"A_","gmsaCredentialSpec":"","runAsUserName":"",
    "hostProcess":true}}}}
    → Forbidden spec; Forbidden containers[0].securityContext.privileged;
    → Invalid containers[0].securityContext;
    → Invalid containers[0].securityContext.appArmorProfile.localhostProfile;
    → Invalid containers[0].securityContext.procMount;
    → Invalid containers[0].securityContext.runAsGroup;
    → Invalid containers[0].securityContext.runAsUser;
    → Invalid containers[0].securityContext.windowsOptions.gmsaCredentialSpec;
    → Invalid containers[0].securityContext.windowsOptions.gmsaCredentialSpecName;
    → Invalid containers[0].securityContext.windowsOptions.runAsUserName; Invalid hostNetwork;
    → Required containers[0].securityContext.seccompProfile.type

    {"container":{"securityContext":{"procMount":"","appArmorProfile":{"type":"Localhost",
    "localhostProfile":""},"seccompProfile":{"type":"Localhost","localhostProfile":""},
    "windowsOptions":{"runAsUserName":"a\\b\\c"}}}}
    → Invalid containers[0].securityContext.windowsOptions.runAsUserName;
    → NotSupported containers[0].securityContext.procMount;
    → Required containers[0].securityContext.appArmorProfile.localhostProfile

    {"container":{"securityContext":{"appArmorProfile":{"type":"X","localhostProfile":"x"},
    "seccompProfile":{"type":"X","localhostProfile":"x"},
    "windowsOptions":{"runAsUserName":"a b\\b/c"}}}}
    → Invalid containers[0].securityContext.seccompProfile.localhostProfile;
    → Invalid containers[0].securityContext.windowsOptions.runAsUserName;
    → NotSupported containers[0].securityContext.appArmorProfile.type;
    → NotSupported containers[0].securityContext.seccompProfile.type

    {"container":{"name":"c","image":" x"}}
    → Invalid containers[0].image

    {"os":{"name":"windows"},"hostPID":true,"hostIPC":true,"hostUsers":false,
    "shareProcessNamespace":true,"hostNetwork":true,"securityContext":{"runAsUser":1,"runAsGroup":1,
    "fsGroup":1,"fsGroupChangePolicy":"Always","sysctls":[{"name":"a","value":"b"}],
    "supplementalGroups":[1],"supplementalGroupsPolicy":"Merge","seLinuxOptions":{},
    "seccompProfile":{"type":"RuntimeDefault"},"appArmorProfile":{"type":"RuntimeDefault"},
    "seLinuxChangePolicy":"Recursive"},"container":{"securityContext":{"seLinuxOptions":{},
    "seccompProfile":{"type":"RuntimeDefault"},"appArmorProfile":{"type":"RuntimeDefault"},
    "capabilities":{},"readOnlyRootFilesystem":true,"privileged":false,
    "allowPrivilegeEscalation":false,"procMount":"Default","runAsUser":1,"runAsGroup":1}}}
    → Forbidden HostIPC; Forbidden HostPID;
    → Forbidden containers[0].securityContext.allowPrivilegeEscalation;
    → Forbidden containers[0].securityContext.appArmorProfile;
    → Forbidden containers[0].securityContext.capabilities;
    → Forbidden containers[0].securityContext.privileged;
    → Forbidden containers[0].securityContext.procMount;
    → Forbidden containers[0].securityContext.readOnlyRootFilesystem;
    → Forbidden containers[0].securityContext.runAsGroup;
    → Forbidden containers[0].securityContext.runAsUser;
    → Forbidden containers[0].securityContext.seLinuxOptions;
    → Forbidden containers[0].securityContext.seccompProfile; Forbidden hostIPC;
    → Forbidden hostNetwork; Forbidden hostPID; Forbidden hostUsers;
    → Forbidden securityContext.appArmorProfile; Forbidden securityContext.fsGroup;
    → Forbidden securityContext.fsGroupChangePolicy; Forbidden securityContext.runAsGroup;
    → Forbidden securityContext.runAsUser; Forbidden securityContext.seLinuxChangePolicy;
    → Forbidden securityContext.seLinuxOptions; Forbidden securityContext.seccompProfile;
    → Forbidden securityContext.supplementalGroups;
    → Forbidden securityContext.supplementalGroupsPolicy; Forbidden securityContext.sysctls;
    → Forbidden shareProcessNamespace; Invalid securityContext.shareProcessNamespace

    {"os":{"name":"linux"},"securityContext":{"windowsOptions":{}},"initContainers":[{"name":"i",
    "image":"x","securityContext":{"windowsOptions":{}}}]}
    → Forbidden initContainers[0].securityContext.windowsOptions;
    → Forbidden securityContext.windowsOptions

    {"hostNetwork":true,"securityContext":{"windowsOptions":{"hostProcess":true}},
    "initContainers":[{"name":"i","image":"x",
    "securityContext":{"windowsOptions":{"hostProcess":false}}}]}
    → Forbidden spec; Invalid spec;
    → Invalid initContainers[0].securityContext.windowsOptions.hostProcess

    {"hostUsers":false,"hostPID":true,"hostIPC":true,"hostNetwork":true,"volumes":[{"name":"v",
    "persistentVolumeClaim":{"claimName":"c"}}],"container":{"volumeDevices":[{"name":"v",
    "devicePath":"/d"}],"securityContext":{"procMount":"Unmasked"}}}
    → Forbidden HostIPC; Forbidden HostPID; Forbidden containers[0].volumeDevices;
    → Forbidden hostNetwork

    {"hostNetwork":true,"initContainers":[{"name":"i","image":"x","ports":[{"containerPort":1,
    "hostPort":2}]}],"container":{"ports":[{"containerPort":1,"hostPort":2}]}}
    → Invalid containers[0].ports[0].hostPort

    {"resources":{"limits":{"cpu":"1","memory":"1Mi"},"requests":{"cpu":"500m"}},
    "container":{"resources":{"requests":{"cpu":"600m"},"limits":{"cpu":"2","memory":"2Mi"}}}}
    → Invalid resources.containers[0][cpu].limits; Invalid resources.containers[0][memory].limits;
    → Invalid resources.requests; Invalid resources.requests[cpu]

    {"resources":{"limits":{"memory":"1Gi"}},"container":{"resources":{"limits":{"cpu":"1"},
    "requests":{"memory":"10Mi"}}}}
    → valid

    {"resources":{"limits":{"hugepages-2Mi":"4Mi","cpu":"1"}},
    "container":{"resources":{"limits":{"hugepages-2Mi":"6Mi","cpu":"1"}}}}
    → Invalid resources.containers[0][hugepages-2Mi].limits; Invalid resources.limits[hugepages-2Mi];
    → Invalid resources.requests[hugepages-2Mi]

    {"metadata":{"annotations":{"kubernetes.io/config.mirror":"x",
    "controller.kubernetes.io/pod-deletion-cost":"x",
    "container.apparmor.security.beta.kubernetes.io/c":"zz",
    "container.apparmor.security.beta.kubernetes.io/d":"runtime/default",
    "scheduler.alpha.kubernetes.io/tolerations":"x","seccomp.security.alpha.kubernetes.io/pod":"x"}}}
    → Invalid metadata.annotations;
    → Invalid metadata.annotations.seccomp.security.alpha.kubernetes.io/pod;
    → Invalid metadata.annotations[container.apparmor.security.beta.kubernetes.io/c];
    → Invalid metadata.annotations[container.apparmor.security.beta.kubernetes.io/d];
    → Invalid metadata.annotations[controller.kubernetes.io/pod-deletion-cost];
    → Invalid metadata.annotations[kubernetes.io/config.mirror]

    {"metadata":{"annotations":{"container.apparmor.security.beta.kubernetes.io/c":"runtime/default"}}}
    → valid

    {"container":{"securityContext":{"appArmorProfile":{"type":"Unconfined"}}},
    "metadata":{"annotations":{"container.apparmor.security.beta.kubernetes.io/c":"localhost/x",
    "controller.kubernetes.io/pod-deletion-cost":"+1"}}}
    → Forbidden containers[0].securityContext.appArmorProfile.type;
    → Invalid metadata.annotations[controller.kubernetes.io/pod-deletion-cost]

    {"securityContext":{"seccompProfile":{"type":"RuntimeDefault"}},
    "container":{"securityContext":{"seccompProfile":{"type":"Localhost","localhostProfile":"a"}}},
    "metadata":{"annotations":{"seccomp.security.alpha.kubernetes.io/pod":"unconfined",
    "container.seccomp.security.alpha.kubernetes.io/c":"localhost/b"}}}
    → Forbidden containers[0].securityContext.seccompProfile.localhostProfile;
    → Forbidden securityContext.seccompProfile.type

    {"securityContext":{"seccompProfile":{"type":"RuntimeDefault"}},
    "metadata":{"annotations":{"seccomp.security.alpha.kubernetes.io/pod":"docker/default"}}}
    → valid

    {"volumes":[{"name":"v","emptyDir":{}},{"name":"w","hostPath":{"path":"/x"}}],
    "container":{"env":[{"name":"a","valueFrom":{"fileKeyRef":{"volumeName":"v","path":"x",
    "key":"k"}}},{"name":"b","valueFrom":{"fileKeyRef":{"volumeName":"w","path":"/x","key":"k"}}},
    {"name":"b","valueFrom":{"fileKeyRef":{"volumeName":"v","path":"/x/..","key":"k",
    "optional":true}}}]}}
    → Invalid containers[0].env[1].valueFrom.fileKeyRef.volumeName;
    → Invalid containers[0].env[2].valueFrom.fileKeyRef.path

    {"container":{"env":[{"name":"a","value":"x","valueFrom":{"fileKeyRef":{"volumeName":"v",
    "path":"x","key":"k"},"fieldRef":{"fieldPath":"metadata.name"}}},{"name":"a","valueFrom":{}}],
    "envFrom":[{},{"configMapRef":{"name":"a"},"secretRef":{"name":"a"}}]}}
    → Invalid containers[0].envFrom; Invalid containers[0].env[0].valueFrom;
    → Invalid containers[0].env[1].valueFrom;
    → NotFound containers[0].env[0].valueFrom.fileKeyRef.volumeName

    {"volumes":[{"name":"v","emptyDir":{}}],"container":{"volumeMounts":[{"name":"v","mountPath":"/a",
    "mountPropagation":"x"},{"name":"v","mountPath":"/b","mountPropagation":"Bidirectional",
    "recursiveReadOnly":"Enabled"},{"name":"v","mountPath":"/c","mountPropagation":"",
    "recursiveReadOnly":""},{"name":"v","mountPath":"/d","recursiveReadOnly":"IfPossible",
    "readOnly":true,"mountPropagation":"HostToContainer"},{"name":"v","mountPath":"/e",
    "recursiveReadOnly":"x"}]}}
    → Forbidden containers[0].volumeMounts.mountPropagation;
    → Forbidden containers[0].volumeMounts.recursiveReadOnly;
    → NotSupported containers[0].volumeMounts.mountPropagation;
    → NotSupported containers[0].volumeMounts.recursiveReadOnly

    {"initContainers":[{"name":"s","image":"x","restartPolicy":"Always",
    "livenessProbe":{"successThreshold":5,"exec":{"command":["a"]}},"readinessProbe":{},
    "startupProbe":{"successThreshold":2,"exec":{"command":["a"]}},"lifecycle":{"preStop":{}}}]}
    → Invalid initContainers[0].livenessProbe.successThreshold;
    → Invalid initContainers[0].startupProbe.successThreshold;
    → Required initContainers[0].lifecycle.preStop; Required initContainers[0].readinessProbe

    {"container":{"restartPolicy":"OnFailure","restartPolicyRules":[{"action":"Restart",
    "exitCodes":{"operator":"In","values":[]}}]}}
    → valid

    {"container":{"resources":{"limits":{"cpu":"1","memory":"1Gi"},"requests":{"cpu":"2",
    "memory":"2Gi","ephemeral-storage":"1"}}}}
    → Invalid containers[0].resources.requests

    {"container":{"resources":{"limits":{"a.b/c":"2"},"requests":{"a.b/c":"1"}}}}
    → Invalid containers[0].resources.requests

    {"container":{"ports":[{"containerPort":1,"hostPort":5},{"containerPort":1,"hostPort":5,
    "hostIP":"1.2.3.4"},{"containerPort":2,"hostPort":5,"protocol":"UDP"},{"containerPort":2,
    "hostPort":5}]}}
    → Duplicate containers[0].ports[3].hostPort

    {"containers":[{"name":"a","image":"x","ports":[{"containerPort":1,"hostPort":5}]},{"name":"b",
    "image":"x","ports":[{"containerPort":1,"hostPort":5}]}]}
    → Duplicate containers[1].ports[0].hostPort
    """#
}
