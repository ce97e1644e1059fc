/// What is asked of volumes.
extension PodRuleTests {
  static let volumes = #"""
    {"volumes":[{"name":"v","emptyDir":{"medium":"x","sizeLimit":"-1"}}]}
    → Forbidden volumes[0].emptyDir.sizeLimit

    {"volumes":[{"name":"v","hostPath":{"path":"a/../b","type":"x"}}]}
    → Invalid volumes[0].hostPath.path; NotSupported volumes[0].hostPath.type

    {"volumes":[{"name":"v","hostPath":{"type":"x"}}]}
    → Required volumes[0].hostPath.path

    {"volumes":[{"name":"v","gitRepo":{"repository":"","directory":"/x"}}]}
    → Invalid volumes[0].gitRepo.directory; Required volumes[0].gitRepo.repository

    {"volumes":[{"name":"v","gcePersistentDisk":{"pdName":"","partition":256}}]}
    → Invalid volumes[0].persistentDisk.partition; Required volumes[0].persistentDisk.pdName

    {"volumes":[{"name":"v","awsElasticBlockStore":{"volumeID":"","partition":-1}}]}
    → Invalid volumes[0].awsElasticBlockStore.partition;
    → Required volumes[0].awsElasticBlockStore.volumeID

    {"volumes":[{"name":"v","secret":{"secretName":"","defaultMode":-1,"items":[{"key":"","path":""},
    {"key":"a","path":"..a","mode":512},{"key":"a","path":"/..a"},{"key":"a","path":"a/.."}]}}]}
    → Invalid volumes[0].secret.defaultMode; Invalid volumes[0].secret.items[1].mode;
    → Invalid volumes[0].secret.items[1].path; Invalid volumes[0].secret.items[2].path;
    → Invalid volumes[0].secret.items[3].path; Required volumes[0].secret.items[0].key;
    → Required volumes[0].secret.items[0].path; Required volumes[0].secret.secretName

    {"volumes":[{"name":"v","nfs":{"server":"","path":"x"}}]}
    → Invalid volumes[0].nfs.path; Required volumes[0].nfs.server

    {"volumes":[{"name":"v","iscsi":{"targetPortal":"","iqn":"x","lun":256,"chapAuthSession":true,
    "chapAuthDiscovery":true}}]}
    → Invalid volumes[0].iscsi.iqn; Invalid volumes[0].iscsi.lun; Required volumes[0].iscsi.secretRef;
    → Required volumes[0].iscsi.targetPortal

    {"volumes":[{"name":"v","iscsi":{"targetPortal":"a","iqn":"iqn.2001-04.com.example:x","lun":0,
    "initiatorName":"x"}}]}
    → Invalid volumes[0].iscsi.initiatorname

    {"volumes":[{"name":"v","iscsi":{"targetPortal":"a","iqn":"eui.x","lun":0,
    "initiatorName":"nna.x"}}]}
    → Invalid volumes[0].iscsi.initiatorname; Invalid volumes[0].iscsi.iqn

    {"volumes":[{"name":"v","iscsi":{"iqn":"iqn.2001-04.com.example:x","lun":0,
    "initiatorName":"iqn.2001-04.com.example:y",
    "targetPortal":"xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx"}}]}
    → Invalid volumes[0].name

    {"volumes":[{"name":"v","emptyDir":{},"cephfs":{"monitors":["m"]},"downwardAPI":{}}]}
    → Forbidden volumes[0].cephFS; Forbidden volumes[0].downwarAPI

    {"volumes":[{"name":"v","glusterfs":{"endpoints":"","path":""}}]}
    → Required volumes[0].glusterfs.endpoints; Required volumes[0].glusterfs.path

    {"volumes":[{"name":"v","flocker":{"datasetName":"a/b"}}]}
    → Invalid volumes[0].flocker.datasetName

    {"volumes":[{"name":"v","cinder":{"volumeID":"a","secretRef":{"name":""}}}]}
    → Required volumes[0].cinder.secretRef.name

    {"volumes":[{"name":"v","quobyte":{"registry":"","volume":"",
    "tenant":"xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx"}}]}
    → Required volumes[0].quobyte.registry; Required volumes[0].quobyte.volume

    {"volumes":[{"name":"v","quobyte":{"registry":"a","volume":"v",
    "tenant":"xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx"}}]}
    → Required volumes[0].quobyte.tenant

    {"volumes":[{"name":"v","projected":{"sources":[{"secret":{"name":"s"},
    "serviceAccountToken":{"path":"/t"}}]}}],"serviceAccountName":"a"}
    → Forbidden volumes[0].projected.sources[0]; Invalid volumes[0].projected.path

