import JSONDocument
import KubernetesClient
import KubernetesCore
import Testing

@testable import ControllerManager

@Suite struct EndpointsPlannerTests {
  func service(_ changes: (inout JSONValue) -> Void = { _ in }) -> JSONValue {
    var service: JSONValue = [
      "metadata": ["name": "web", "namespace": "n", "uid": "s", "labels": ["l": "1"]],
      "spec": [
        "clusterIP": "10.96.0.9", "selector": ["app": "web"],
        "ports": [["name": "http", "port": 80, "targetPort": "www", "protocol": "TCP"]],
      ],
    ]
    changes(&service)
    return service
  }

  func pod(
    _ name: String, ip: String?, ready: Bool = true, deleted: Bool = false, port: Int? = 8080
  ) -> JSONValue {
    var pod: JSONValue = [
      "metadata": [
        "name": .string(name), "namespace": "n", "uid": .string(name), "labels": ["app": "web"],
      ],
      "spec": ["nodeName": "n1", "containers": [["name": "c"]]],
      "status": [
        "phase": "Running",
        "conditions": [["type": "Ready", "status": .string(ready ? "True" : "False")]],
      ],
    ]
    if let ip { pod.set(.string(ip), at: "status", "podIP") }
    if let port {
      pod.set(
        [["name": "c", "ports": [["name": "www", "containerPort": JSONValue(port)]]]], at: "spec",
        "containers")
    }
    if deleted { pod.set("2026-01-01T00:00:00Z", at: "metadata", "deletionTimestamp") }
    return pod
  }

