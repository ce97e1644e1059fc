import ClusterReader
import JSONDocument
import Keyspace
import KubernetesClient
import KubernetesCore
import PastCluster
import Testing

@testable import ClusterFork

@Suite(.serialized) struct ForkTests {
  private func shop() async throws -> ForkSnapshot { try await TestFork.shop.value.after }

  /// Each of these states gives a cluster's controllers something to do.
  @Test(arguments: [
    ["replicasets.apps"], ["deployments.apps"], ["pods"], ["nodes"],
    ["serviceaccounts", "configmaps", "endpoints", "endpointslices.discovery.k8s.io"],
  ])
  func anUnchangedForkWritesNothing(dropped: [String]) async throws {
    let state = try await shop().state(dropping: dropped) { resource, object in
      if resource == "pods" { object.set(nil, at: "spec", "nodeName") }
    }
    let outcome = try await TestFork.run(state) { _ in }
    #expect(outcome.writes.map(\.key) == [])
  }

  @Test(arguments: [false, true])
  func aServiceWithoutASelectorKeepsItsEndpointsOnlyUpstream(isUpstream: Bool) async throws {
    var state = try await shop().state()
    if isUpstream {
      state.foreign = ForeignCluster(
        version: ServerVersion(gitVersion: "v1.36.0", minor: 36), served: [])
    }
    let outcome = try await TestFork.run(state) {
      try await $0.patch(.services, "web", ["spec": ["selector": .null]])
    }
    let slices = outcome.after.objects(.endpointSlices, namespace: "shop")
    #expect(slices.contains { $0.meta.controller?.kind == "Service" } == isUpstream)
  }

  @Test func aWriteStartsOnlyItsOwnConsequences() async throws {
    let state = try await shop().state(dropping: ["replicasets.apps"])
    let outcome = try await TestFork.run(state) {
      try await $0.create(.configMaps, "ConfigMap", "other", "")
    }
    #expect(outcome.writes.map(\.key) == [Key("configmaps/shop/other")])
    #expect(outcome.notSimulated == [])
  }

  @Test func aPodThatCannotBeBoundNeitherWakesNorBlocksTheFork() async throws {
    let state = try await shop().state { resource, object in
      if resource == "pods" { object.set(nil, at: "spec", "nodeName") }
      if resource == "namespaces" { object["status"] = ["phase": "Terminating"] }
    }
    let outcome = try await TestFork.run(state) { test in
      try await test.create(.namespaces, "Namespace", "other", "", isNamespaced: false)
      try await test.settle()
      #expect(!test.fork.outcome().writes.contains { $0.key.description.contains("/shop/") })
      _ = try await test.client.patch(
        .nodes, namespace: nil, name: "a", patch: ["metadata": ["labels": ["new": "yes"]]],
        type: .merge, subresource: nil)
    }
    #expect(outcome.after.pods.map(\.spec.nodeName) == ["", ""])
  }

  @Test func aRolloutDoesNotWaitForMinReadySeconds() async throws {
    let outcome = try await TestFork.run(try await shop().state()) {
      try await $0.patch(
        .deployments, "web",
        ["spec": ["template": ["spec": ["containers": [["name": "c", "image": "v2"]]]]]])
    }
    #expect(outcome.after.pods.map { $0.spec.containers[0].image } == ["v2", "v2"])
    let web = try #require(outcome.after.object(.deployments, namespace: "shop", name: "web"))
    #expect(AppsV1.Deployment(web).status.availableReplicas == 2)
    #expect(outcome.denials == [])
    #expect(outcome.notSimulated.map { $0.prefix(11) } == ["containers;"])
  }

