import ClusterReader
import JSONDocument
import KubernetesCore
import KubernetesRules
import KubernetesSchema
import Testing

@testable import ClusterImport
@testable import ControllerManager

struct ConversionTests {
  @Test func untouchedObjectsKeepTheirBytesAndChangedOnesGetNewerRevisions() throws {
    var source = Source()
    source.add(.secrets, "shop/sh.helm.release.v1.web.v1", ["type": "helm.sh/release.v1"])
    source.add(
      .secrets, "shop/ci",
      ["type": "kubernetes.io/service-account-token", "data": ["token": "YQ==", "own": "Yg=="]])
    let imported = try source.imported()
    #expect(imported.entries.contains(try #require(source.cluster[.secrets]?.entries.first)))
    let token = try #require(imported["secrets/shop/ci"])
    #expect(token["data"] == ["own": "Yg=="])
    #expect(try #require(UInt64(token.meta.resourceVersion)) > source.cluster.revision)
    #expect(imported.entries.allSatisfy { $0.modRevision <= imported.revision })
    #expect(imported.reported("token-secrets") == ["Secret shop/ci"])
  }

  @Test(arguments: [
    Omission.Cause.forbidden, .unavailable("webhook down"), .notServed,
    .unsupported(version: "v1", count: 1),
  ])
  func anIncompleteListFailsUnlessItsResourceIsLeftOut(cause: Omission.Cause) throws {
    var source = Source()
    source.cluster.omissions = [Omission(resource: "widgets.example.com", cause: cause)]
    #expect(source.failure.contains("widgets.example.com"))
    source.options.leftOut = ["widgets.example.com"]
    #expect(try source.imported().reported("resources") == ["widgets.example.com"])
  }

  @Test func aTaffrailClusterIsNotImported() {
    #expect(Source(version: "v1.36.2+taffrail").failure.contains("taffrail backup"))
  }