    {"volumes":[{"name":"v","projected":{"sources":[]},"scaleIO":{}}]}
    → Forbidden volumes[0].scaleIO

    {"volumes":[{"name":"v","quobyte":{"registry":"a","volume":""}}]}
    → Invalid volumes[0].quobyte.registry; Required volumes[0].quobyte.volume

    {"volumes":[{"name":"v","fc":{}}]}
    → Required volumes[0].fc.targetWWNs

    {"volumes":[{"name":"v","fc":{"targetWWNs":["a"],"wwids":["b"]}}]}
    → Invalid volumes[0].fc.targetWWNs; Required volumes[0].fc.lun

    {"volumes":[{"name":"v","fc":{"targetWWNs":["a"]}}]}
    → Required volumes[0].fc.lun

    {"volumes":[{"name":"v","photonPersistentDisk":{"pdID":""}}]}
    → Required volumes[0].photonPersistentDisk.pdID

    {"volumes":[{"name":"v","azureDisk":{"diskName":"","diskURI":""}}]}
    → NotSupported volumes[0].azureDisk.diskURI; Required volumes[0].azureDisk.diskName;
    → Required volumes[0].azureDisk.diskURI

    {"volumes":[{"name":"v","azureDisk":{"diskName":"a","diskURI":"b","cachingMode":"x","kind":"x"}}]}
    → NotSupported volumes[0].azureDisk.cachingMode; NotSupported volumes[0].azureDisk.diskURI;
    → NotSupported volumes[0].azureDisk.kind

    {"volumes":[{"name":"v","azureDisk":{"diskName":"a","diskURI":"/subscriptions/a",
    "kind":"Dedicated"}}]}
    → NotSupported volumes[0].azureDisk.diskURI

    {"volumes":[{"name":"v","storageos":{"volumeName":"A b","volumeNamespace":"A b"}}]}
    → Invalid volumes[0].storageos.volumeName; Invalid volumes[0].storageos.volumeNamespace

    {"volumes":[{"name":"v","flexVolume":{"driver":"a","options":{"kubernetes.io/x":"y"}}}]}
    → Invalid volumes[0].flexVolume.options[kubernetes.io/x]

    {"volumes":[{"name":"v","csi":{"driver":""}}]}
    → Required volumes[0].csi.driver

    {"volumes":[{"name":"v",
    "csi":{"driver":"xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx",
    "nodePublishSecretRef":{"name":""}}}]}
    → Required volumes[0].csi.nodePublishSecretRef.name; TooLong volumes[0].csi.driver

    {"volumes":[{"name":"v","csi":{"driver":"a","nodePublishSecretRef":{"name":"A_"}}}]}
    → Invalid volumes[0].csi.name

    {"volumes":[{"name":"v","configMap":{"name":"","items":[{"key":"k","path":"a"},{"key":"k",
    "path":"a"}]}}]}
    → Required volumes[0].configMap.name

    {"volumes":[{"name":"v","downwardAPI":{"defaultMode":-1,"items":[{"path":"..a",
    "fieldRef":{"fieldPath":"metadata.name"}},{"path":"/a","mode":-1,
    "fieldRef":{"fieldPath":"metadata.name"},"resourceFieldRef":{"containerName":"c",
    "resource":"limits.cpu"}},{"path":""},{"path":"a/..","resourceFieldRef":{"containerName":"c",
    "resource":"limits.cpu"}}]}}]}
    → Invalid volumes[0].downwardAPI; Invalid volumes[0].downwardAPI.defaultMode;
    → Invalid volumes[0].downwardAPI.mode; Invalid volumes[0].downwardAPI.path;
    → Required volumes[0].downwardAPI; Required volumes[0].downwardAPI.path

    {"volumes":[{"name":"v","image":{"reference":"","pullPolicy":"x"}}]}
    → NotSupported volumes[0].image.pullPolicy; Required volumes[0].image.reference

    {"volumes":[{"name":"v","ephemeral":{}}]}
    → Required volumes[0].ephemeral.volumeClaimTemplate

