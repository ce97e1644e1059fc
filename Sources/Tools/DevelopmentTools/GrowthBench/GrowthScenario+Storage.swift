import JSONDocument

extension GrowthScenario {
  /// Volumes and devices.
  static let storage: [GrowthScenario] = [
    GrowthScenario("volumes", usualCount: 100, item: boundClaim),
    GrowthScenario(
      "volumes-among-pods", usualCount: 100, podsPerItem: 1, item: boundClaim,
      filler: { [pod($0), running($0)] }),
    GrowthScenario(
      "storageclasses", usualCount: 10,
      item: {
        [
          GrowthKind("storage.k8s.io/v1", "StorageClass", "storageclasses", namespace: nil)
            .create($0, #""provisioner": "example.com/disk""#)
        ]
      }, use: { [claims.create($0, #""spec": {\#(request)}"#)] }),
    // The pods stay Pending, because nothing provisions their claims.
    GrowthScenario(
      "ephemeral-volumes", usualCount: 50,
      item: { name in
        let template = #"{"volumeClaimTemplate": {"spec": {\#(request), "storageClassName": ""}}}"#
        return [
          pod(name, spec: #""volumes": [{"name": "data", "ephemeral": \#(template)}]"#),
          claims.expect(name + "-data"),
        ]
      }),
    GrowthScenario("resourceslices", usualCount: 100, item: { [deviceSlice($0)] }),
    GrowthScenario(
      "resourceclaims", usualCount: 30, podsPerItem: 1,
      setup: [
        GrowthKind(deviceVersion, "DeviceClass", "deviceclasses", namespace: nil)
          .create("any", #""spec": {}"#),
        GrowthKind(deviceVersion, "ResourceClaimTemplate", "resourceclaimtemplates").create(
          "one",
          """
          "spec": {"spec": {"devices": {
            "requests": [{"name": "device", "exactly": {"deviceClassName": "any"}}]}}}
          """),
      ],
      item: {
        [
          deviceSlice($0),
          pod($0, spec: #""resourceClaims": [{"name": "a", "resourceClaimTemplateName": "one"}]"#),
          GrowthKind.pods.expect($0, condition: "PodScheduled"),
        ]
      }),
  ]

  private static let claims: GrowthKind = GrowthKind(
    "v1", "PersistentVolumeClaim", "persistentvolumeclaims")
  private static let request: String =
    #""accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}"#
  private static let deviceVersion: String = "resource.k8s.io/v1"

  /// A volume and a claim that the binder matches by their class.
  @Sendable private static func boundClaim(_ name: String) -> [GrowthStep] {
    let volume = """
      "spec": {"storageClassName": "\(name)", "accessModes": ["ReadWriteOnce"],
        "capacity": {"storage": "1Gi"}, "csi": {"driver": "example.com", "volumeHandle": "\(name)"}}
      """
    return [
      GrowthKind("v1", "PersistentVolume", "persistentvolumes", namespace: nil)
        .create(name, volume),
      claims.create(name, #""spec": {\#(request), "storageClassName": "\#(name)"}"#),
      claims.expect(name, status: "phase", "Bound"),
    ]
  }

  /// A pool of one device that every node can reach.
  private static func deviceSlice(_ name: String) -> GrowthStep {
    GrowthKind(deviceVersion, "ResourceSlice", "resourceslices", namespace: nil).create(
      name,
      """
      "spec": {"driver": "example.com", "allNodes": true, "devices": [{"name": "device"}],
        "pool": {"name": "\(name)", "generation": 1, "resourceSliceCount": 1}}
      """)
  }
}
