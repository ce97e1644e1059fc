"""Pod templates that differ in one field, for every field that the catalogue has below PodTemplateSpec."""

import collections
import os

ROOT = os.path.abspath(os.path.join(os.path.dirname(__file__), "../../.."))
Field = collections.namedtuple("Field", "owner name type is_required")

EXEC = {"exec": {"command": ["true"]}}
FIELD_REF = {"fieldRef": {"fieldPath": "metadata.name"}}
TERM = {"matchExpressions": [{"key": "a", "operator": "Exists"}]}
LOCALHOST = {"type": "Localhost"}

# Valid values, by `Type.field` or by field name, where the value that follows from the type is invalid.
SAMPLES = {
    "accessModes": ["ReadWriteOnce"],
    "action": "Restart",
    "apiGroup": "example.com",
    "apiVersion": "v1",
    "cachingMode": "None",
    "devicePath": "/dev/a",
    "diskURI": "https://example.com/a",
    "divisor": "1",
    "dnsPolicy": "Default",
    "effect": "NoExecute",
    "expirationSeconds": 600,
    "fieldPath": "metadata.name",
    "fieldsType": "FieldsV1",
    "finalizers": ["example.com/a"],
    "fsGroupChangePolicy": "Always",
    "hostIP": "192.0.2.1",
    "imagePullPolicy": "Never",
    "initiatorName": "iqn.2001-04.com.example:b",
    "ip": "192.0.2.1",
    "iqn": "iqn.2001-04.com.example:a",
    "medium": "Memory",
    "mountPath": "/a",
    "mountPropagation": "HostToContainer",
    "nameservers": ["192.0.2.1"],
    "nodeAffinityPolicy": "Ignore",
    "nodeTaintsPolicy": "Honor",
    "operation": "Update",
    "operator": "Exists",
    "preemptionPolicy": "Never",
    "procMount": "Default",
    "protocol": "UDP",
    "pullPolicy": "Never",
    "recursiveReadOnly": "Disabled",
    "registry": "a:1",
    "resource": "limits.cpu",
    "resourceName": "cpu",
    "scheme": "HTTPS",
    "seLinuxChangePolicy": "Recursive",
    "successThreshold": 1,
    "supplementalGroupsPolicy": "Strict",
    "terminationMessagePolicy": "FallbackToLogsOnError",
    "volumeMode": "Block",
    "whenUnsatisfiable": "ScheduleAnyway",
    "matchFields": [{"key": "metadata.name", "operator": "In", "values": ["a"]}],
    "nodeSelectorTerms": [TERM],
    "AppArmorProfile.type": "RuntimeDefault",
    "AzureDiskVolumeSource.kind": "Shared",
    "Container.restartPolicy": "Always",
    "ContainerResizePolicy.restartPolicy": "NotRequired",
    "ContainerRestartRuleOnExitCodes.operator": "In",
    "HostPathVolumeSource.type": "Directory",
    "NFSVolumeSource.path": "/a",
    "PodOS.name": "linux",
    "PodSpec.restartPolicy": "Always",
    "PodSpec.initContainers": [{"name": "init", "image": "a"}],
    "SeccompProfile.type": "RuntimeDefault",
    "VolumeDevice.name": "claim",
    "VolumeMount.name": "scratch",
    "FileKeySelector.volumeName": "scratch",
    "WindowsSecurityContextOptions.hostProcess": False,
    "Lifecycle.stopSignal": "SIGINT",
    "Time": "2020-01-01T00:00:00Z",
    "Quantity": "1Ki",
    "IntOrString": 80,
    "FieldsV1": {"f:a": {}},
}