    {"volumes":[{"name":"v","ephemeral":{"volumeClaimTemplate":{"metadata":{"name":"a",
    "generateName":"b","namespace":"c","labels":{"a b":"c"},"finalizers":["x"]},"spec":{}}}}]}
    → Forbidden volumes[0].ephemeral.volumeClaimTemplate.metadata.finalizers;
    → Forbidden volumes[0].ephemeral.volumeClaimTemplate.metadata.generateName;
    → Forbidden volumes[0].ephemeral.volumeClaimTemplate.metadata.name;
    → Forbidden volumes[0].ephemeral.volumeClaimTemplate.metadata.namespace;
    → Invalid volumes[0].ephemeral.volumeClaimTemplate.metadata.labels;
    → Required volumes[0].ephemeral.volumeClaimTemplate.spec.accessModes;
    → Required volumes[0].ephemeral.volumeClaimTemplate.spec.resources[storage]

    {"volumes":[{"name":"v",
    "ephemeral":{"volumeClaimTemplate":{"spec":{"accessModes":["ReadWriteOnce"],
    "resources":{"requests":{"storage":"1Gi"}},"volumeName":"x","volumeMode":"x"},
    "metadata":{"annotations":{"a b":"c"}}}}}]}
    → Invalid volumes[0].ephemeral.volumeClaimTemplate.metadata.annotations;
    → NotSupported volumes[0].ephemeral.volumeClaimTemplate.spec.volumeMode

    {"volumes":[{"name":"v","emptyDir":{},"hostPath":{"path":""}}]}
    → Forbidden volumes[0].hostPath

    {"volumes":[{"name":"v","projected":{"sources":[{"secret":{"name":""},
    "configMap":{"name":"x"}}]}}]}
    → Forbidden volumes[0].projected.sources[0]; Required volumes[0].projected.sources[0].secret.name

    {"volumes":[{"name":"v","projected":{"sources":[{"secret":{"name":"a","items":[{"key":"a",
    "path":"x"}]}},{"configMap":{"name":"b","items":[{"key":"a","path":"x"}]}},
    {"downwardAPI":{"items":[{"path":"x","fieldRef":{"fieldPath":"metadata.name"}}]}},
    {"serviceAccountToken":{"path":"x","expirationSeconds":4294967297}}]}}]}
    → Forbidden volumes[0].projected.sources[3].serviceAccountToken; Invalid volumes[0].projected;
    → Invalid volumes[0].projected.sources[3].serviceAccountToken.expirationSeconds

    {"volumes":[{"name":"v","projected":{"sources":[{"configMap":{"name":"b","items":[{"key":"",
    "path":""}]}},{"downwardAPI":{"items":[{"path":"","fieldRef":{"fieldPath":"x"}}]}}],
    "defaultMode":-1}}]}
    → Invalid volumes[0].projected.defaultMode;
    → Invalid volumes[0].projected.sources[1].downwardAPI.fieldRef.fieldPath;
    → Required volumes[0].projected.sources[0].configMap.items[0].key;
    → Required volumes[0].projected.sources[0].configMap.items[0].path;
    → Required volumes[0].projected.sources[1].downwardAPI.path

    {"volumes":[{"name":"v","projected":{"sources":[{"serviceAccountToken":{"path":"",
    "expirationSeconds":1}}]}}]}
    → Forbidden volumes[0].projected.sources[0].serviceAccountToken;
    → Invalid volumes[0].projected.sources[0].serviceAccountToken.expirationSeconds;
    → Required volumes[0].projected.path

    {"volumes":[{"name":"","emptyDir":{}},{"name":"","emptyDir":{}},{"name":"A_","emptyDir":{}},
    {"name":"A_","emptyDir":{}},
    {"name":"aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa","emptyDir":{}}]}
    → Invalid volumes[2].name; Invalid volumes[3].name; Invalid volumes[4].name;
    → Required volumes[0].name; Required volumes[1].name

    {"volumes":[{"name":"v","hostPath":{"path":""}}],"container":{"volumeMounts":[{"name":"v",
    "mountPath":"/a"}]}}
    → NotFound containers[0].volumeMounts[0].name; Required volumes[0].hostPath.path

    {"volumes":[{"name":"v","emptyDir":{}},{"name":"v","hostPath":{"path":"/x"}}],
    "container":{"volumeMounts":[{"name":"v","mountPath":"/a"}]}}
    → Duplicate volumes[1].name

    {"volumes":[{"name":"v","secret":{"secretName":""},"configMap":{"name":"x"},"emptyDir":{},
    "csi":{"driver":""}},{"name":"w"},{"name":"z","photonPersistentDisk":{"pdID":"x"},
    "flexVolume":{"driver":""}}]}
    → Forbidden volumes[0].configMap; Forbidden volumes[0].csi; Forbidden volumes[0].secret;
    → Forbidden volumes[2].photonPersistentDisk; Required volumes[2].flexVolume.driver
    """#
}