  @Test func csiVolumesAreAssumedToAttachAndDetach() async throws {
    let outcome = try await TestFork.run(try await shop().state()) { test in
      try await test.create(
        .csiNodes, "CSINode", "a",
        #""spec":{"drivers":[{"name":"d","nodeID":"a","allocatable":{"count":1}}]}"#,
        isNamespaced: false)
      for name in ["old", "new"] {
        try await test.create(
          .persistentVolumes, "PersistentVolume", name,
          """
          "spec":{"capacity":{"storage":"1Gi"},"accessModes":["ReadWriteOnce"],
            "csi":{"driver":"d","volumeHandle":"\(name)"}}
          """, isNamespaced: false)
      }
      try await test.create(
        .volumeAttachments, "VolumeAttachment", "old",
        #""spec":{"attacher":"d","nodeName":"a","source":{"persistentVolumeName":"old"}}"#,
        isNamespaced: false)
      try await test.create(
        .persistentVolumeClaims, "PersistentVolumeClaim", "data",
        """
        "spec":{"accessModes":["ReadWriteOnce"],"resources":{"requests":{"storage":"1Gi"}},
          "storageClassName":"","volumeName":"new"}
        """)
      try await test.create(
        .pods, "Pod", "db",
        """
        "spec":{"containers":[{"name":"c","image":"v1"}],
          "volumes":[{"name":"v","persistentVolumeClaim":{"claimName":"data"}}]}
        """)
    }
    #expect(outcome.after.pods.map(\.isReady) == [true, true, true])
    #expect(outcome.after.objects(.volumeAttachments, namespace: nil).map(\.meta.name) == ["old"])
    #expect(outcome.notSimulated.contains { $0.hasPrefix("the CSI driver d;") })
    #expect(try await TestFork.run(try outcome.after.state()) { _ in }.writes.isEmpty)
  }

  @Test func aFailingPodDoesNotRecover() async throws {
    let state = try await shop().state { resource, object in
      if resource == "pods" { object["status"] = ["phase": "Pending"] }
    }
    try await TestFork.run(state) { test in
      let name = try #require(try await test.pods().first).metadata.name
      try await test.patch(.pods, name, ["metadata": ["annotations": ["a": "b"]]])
      #expect(try await test.pods().map(\.status.phase) == ["Pending", "Pending"])
    }
  }

  @Test func aPodWaitsForItsConfigurationAlsoInTheNextFork() async throws {
    let waiting = try await TestFork.run(try await shop().state()) {
      try await $0.create(
        .pods, "Pod", "app",
        """
        "spec":{"containers":[{"name":"c","image":"v1",
          "env":[{"name":"A","valueFrom":{"configMapKeyRef":{"name":"settings","key":"a"}}}]}]}
        """)
    }
    func message(_ pods: [CoreV1.Pod]) -> String? {
      pods.first?.status.containerStatuses.first?.state.waiting.message
    }
    #expect(message(waiting.after.pods) == #"configmap "settings" not found"#)
    try await TestFork.run(try waiting.after.state()) { test in
      try await test.create(.configMaps, "ConfigMap", "settings", "")
      #expect(message(try await test.pods()) == "couldn't find key a in ConfigMap shop/settings")
      try await test.patch(.configMaps, "settings", ["data": ["a": "1"]])
      #expect(try await test.pods().map(\.isReady) == [true, true, true])
    }
  }

  @Test func aQuotaDeniesPodsUntilItIsRaised() async throws {
    let quotas = GroupVersionResource(resource: "resourcequotas")
    let denied = try await TestFork.run(try await shop().state()) { test in
      try await test.create(quotas, "ResourceQuota", "limit", #""spec":{"hard":{"pods":"3"}}"#)
      try await test.settle()
      try await test.patch(.deployments, "web", ["spec": ["replicas": 4]])
    }
    #expect(denied.after.pods.count == 3)
    #expect(denied.denials.map { [$0.verb, $0.resource] } == [["create", "pods"]])
    #expect(denied.denials.allSatisfy { !$0.isFromClient && $0.message.contains("exceeded quota") })
    let raised = try await TestFork.run(try denied.after.state()) {
      try await $0.patch(quotas, "limit", ["spec": ["hard": ["pods": "9"]]])
    }
    #expect(raised.after.pods.count == 4)
  }

  @Test func existingServicesKeepTheirNodePorts() async throws {
    let outcome = try await TestFork.run(try await shop().state()) { test in
      await #expect(throws: APIStatus.self) {
        try await test.create(.services, "Service", "thief", TestFork.nodePortService)
      }
    }
    #expect(outcome.denials.map(\.isFromClient) == [true])
    #expect(outcome.denials.first?.message.contains("already allocated") == true)
  }

  @Test func podsOfADeletedNodeAreReplaced() async throws {
    let outcome = try await TestFork.run(try await shop().state()) {
      try await $0.client.delete(.nodes, namespace: nil, name: "a", options: DeleteOptions())
    }
    #expect(outcome.after.pods.map { $0.condition("PodScheduled")?.status } == ["False", "False"])
  }