# The fields that a valid object has besides the required ones.
MINIMAL = {
    "PodTemplateSpec": {"spec": {"containers": [{"name": "a", "image": "a"}]}},
    "Container": {"image": "a"},
    "ContainerRestartRule": {"exitCodes": {"operator": "In", "values": [1]}},
    "ConfigMapEnvSource": {"name": "a"},
    "ConfigMapKeySelector": {"name": "a"},
    "ConfigMapProjection": {"name": "a"},
    "ConfigMapVolumeSource": {"name": "a"},
    "ExecAction": EXEC["exec"],
    "FCVolumeSource": {"wwids": ["a"]},
    "EphemeralVolumeSource": {
        "volumeClaimTemplate": {
            "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
        }
    },
    "ImageVolumeSource": {"reference": "a"},
    "LocalObjectReference": {"name": "a"},
    "PodDNSConfigOption": {"name": "a"},
    "PersistentVolumeClaimSpec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}},
    "ScaleIOVolumeSource": {"volumeName": "a"},
    "SecretEnvSource": {"name": "a"},
    "SecretKeySelector": {"name": "a"},
    "SecretProjection": {"name": "a"},
    "SecretVolumeSource": {"secretName": "a"},
    "StorageOSVolumeSource": {"volumeName": "a"},
    "Toleration": {"key": "a", "operator": "Exists"},
    "TypedLocalObjectReference": {"apiGroup": "example.com"},
    "TypedObjectReference": {"apiGroup": "example.com"},
    "VolumeResourceRequirements": {"requests": {"storage": "1Gi"}},
}

# Types with exactly one of several fields: the default choice, and the fields that are not alternatives.
UNIONS = {
    "DownwardAPIVolumeFile": (FIELD_REF, "mode path"),
    "EnvVarSource": (FIELD_REF, ""),
    "EnvFromSource": ({"secretRef": {"name": "a"}}, "prefix"),
    "FlockerVolumeSource": ({"datasetName": "a"}, ""),
    "LifecycleHandler": (EXEC, ""),
    "PodResourceClaim": ({"resourceClaimName": "a"}, "name"),
    "Probe": (
        EXEC,
        "failureThreshold initialDelaySeconds periodSeconds successThreshold "
        "terminationGracePeriodSeconds timeoutSeconds",
    ),
}

# The sibling fields that a field needs. None removes one.
SIBLINGS = {
    "AppArmorProfile.localhostProfile": LOCALHOST,
    "SeccompProfile.localhostProfile": LOCALHOST,
    "Container.restartPolicyRules": {"restartPolicy": "Never"},
    "FCVolumeSource.targetWWNs": {"wwids": None, "lun": 1},
    "ISCSIVolumeSource.chapAuthDiscovery": {"secretRef": {"name": "a"}},
    "ISCSIVolumeSource.chapAuthSession": {"secretRef": {"name": "a"}},
    "LabelSelectorRequirement.values": {"operator": "In"},
    "NodeSelectorRequirement.values": {"operator": "In"},
    "PodAffinityTerm.matchLabelKeys": {"labelSelector": {}},
    "PodAffinityTerm.mismatchLabelKeys": {"labelSelector": {}},
    "PodSpec.containers": {
        "resourceClaims": [{"name": "a", "resourceClaimName": "a"}],
        "volumes": [
            {"name": "scratch", "emptyDir": {}},
            {"name": "claim", "persistentVolumeClaim": {"claimName": "a"}},
        ],
    },
    "Toleration.tolerationSeconds": {"effect": "NoExecute"},
    "Toleration.value": {"operator": "Equal"},
    "TopologySpreadConstraint.matchLabelKeys": {"labelSelector": {}},
    "TopologySpreadConstraint.minDomains": {"whenUnsatisfiable": "DoNotSchedule"},
    "DownwardAPIVolumeFile.resourceFieldRef": {"resourceFieldRef": {"containerName": "a", "resource": "limits.cpu"}},
}

