import JSONDocument

/// New services, volumes, nodes and their neighbours.
extension RuleTableTests {
  static func persistent(_ spec: JSONValue) -> JSONValue {
    let common: JSONValue = ["capacity": ["storage": "1Gi"], "accessModes": ["ReadWriteOnce"]]
    return ["spec": MergePatch.apply(spec, to: common)]
  }

  static func service(_ spec: JSONValue) -> JSONValue {
    let common: JSONValue = [
      "type": "ClusterIP", "ports": [["port": 80, "protocol": "TCP", "targetPort": 80]],
    ]
    return ["spec": MergePatch.apply(spec, to: common)]
  }

  private static func attachment(_ volume: JSONValue) -> JSONValue {
    [
      "spec": ["attacher": "a.b", "nodeName": "n", "source": ["inlineVolumeSpec": volume]]
    ]
  }

  static let creationsOfInfrastructure: [(String, String, JSONValue, [String])] = [
    ("Service", "", service([:]), []),
    (
      "Service", "",
      service([
        "ports": [
          ["name": "A", "port": 80, "protocol": "TCP", "targetPort": 80, "nodePort": 30001],
          ["name": "A", "port": 80, "protocol": "TCP", "targetPort": 80, "nodePort": 30001],
        ]
      ]),
      [
        "spec.ports[0].name", "spec.ports[1].name", "spec.ports[1].name", "spec.ports[1]",
        "spec.ports[0].nodePort", "spec.ports[1].nodePort", "spec.ports[1].nodePort",
      ]
    ),
    (
      "Service", "",
      service([
        "type": "ExternalName", "externalName": "a..", "clusterIPs": ["10.0.0.1"],
        "externalTrafficPolicy": "Local",
      ]), ["spec.externalName", "spec.clusterIPs", "spec.externalTrafficPolicy"]
    ),
    (
      "Service", "",
      service([
        "type": "LoadBalancer", "externalTrafficPolicy": "Local", "healthCheckNodePort": 70000,
      ]), ["spec.healthCheckNodePort"]
    ),
    (
      "Service", "",
      [
        "metadata": [
          "annotations": [
            "service.beta.kubernetes.io/load-balancer-source-ranges": "10.0.0.0/8, x",
            "service.kubernetes.io/topology-mode": "Auto",
            "service.kubernetes.io/topology-aware-hints": "auto",
          ]
        ],
        "spec": [
          "type": "LoadBalancer", "externalTrafficPolicy": "Cluster",
          "ports": service([:])["spec"]?["ports"] ?? [],
        ],
      ],
      [
        "metadata.annotations[service.beta.kubernetes.io/load-balancer-source-ranges]",
        "metadata.annotations[service.kubernetes.io/topology-mode]",
      ]
    ),
    (
      "PersistentVolume", "", persistent(["nfs": ["server": "s", "path": "x"], "csi": [:]]),
      ["spec.csi", "spec.nfs.path"]
    ),
    (
      "PersistentVolume", "", persistent(["gcePersistentDisk": [:]]), ["spec.persistentDisk.pdName"]
    ),
    (
      "PersistentVolume", "",
      persistent(["nfs": share, "flexVolume": [:], "cephfs": [:]]),
      ["spec.flexVolume.driver", "spec.cephFS"]
    ),
    (
      "PersistentVolume", "",
      persistent([
        "iscsi": [
          "targetPortal": "t", "iqn": "iqn.2001-04.com.example:storage.x", "lun": 256,
          "initiatorName": "eui.1", "chapAuthSession": true,
        ]
      ]), ["spec.iscsi.lun", "spec.iscsi.secretRef", "spec.iscsi.initiatorname"]
    ),
    (
      "PersistentVolume", "",
      persistent(["quobyte": ["registry": "a:1,[::1]:2,b", "volume": "v"]]),
      ["spec.quobyte.registry"]
    ),
    (
      "PersistentVolume", "",
      persistent([
        "flexVolume": ["driver": "d", "options": ["a.k8s.io/x": "y", "xk8s.io": "z"]],
        "volumeAttributesClassName": "",
      ]),
      ["spec.flexVolume.options[a.k8s.io/x]", "spec.volumeAttributesClassName", "spec.csi"]
    ),
    (
      "VolumeAttachment", "storage.k8s.io",
      attachment(["accessModes": ["ReadWriteOnce"], "csi": ["driver": "a.b", "volumeHandle": "h"]]),
      []
    ),
    (
      "VolumeAttachment", "storage.k8s.io",
      attachment(["volumeMode": "Block", "nfs": ["server": "s", "path": "/"]]),
      [
        "spec.source.inlineVolumeSpec.volumeMode", "spec.source.inlineVolumeSpec.csi",
        "spec.source.inlineVolumeSpec.accessModes",
      ]
    ),
    (
      "Node", "",
      [
        "spec": [
          "taints": [["key": "a", "effect": "X"]], "podCIDRs": ["10.0.0.0/24", "10.0.1.0/24"],
        ], "status": ["capacity": ["pods": "1500m", "cpu": "-1"]],
      ],
      [
        "metadata.taints[0].effect", "spec.podCIDRs", "status.capacity.pods",
        "status.capacity.cpu",
      ]
    ),
    (
      "Node", "",
      [
        "status": [
          "declaredFeatures": ["B", "A", "A", "C/1", "d", "E/sub2"],
          "nodeInfo": ["swap": ["capacity": 0]],
        ]
      ],
      [
        "metadata.nodeSwapStatus.capacity", "status.declaredFeatures[1]",
        "status.declaredFeatures[2]", "status.declaredFeatures[3]", "status.declaredFeatures[4]",
        "status.declaredFeatures[5]",
      ]
    ),
    (
      "StorageClass", "storage.k8s.io",
      [
        "provisioner": "p", "volumeBindingMode": "Immediate",
        "allowedTopologies": [
          ["matchLabelExpressions": [["key": "a", "values": ["x", "y"]]]],
          ["matchLabelExpressions": [["key": "a", "values": ["y", "x"]]]], [:],
        ],
      ],
      [
        "allowedTopologies[1].matchLabelExpressions", "allowedTopologies[2].matchLabelExpressions",
      ]
    ),
    (
      "IngressClass", "networking.k8s.io",
      [
        "spec": [
          "controller": "a/b",
          "parameters": ["kind": "k", "name": "n", "scope": "Namespace", "namespace": ""],
        ]
      ], ["spec.parameters.namespace"]
    ),
    (
      "Endpoints", "",
      [
        "subsets": [
          ["addresses": [["ip": "1.2.3.4"]], "ports": [["port": 1, "appProtocol": "a b"]]]
        ]
      ], ["subsets[0].ports[0].appProtocol"]
    ),
    (
      "ResourceQuota", "",
      [
        "spec": [
          "hard": ["cpu": "1", "pods": "1500m", "bogus": "1", "example.com/x": "1"],
          "scopes": ["BestEffort"],
          "scopeSelector": [
            "matchExpressions": [
              ["scopeName": "Terminating", "operator": "In", "values": ["a"]],
              ["scopeName": "PriorityClass", "operator": "In"],
            ]
          ],
        ]
      ],
      [
        "spec.hard[pods]", "spec.hard[bogus]", "spec.hard[bogus]", "spec.scopes",
        "spec.scopeSelector.matchExpressions.operator",
        "spec.scopeSelector.matchExpressions.values",
      ]
    ),
  ]
}