  @Test func webhooksAndAggregatedAPIsAreNotCalled() async throws {
    // Nothing listens on this port, so a call would fail the request.
    let endpoint = #""clientConfig":{"url":"https://127.0.0.1:1/review"}"#
    let widgets = GroupVersionResource(group: "example.com", version: "v2", resource: "widgets")
    let schema = #""served":true,"schema":{"openAPIV3Schema":{"type":"object"}}"#
    let installed = try await TestFork.run(try await shop().state()) { test in
      try await test.create(
        GroupVersionResource(group: "apiextensions.k8s.io", resource: "customresourcedefinitions"),
        "CustomResourceDefinition", "widgets.example.com",
        """
        "spec":{"group":"example.com","scope":"Namespaced",
          "names":{"plural":"widgets","kind":"Widget"},
          "versions":[{"name":"v1","storage":true,\(schema)},{"name":"v2","storage":false,\(schema)}],
          "conversion":{"strategy":"Webhook",
            "webhook":{"conversionReviewVersions":["v1"],\(endpoint)}}}
        """, isNamespaced: false)
      try await test.create(
        GroupVersionResource(
          group: "admissionregistration.k8s.io", resource: "validatingwebhookconfigurations"),
        "ValidatingWebhookConfiguration", "gate",
        """
        "webhooks":[{"name":"gate.example.com","sideEffects":"None","failurePolicy":"Fail",
          "admissionReviewVersions":["v1"],\(endpoint),"rules":[{"apiGroups":["*"],
            "apiVersions":["*"],"operations":["*"],"resources":["*"]}]}]
        """, isNamespaced: false)
      try await test.create(
        GroupVersionResource(group: "apiregistration.k8s.io", resource: "apiservices"),
        "APIService", "v1.other.example.com",
        """
        "spec":{"group":"other.example.com","version":"v1","groupPriorityMinimum":1,
          "versionPriority":1,"service":{"namespace":"shop","name":"web"}}
        """, isNamespaced: false)
      try await test.settle()
      try await test.create(widgets, "Widget", "w", "")
    }
    for gap in ["admission webhook", "conversion webhook", "operators of widgets", "aggregated"] {
      #expect(installed.notSimulated.contains { $0.contains(gap) }, "\(gap)")
    }
    let deleted = try await TestFork.run(try installed.after.state()) {
      try await $0.client.delete(
        .namespaces, namespace: nil, name: "shop", options: DeleteOptions())
    }
    #expect(deleted.before.objects(widgets, namespace: nil).count == 1)
    #expect(deleted.after.objects(widgets, namespace: nil).isEmpty)
    #expect(deleted.after.object(.namespaces, name: "shop") == nil)
  }

  @Test func anUnreadableOwnerIsNotTakenForADeletedOne() async throws {
    let state = try await shop().state(withholding: ["replicasets.apps"])
    let outcome = try await TestFork.run(state) { test in
      for pod in try await test.pods() {
        let references = (pod.metadata.json["ownerReferences"]?.arrayValue ?? []).map { owner in
          var reference = owner
          reference["blockOwnerDeletion"] = false
          return reference
        }
        try await test.patch(
          .pods, pod.metadata.name, ["metadata": ["ownerReferences": .array(references)]])
      }
      try await test.patch(.deployments, "web", ["spec": ["replicas": 3]])
    }
    #expect(outcome.after.pods.map(\.metadata.uid) == outcome.before.pods.map(\.metadata.uid))
    #expect(outcome.before.pods.count == 2)
    #expect(outcome.unreadable == ["replicasets.apps"])
    #expect(outcome.notSimulated.contains { $0.hasSuffix("may not read: deployment") })
  }

  @Test func aForkOfOneNamespaceRunsPodsWithoutNodes() async throws {
    let outcome = try await TestFork.run(try await shop().state(namespace: "shop")) {
      try await $0.patch(.deployments, "web", ["spec": ["replicas": 3]])
    }
    #expect(outcome.after.pods.map(\.isReady) == [true, true, true])
    #expect(outcome.unreadable.contains("nodes"))
    #expect(outcome.notSimulated.contains { $0.contains("scheduler") })
  }

  @Test func theStoreRejectsWritesPastItsLimit() async throws {
    let store = MemoryStore(entries: [], revision: 7, limit: 4)
    func put(_ id: UInt64) -> Transaction {
      Transaction(
        compares: [], mutations: [.put(key: Key("key"), value: [1], revisionOffset: nil)],
        provenance: Provenance(user: "test", verb: "create"), requestID: id, timeMilliseconds: 0)
    }
    #expect(try await store.commit(put(1)) == .committed(revision: 8))
    await #expect(throws: StoreError.self) { try await store.commit(put(2)) }
    #expect(store.revision == 8)
  }
}