  /// A letter is a node with one CPU or a ready pod in that zone; `-` is one without a zone.
  @Test(arguments: [
    ("ab", "aabb", "aabb"), ("ab", "aaaa", "aabb"), ("aab", "bbbbbb", "bbaaaa"),
    ("ab", "aaaaaab", "aaaabbb"), ("ab", "aab", ""), ("ab", "a", ""),
    ("aa", "aaaa", ""), ("ab-", "aabb", ""), ("ab", "aab-", ""),
  ])
  func automaticHintsFollowTheCPUOfZones(nodes: String, pods: String, expected: String) throws {
    let service = service { service in
      service.set("Auto", at: "metadata", "annotations", "service.kubernetes.io/topology-mode")
      service.set("PreferSameNode", at: "spec", "trafficDistribution")
    }
    let pods = pods.enumerated().map { index, zone in
      var pod = CoreV1.Pod(pod("p\(index)", ip: "10.0.0.\(index)"))
      pod.spec.nodeName = String(zone)
      return pod.json
    }
    let zones = ["a": "a", "b": "b"]
    let hints = TopologyHints(
      endpoints: ServiceEndpoints.find(service, pods: pods), zones: zones,
      nodes: nodes.map { .init(zone: zones[String($0)] ?? "", milliCPU: 1_000) })
    let plan = EndpointSlicePlanner.plan(
      service: service, pods: pods, found: [], zones: zones, hints: [.ipv4: hints])
    let endpoints = DiscoveryV1.EndpointSlice(try #require(plan.create.first)).endpoints
    #expect(endpoints.flatMap(\.hints.forZones).map(\.name).joined() == expected)
    #expect(TopologyHints.isRequested(by: service) && (hints.obstacle != nil) == expected.isEmpty)
  }

  @Test func slicesFollowTheFamiliesOfTheService() throws {
    var dual = pod("a", ip: "10.0.0.1")
    dual.set([["ip": "10.0.0.1"], ["ip": "FD00:0::1"]], at: "status", "podIPs")
    var slices: [JSONValue] = []
    /// Applies the plan, and returns each slice's type and addresses.
    func settle(_ families: JSONValue, _ pods: [JSONValue]) -> [String] {
      let service = self.service { $0.set(families, at: "spec", "ipFamilies") }
      let plan = EndpointSlicePlanner.plan(service: service, pods: pods, found: slices)
      let replaced = (plan.update + plan.delete).map(\.meta.name)
      slices = slices.filter { !replaced.contains($0.meta.name) } + plan.update
      for var slice in plan.create {
        let taken = Set(slices.map(\.meta.name))
        slice.meta.name = EndpointSlicePlanner.name(of: slice, service: "web", besides: taken)
        slices.append(slice)
      }
      #expect(EndpointSlicePlanner.plan(service: service, pods: pods, found: slices) == .init())
      return slices.map { DiscoveryV1.EndpointSlice($0) }
        .map { ([$0.addressType] + $0.endpoints.flatMap(\.addresses)).joined(separator: " ") }
        .sorted()
    }
    let single = pod("b", ip: "10.0.0.2")
    #expect(settle(["IPv6", "IPv4"], []) == ["IPv4", "IPv6"])
    #expect(settle(["IPv6", "IPv4"], [single]) == ["IPv4 10.0.0.2", "IPv6"])
    #expect(settle(["IPv6", "IPv4"], [single, dual]) == ["IPv4 10.0.0.2 10.0.0.1", "IPv6 fd00::1"])
    #expect(settle(["IPv6"], [single, dual]) == ["IPv6 fd00::1"])
    let service = service { $0.set(["IPv6", "IPv4"], at: "spec", "ipFamilies") }
    let endpoints = EndpointsPlanner.plan(service: service, pods: [single, dual], found: nil)
    let addresses = endpoints?["subsets"]?[0]?["addresses"]?.arrayValue
    #expect(addresses?.map { $0["ip"] } == ["fd00::1"])
  }

  @Test func endpointsTellReadyOnesFromOthers() throws {
    let pods = [
      pod("b", ip: "10.0.0.2", ready: false), pod("a", ip: "10.0.0.1"), pod("c", ip: nil),
      pod("d", ip: "10.0.0.4", deleted: true),
    ]
    let object = try #require(
      EndpointsPlanner.plan(service: service(), pods: pods, found: nil))
    #expect(object.meta.labels["l"] == "1")
    #expect(
      object["subsets"] == [
        [
          "addresses": [
            [
              "ip": "10.0.0.1", "nodeName": "n1",
              "targetRef": ["kind": "Pod", "namespace": "n", "name": "a", "uid": "a"],
            ]
          ],
          "notReadyAddresses": [
            [
              "ip": "10.0.0.2", "nodeName": "n1",
              "targetRef": ["kind": "Pod", "namespace": "n", "name": "b", "uid": "b"],
            ]
          ],
          "ports": [["name": "http", "port": 8080, "protocol": "TCP"]],
        ]
      ])
    #expect(EndpointsPlanner.plan(service: service(), pods: pods, found: object) == nil)
    let emptied = try #require(
      EndpointsPlanner.plan(service: service(), pods: [], found: object))
    #expect(emptied["subsets"] == nil)
  }

  @Test func podsWithDifferentPortsAreApart() throws {
    let pods = [
      pod("a", ip: "10.0.0.1"), pod("b", ip: "10.0.0.2", port: 9090),
      pod("c", ip: "10.0.0.3", port: nil),
    ]
    let object = try #require(
      EndpointsPlanner.plan(service: service(), pods: pods, found: nil))
    #expect(
      object["subsets"]?.arrayValue?.map { $0["ports"]?[0]?["port"] } == [8080, 9090])
    let plan = EndpointSlicePlanner.plan(service: service(), pods: pods, found: [])
    #expect(plan.create.count == 3)
  }

  @Test func publishingAllCountsTheUnreadyAsReady() throws {
    let all = service { $0.set(true, at: "spec", "publishNotReadyAddresses") }
    let slices = EndpointSlicePlanner.plan(
      service: all, pods: [pod("a", ip: "10.0.0.1", ready: false)], found: [])
    let conditions = try #require(slices.create.first?["endpoints"]?[0]?["conditions"])
    #expect(conditions == ["ready": true, "serving": false, "terminating": false])
  }

  @Test func terminatingPodsStayInSlices() throws {
    let slices = EndpointSlicePlanner.plan(
      service: service(), pods: [pod("a", ip: "10.0.0.1", deleted: true)], found: [])
    let endpoint = try #require(slices.create.first?["endpoints"]?[0])
    #expect(endpoint["conditions"] == ["ready": false, "serving": true, "terminating": true])
  }

  static let zoneHints: JSONValue = ["forZones": [["name": "z1"]]]
  static let distributions: [(String?, JSONValue?)] = [
    (nil, nil), ("PreferSameZone", zoneHints), ("PreferClose", zoneHints),
    ("PreferSameNode", ["forZones": [["name": "z1"]], "forNodes": [["name": "n1"]]]),
  ]

  @Test(arguments: distributions)
  func endpointsSayWhereTheyAreAndForWhom(distribution: String?, hints: JSONValue?) throws {
    let service = service {
      $0.set(distribution.map { .string($0) }, at: "spec", "trafficDistribution")
    }
    let pods = [pod("a", ip: "10.0.0.1"), pod("b", ip: "10.0.0.2", ready: false)]
    let slice = try #require(
      EndpointSlicePlanner.plan(service: service, pods: pods, found: [], zones: ["n1": "z1"])
        .create.first)
    #expect(slice["endpoints"]?[0]?["zone"] == "z1")
    #expect(slice["endpoints"]?[0]?["hints"] == hints)
    #expect(slice["endpoints"]?[1]?["hints"] == nil, "it serves nobody")
  }

  func named(_ slices: [JSONValue]) -> [JSONValue] {
    slices.enumerated().map { position, slice in
      var slice = slice
      slice.set(.string("web-\(position)"), at: "metadata", "name")
      return slice
    }
  }

  @Test func slicesAreBoundedAndEndpointsStayWhereTheyAre() throws {
    let pods = (0..<250).map { pod("p\($0)", ip: "10.0.\($0 / 200).\($0 % 200 + 1)") }
    let first = EndpointSlicePlanner.plan(service: service(), pods: pods, found: [])
    #expect(first.create.map { $0["endpoints"]?.arrayValue?.count } == [100, 100, 50])
    let slices = named(first.create)
    let again = EndpointSlicePlanner.plan(service: service(), pods: pods, found: slices)
    #expect(again == EndpointSlicePlanner.Plan())
    // One goes, two come: the gap is filled, the last slice takes the other.
    let gone = try #require(
      slices[0]["endpoints"]?[7]?.at("targetRef", "name")?.stringValue)
    let changed =
      pods.filter { $0.meta.name != gone }
      + [pod("new-a", ip: "10.0.9.1"), pod("new-b", ip: "10.0.9.2")]
    let plan = EndpointSlicePlanner.plan(service: service(), pods: changed, found: slices)
    #expect(plan.create.isEmpty && plan.delete.isEmpty)
    #expect(plan.update.map(\.meta.name) == ["web-0", "web-2"])
    #expect(plan.update.map { $0["endpoints"]?.arrayValue?.count } == [100, 51])
  }

  @Test func namesOfSlicesFollowTheirContents() {
    let slices = EndpointSlicePlanner.plan(
      service: service(), pods: [pod("a", ip: "10.0.0.1"), pod("b", ip: "10.0.0.2", port: 9)],
      found: []
    ).create
    let long = String(repeating: "s", count: 63)
    let names = slices.map { EndpointSlicePlanner.name(of: $0, service: long, besides: []) }
    #expect(Set(names).count == 2)
    #expect(names.allSatisfy { $0.utf8.count == 63 })
    #expect(EndpointSlicePlanner.name(of: slices[0], service: long, besides: []) == names[0])
    let other = EndpointSlicePlanner.name(of: slices[0], service: long, besides: [names[0]])
    #expect(other != names[0])
    // Services without endpoints have as good as equal slices.
    let suffixes = ["a", "b"].map {
      EndpointSlicePlanner.name(of: [:], service: $0, besides: []).dropFirst(2)
    }
    #expect(suffixes[0] != suffixes[1])
  }

  /// The earliest change that was not told yet, and none where nothing has changed.
  @Test func endpointsSayWhenTheirChangeCameAbout() {
    func pod(_ name: String, _ time: String) -> JSONValue {
      var pod = self.pod(name, ip: "10.0.0.1")
      pod.set(
        [["type": "Ready", "status": "True", "lastTransitionTime": .string(time)]], at: "status",
        "conditions")
      return pod
    }
    let service = service { $0.set("t1", at: "metadata", "creationTimestamp") }
    var other = pod("other", "t9")
    other.set(["app": "other"], at: "metadata", "labels")
    var times = TriggerTimes()
    let told = [
      [], [pod("a", "t3"), pod("b", "t2"), other], [pod("a", "t3"), pod("b", "t2")],
      [pod("a", "t5")],
    ].map { times.next(service, pods: $0) }
    #expect(told == ["t1", "t2", nil, "t5"])
    let object = TriggerTimes.stamp([:], "t")
    #expect(object.meta.annotations.dictionary.count == 1)
    #expect(TriggerTimes.stamp(object, nil).meta.annotations.isEmpty)
  }

  @Test func aServiceWithoutPodsKeepsOneEmptySlice() throws {
    let none = EndpointSlicePlanner.plan(service: service(), pods: [], found: [])
    #expect(none.create.count == 1)
    let slices = named(
      EndpointSlicePlanner.plan(
        service: service(), pods: [pod("a", ip: "10.0.0.1")], found: []
      ).create)
    let emptied = EndpointSlicePlanner.plan(service: service(), pods: [], found: slices)
    #expect(emptied.create.isEmpty && emptied.delete.isEmpty)
    #expect(emptied.update.map { [$0["endpoints"], $0["ports"]] } == [[[], []]])
    // It knows no ports, as if there had never been pods.
    #expect(
      EndpointSlicePlanner.plan(service: service(), pods: [], found: emptied.update)
        == EndpointSlicePlanner.Plan())
  }

  /// Who watches never sees the service without endpoints.
  @Test func aSliceThatWouldGoIsUsedAgain() throws {
    var slices = named(
      EndpointSlicePlanner.plan(
        service: service(), pods: [pod("a", ip: "10.0.0.1")], found: []
      ).create)
    let moved = [pod("a", ip: "10.0.0.1", port: 9090)]
    let plan = EndpointSlicePlanner.plan(service: service(), pods: moved, found: slices)
    #expect(plan.create.isEmpty && plan.delete.isEmpty)
    #expect(plan.update.map(\.meta.name) == ["web-0"])
    #expect(plan.update.first?["ports"]?[0]?["port"] == 9090)
    // That of a former service of the name goes with it.
    slices[0].set([["uid": "former"]], at: "metadata", "ownerReferences")
    let anew = EndpointSlicePlanner.plan(service: service(), pods: moved, found: slices)
    #expect(anew.create.count == 1 && anew.delete.count == 1 && anew.update.isEmpty)
  }

  /// The label is the controller's to give, whatever the service says.
  @Test(arguments: [("10.96.0.9", nil), ("None", "")] as [(String, String?)])
  func onlyHeadlessServicesAreCalledSo(address: String, label: String?) throws {
    let service = service {
      $0.set(.string(address), at: "spec", "clusterIP")
      $0.set("x", at: "metadata", "labels", ServiceEndpoints.headlessLabel)
    }
    let object = try #require(EndpointsPlanner.plan(service: service, pods: [], found: nil))
    let slice = try #require(
      EndpointSlicePlanner.plan(service: service, pods: [], found: []).create.first)
    #expect(object.meta.label(ServiceEndpoints.headlessLabel) == label)
    #expect(slice.meta.label(ServiceEndpoints.headlessLabel) == label)
  }

  @Test func aHeadlessServiceWithPortsOmitsPodsThatHaveNone() throws {
    let headless = service { $0.set("None", at: "spec", "clusterIP") }
    let pods = [pod("a", ip: "10.0.0.1", port: nil)]
    let object = try #require(EndpointsPlanner.plan(service: headless, pods: pods, found: nil))
    #expect(object["subsets"] == nil)
  }

  @Test func headlessServicesNeedNoPorts() throws {
    let headless = service {
      $0.set("None", at: "spec", "clusterIP")
      $0.set(nil, at: "spec", "ports")
    }
    let object = try #require(
      EndpointsPlanner.plan(service: headless, pods: [pod("a", ip: "10.0.0.1")], found: nil))
    #expect(object["subsets"]?[0]?["addresses"]?[0]?["ip"] == "10.0.0.1")
    #expect(object.meta.labels["service.kubernetes.io/headless"] == "")
    var slices = named(
      EndpointSlicePlanner.plan(service: headless, pods: [pod("a", ip: "10.0.0.1")], found: [])
        .create)
    #expect(slices.count == 1 && slices[0]["ports"] == [])
    // So the API shows it, and there is nothing to mend.
    slices[0]["ports"] = .null
    let settled = EndpointSlicePlanner.plan(
      service: headless, pods: [pod("a", ip: "10.0.0.1")], found: slices)
    #expect(settled == EndpointSlicePlanner.Plan())
  }

  @Test func servicesWithoutSelectorAreLeftAlone() {
    let bare = service { $0.set(nil, at: "spec", "selector") }
    let external = service { $0.set("ExternalName", at: "spec", "type") }
    #expect(!ServiceEndpoints.isManaged(bare))
    #expect(!ServiceEndpoints.isManaged(external))
    #expect(ServiceEndpoints.isManaged(service()))
  }
}