  @Test func componentsGoWithTheirPodsAndBindingsButUsersObjectsStay() throws {
    var source = Source.k3s
    let helm: JSONValue = ["metadata": ["annotations": ["meta.helm.sh/release-name": "m"]]]
    let account: JSONValue = [
      "kind": "ServiceAccount", "namespace": "kube-system", "name": "coredns",
    ]
    source.add(.deployments, "kube-system/coredns")
    source.add(.replicaSets, "kube-system/dns", owner: "deployments/kube-system/coredns")
    source.add(.pods, "kube-system/dns", owner: "replicasets/kube-system/dns")
    source.add(.serviceAccounts, "kube-system/coredns")
    source.add(.clusterRoleBindings, "dns", ["subjects": [account]])
    source.add(.daemonSets, "lb/svclb", ["metadata": ["labels": [K3s.serviceLabel: "web"]]])
    source.add(.pods, "lb/svclb", owner: "daemonsets/lb/svclb")
    source.add(.secrets, "kube-system/one.node-password.k3s")
    source.add(.secrets, "kube-system/join", ["type": "bootstrap.kubernetes.io/token"])
    source.add(.addons, "kube-system/mine")
    source.add(.leases, "kube-node-lease/one")
    source.add(.leases, "kube-system/kube-scheduler")
    source.add(
      .pods, "kube-system/etcd", ["metadata": ["annotations": ["kubernetes.io/config.mirror": "x"]]]
    )
    source.add(.deployments, "shop/coredns")
    source.add(.deployments, "kube-system/metrics-server", helm)
    source.add(.leases, "shop/operator")
    source.add(.clusterRoleBindings, "shared", ["subjects": [account, ["kind": "User"]]])
    source.add(.secrets, "kube-system/own", owner: "deployments/kube-system/coredns")
    let imported = try source.imported()
    let kept = source.cluster.lists.flatMap(\.objects).map(\.meta.uid).filter {
      imported[$0] != nil
    }
    #expect(
      Set(kept) == [
        "services/default/kubernetes", "deployments/shop/coredns", "leases/shop/operator",
        "deployments/kube-system/metrics-server", "clusterrolebindings/shared",
        "secrets/kube-system/own",
      ])
    #expect(imported["secrets/kube-system/own"]?.meta.ownerReferences == [])
    #expect(imported.reported("addons") == ["addons kube-system/mine"])
  }

  @Test func onlyReferencesToMissingOwnersAreRemoved() throws {
    var source = Source()
    source.cluster.omissions = [
      Omission(resource: "example.com/v1", cause: .aggregated(isAvailable: false))
    ]
    source.add(.deployments, "a/web")
    source.add(.secrets, "a/owned", owner: "deployments/a/web")
    source.add(.secrets, "a/orphan", owner: "deployments/a/gone")
    source.add(
      .secrets, "a/remote",
      ["metadata": ["ownerReferences": [["apiVersion": "example.com/v1", "uid": "far"]]]])
    #expect(try source.imported().reported("owners") == ["Secret a/orphan"])
  }

  @Test func aRevisionOfAnOlderReleaseStillMatchesItsOwner() throws {
    let template: JSONValue = [
      "metadata": ["creationTimestamp": .null],
      "spec": ["containers": [["name": "db", "image": "db:1"]]],
    ]
    var owner: JSONValue = ["spec": ["template": template]]
    Defaulting.apply(to: &owner, resource: try #require(Catalogue.shared.resource(.statefulSets)))
    var revision: JSONValue = ["revision": 1, "data": ["spec": ["template": template]]]
    revision.set("replace", at: "data", "spec", "template", "$patch")
    #expect(RevisionHistory(kind: .statefulSet, owner: owner, found: [revision]).present == nil)
    var source = Source()
    source.add(.statefulSets, "a/db", owner)
    source.add(.controllerRevisions, "a/db-1", revision, owner: "statefulsets/a/db")
    let converted = try #require(try source.imported()["controllerrevisions/a/db-1"])
    let history = RevisionHistory(kind: .statefulSet, owner: owner, found: [converted])
    #expect(history.step(collisions: 0) == .none)
    #expect(converted.at("data", "spec", "template", "$patch") == "replace")
  }

  @Test(arguments: [
    ("Never", "running", false, "Failed"), ("Never", "waiting", false, "Running"),
    ("OnFailure", "running", false, "Running"), ("OnFailure", "running", true, "Failed"),
    ("Always", "running", false, "Running"),
  ])
  func aPodThatMayNotRestartIsEnded(policy: String, state: String, isDone: Bool, phase: String)
    throws
  {
    var source = Source()
    source.add(
      .jobs, "a/job",
      ["status": ["conditions": [["type": "Complete", "status": isDone ? "True" : "False"]]]])
    source.add(
      .pods, "a/pod",
      [
        "spec": ["restartPolicy": .string(policy)],
        "status": ["phase": "Running", "containerStatuses": [["state": [state: [:]]]]],
      ], owner: "jobs/a/job")
    #expect(CoreV1.Pod(try #require(try source.imported()["pods/a/pod"])).status.phase == phase)
  }

  @Test func aNodeLosesItsK3sFieldsAndKeepsItsPodsUntilAKubeletReports() throws {
    var source = Source.k3s
    let type = "node.kubernetes.io/instance-type"
    source.add(
      .nodes, "one",
      [
        "metadata": [
          "finalizers": ["wrangler.cattle.io/node", "example.com/own"],
          "annotations": ["k3s.io/hostname": "one", "flannel.alpha.coreos.com/public-ip": "x"],
          "labels": [type: "k3s", "beta.kubernetes.io/instance-type": "k3s", "disk": "ssd"],
        ],
        "spec": ["providerID": "k3s://one", "podCIDR": "10.42.3.0/24"],
        "status": [
          "conditions": [
            ["type": "Ready", "status": "True", "lastHeartbeatTime": "2026-01-01T00:00:00Z"]
          ]
        ],
      ])
    source.add(.pods, "a/picky", ["spec": ["nodeSelector": [type: "k3s"]]])
    var node = CoreV1.Node(try #require(try source.imported()["nodes/one"]))
    #expect(node.spec.json == ["podCIDR": "10.42.3.0/24"])
    #expect(node.metadata.finalizers == ["example.com/own"])
    #expect(node.metadata.labels.dictionary == [type: "k3s", "disk": "ssd"])
    #expect(node.metadata.annotations.dictionary.count == 1)

    func evicts() -> Bool {
      node.json["status"] =
        NodeLifecyclePlanner.silentStatus(node.json, now: "") ?? node.status.json
      return NodeLifecyclePlanner.taints(node.json, now: "")?
        .contains { $0["effect"] == "NoExecute" } == true
    }
    #expect(!evicts())
    #expect(node.awaitsHost)
    node.status.conditions[0].lastHeartbeatTime = Source.now
    #expect(evicts())
  }

  @Test func servicesKeepTheirAddressesAndPortsReserved() throws {
    var source = Source.k3s
    let finalizers: JSONValue = ["service.kubernetes.io/load-balancer-cleanup"]
    source.add(
      .services, "a/web",
      [
        "metadata": ["finalizers": finalizers],
        "spec": [
          "type": "LoadBalancer", "clusterIP": "10.43.7.7", "ports": [["nodePort": 30_080]],
        ],
        "status": ["loadBalancer": ["ingress": [["ip": "192.0.2.1"]]]],
      ])
    source.add(
      .services, "a/leaving",
      ["metadata": ["finalizers": finalizers, "deletionTimestamp": "2026-01-01T00:00:00Z"]])
    source.add(.services, "kube-system/kube-dns", ["spec": ["clusterIP": "10.43.0.10"]])
    source.add(.ipAddresses, "10.43.0.10", ["spec": ["parentRef": ["resource": "services"]]])
    let imported = try source.imported()
    let web = CoreV1.Service(try #require(imported["services/a/web"]))
    #expect(web.metadata.finalizers.isEmpty && web.status.loadBalancer.ingress.isEmpty)
    #expect(imported["services/a/leaving"] == nil)
    #expect(imported.value("allocations/services/10.43.7.7") == "a/web")
    #expect(imported.value("allocations/nodeports/30080") == "a/web")
    #expect(imported.entries.count { "\($0.key)".hasSuffix("/10.43.7.7") } == 2)
    #expect(!imported.entries.contains { "\($0.key)".hasSuffix("/10.43.0.10") })
  }

  @Test func localPathVolumesAreAdoptedAndNeverDeleted() throws {
    var source = Source.k3s
    let rancher: JSONValue = "rancher.io/local-path"
    source.add(.storageClasses, "local-path", ["provisioner": rancher])
    source.add(
      .persistentVolumeClaims, "a/data",
      ["metadata": ["annotations": [VolumeAnnotation.provisioner: rancher]]])
    for (name, maker, claim) in [
      ("old", rancher, "data"), ("csi", "csi", "data"), ("lone", "csi", "unlisted"),
    ] {
      source.add(
        .persistentVolumes, name,
        [
          "metadata": ["annotations": [VolumeAnnotation.provisionedBy: maker]],
          "spec": [
            "persistentVolumeReclaimPolicy": "Delete",
            "claimRef": ["uid": .string("persistentvolumeclaims/a/\(claim)")],
            "hostPath": ["path": "/data", "type": "DirectoryOrCreate"],
          ],
        ])
    }
    let imported = try source.imported()
    let volumes = ["old", "csi", "lone"].map {
      CoreV1.PersistentVolume(imported["persistentvolumes/\($0)"] ?? [:]).spec
    }
    #expect(volumes.map(\.persistentVolumeReclaimPolicy) == ["Retain", "Delete", "Retain"])
    #expect(volumes[0].hostPath.json == ["path": "/data", "type": "Directory"])
    #expect(imported["storageclasses/local-path"]?["provisioner"] == rancher)
    #expect(LocalPathPlanner.isAsked(by: try #require(imported["persistentvolumeclaims/a/data"])))

    let containers: JSONValue = [["image": "rancher/local-path-provisioner:v1"]]
    source.add(.deployments, "own/p", ["spec": ["template": ["spec": ["containers": containers]]]])
    #expect(try source.imported().reported("local-path-volumes") == nil)
  }

  @Test(arguments: [
    ("nodes", "Fail", "service", true), ("*/*", "Fail", "service", true),
    ("pods", "Fail", "service", false), ("nodes", "Ignore", "service", false),
    ("nodes", "Fail", "url", false),
  ])
  func onlyWebhooksThatBlockTheStartAreChanged(
    resource: String, policy: String, target: String, isChanged: Bool
  ) throws {
    var source = Source()
    let webhook: JSONValue = [
      "rules": [["resources": [.string(resource)]]], "failurePolicy": .string(policy),
      "clientConfig": [target: [:]],
    ]
    source.add(GroupVersionResource.webhookConfigurations[1], "guard", ["webhooks": [webhook]])
    #expect((try source.imported().reported("webhooks") != nil) == isChanged)
  }
}