# Fields that no workload's template can have. Their own fields are not visited.
FORBIDDEN = {"PodSpec.ephemeralContainers", "PodSpec.activeDeadlineSeconds"}
# Fields behind a feature gate that is off in 1.36, or that 1.34 lacks.
GATED = {"VolumeProjection.clusterTrustBundle", "VolumeProjection.podCertificate", "PodSpec.schedulingGroup"}


def read_catalogue():
    """Returns the fields of the core and meta types, by the last part of the type's name."""
    types = collections.defaultdict(list)
    with open(f"{ROOT}/tools/api/fields.tsv") as file:
        for line in file:
            if line.startswith(("io.k8s.api.core.v1.", "io.k8s.apimachinery.pkg.apis.meta.v1.")):
                owner, name, type_name, _, _, markers = line.rstrip("\n").split("\t")
                prefix = next((each for each in ("[]", "map:") if type_name.startswith(each)), "")
                short = prefix + type_name.removeprefix(prefix).split(".")[-1]
                owner = owner.split(".")[-1]
                types[owner].append(Field(owner, name, short, "required" in markers.split()))
    return dict(types)


TYPES = read_catalogue()


def key(field):
    return f"{field.owner}.{field.name}"


def find_paths():
    """Returns, for each type, the shortest list of fields that leads to it from the template."""
    paths, queue = {"PodTemplateSpec": []}, ["PodTemplateSpec"]
    for owner in queue:
        for field in TYPES[owner]:
            target = field.type.removeprefix("[]")
            # A container's `resources` has the same type as the pod's, and may have more fields.
            if target in TYPES and target not in paths and key(field) not in FORBIDDEN | GATED | {"PodSpec.resources"}:
                paths[target] = paths[owner] + [field]
                queue.append(target)
    return paths


PATHS = find_paths()


def minimal(owner, chosen=None):
    """Returns a small valid object, to which the field `chosen` can be added."""
    value = {field.name: sample(field) for field in TYPES[owner] if field.is_required} | MINIMAL.get(owner, {})
    choice, others = UNIONS.get(owner, ({}, ""))
    if chosen is None or chosen.name in others.split():
        value |= choice
    if chosen:
        value |= SIBLINGS.get(key(chosen), {})
    return {name: member for name, member in value.items() if member is not None}


def sample(field):
    """Returns a valid value, which is not the zero value where the type has another."""

    def of_type(name):
        if name.startswith("[]"):
            return [of_type(name[2:])]
        if name == "map:Quantity":
            return {"storage" if field.owner == "VolumeResourceRequirements" else "memory": "1Ki"}
        if name.startswith("map:"):
            return {"a": of_type(name[4:])}
        if name in TYPES:
            return minimal(name)
        return SAMPLES.get(name) or {"string": "a", "boolean": True, "integer": 2}[name.split(":")[0]]

    given = SIBLINGS.get(key(field), {})
    for source, name in (given, field.name), (SAMPLES, key(field)), (SAMPLES, field.name):
        if name in source:
            return source[name]
    return of_type(field.type)


def empty_values(field):
    if field.type.startswith("[]"):
        return [[]] + ([[{}]] if field.type[2:] in TYPES else [])
    if field.type.startswith("map:") or field.type in TYPES or field.type == "FieldsV1":
        return [{}]
    return {"string": [""], "boolean": [False], "Time": [], "Quantity": ["0"]}.get(field.type, [0])


def other_values(field):
    """Returns the sample, and for a quantity the same amount in another format."""
    value = sample(field)
    if value == "1Ki":
        return [value, "1024"]
    return [value] + ([dict.fromkeys(value, "1024")] if field.type == "map:Quantity" else [])


def template(field, value):
    """Returns a template without labels in which the field has the value, or is absent for None."""
    inner = {
        name: member
        for name, member in (minimal(field.owner, field) | {field.name: value}).items()
        if member is not None
    }
    for step in reversed(PATHS[field.owner]):
        inner = minimal(step.owner, step) | {step.name: [inner] if step.type.startswith("[]") else inner}
    return inner
