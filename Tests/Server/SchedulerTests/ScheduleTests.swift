import JSONDocument
import KubernetesClient
import Testing

@testable import Scheduler

func node(
  _ name: String, cpu: String = "4", memory: String = "8Gi", pods: Int = 110,
  labels: JSONValue = [:], taints: JSONValue = [], unschedulable: Bool = false,
  images: [String: Int64] = [:], features: JSONValue = []
) -> JSONValue {
  var labels = labels
  labels["kubernetes.io/hostname"] = .string(name)
  return [
    "metadata": ["name": .string(name), "labels": labels],
    "spec": ["taints": taints, "unschedulable": .bool(unschedulable)],
    "status": [
      "allocatable": [
        "cpu": .string(cpu), "memory": .string(memory), "pods": .string("\(pods)"),
      ],
      "images": .array(
        images.map { ["names": [.string($0.key)], "sizeBytes": .int($0.value << 20)] }),
      "declaredFeatures": features,
    ],
  ]
}

func pod(
  _ name: String, cpu: String? = nil, on node: String? = nil, labels: JSONValue = [:],
  owner: String? = nil, spec: JSONValue = [:]
) -> JSONValue {
  var spec = spec
  var container: JSONValue = spec["container"] ?? ["name": "c"]
  spec["container"] = nil
  if let cpu { container["resources"] = ["requests": ["cpu": .string(cpu)]] }
  spec["containers"] = [container]
  spec["nodeName"] = node.map { .string($0) }
  var metadata: JSONValue = [
    "name": .string(name), "namespace": "n", "uid": .string(name), "labels": labels,
  ]
  if let owner {
    metadata["ownerReferences"] = [
      ["kind": "ReplicaSet", "uid": .string(owner), "controller": true]
    ]
  }
  return ["metadata": metadata, "spec": spec]
}

@Suite struct ScheduleTests {
  struct Case: Sendable, CustomTestStringConvertible {
    var name: String
    var nodes: [JSONValue]
    var pods: [JSONValue] = []
    var pod: JSONValue
    /// A node's name, or the message.
    var expected: String

    var testDescription: String { name }
  }

  static let near: JSONValue = [
    "labelSelector": ["matchLabels": ["app": "web"]], "topologyKey": "kubernetes.io/hostname",
  ]
  static let gpu: JSONValue = [["key": "gpu", "value": "yes", "effect": "NoSchedule"]]

  static let restartsAll: JSONValue = [
    "restartPolicyRules": [
      [
        "action": "RestartAllContainers",
        "exitCodes": ["operator": "In", "values": [1]],
      ]
    ]
  ]

  static func zone(_ name: String) -> JSONValue { ["topology.kubernetes.io/zone": .string(name)] }

  static func affinity(_ kind: String) -> JSONValue {
    ["affinity": [kind: ["requiredDuringSchedulingIgnoredDuringExecution": [near]]]]
  }

  static let cases: [Case] = [
    Case(
      name: "no nodes", nodes: [], pod: pod("p"),
      expected: "no nodes available to schedule pods"),
    Case(
      name: "too little of everything", nodes: [node("a", cpu: "1"), node("b", cpu: "1")],
      pod: pod("p", cpu: "1001m"), expected: "0/2 nodes are available: 2 Insufficient cpu."),
    Case(
      name: "what runs is counted", nodes: [node("a", cpu: "1"), node("b", cpu: "1")],
      pods: [pod("x", cpu: "600m", on: "a")], pod: pod("p", cpu: "500m"), expected: "b"),
    Case(
      name: "each node gives its reason",
      nodes: [
        node("a", pods: 0), node("b", taints: gpu), node("c", unschedulable: true),
        node("d", cpu: "100m"),
      ],
      pod: pod("p", cpu: "1"),
      expected: "0/4 nodes are available: 1 Insufficient cpu, 1 Too many pods, "
        + "1 node(s) had untolerated taint(s), 1 node(s) were unschedulable."),
    Case(
      name: "a toleration opens the node", nodes: [node("a", taints: gpu)],
      pod: pod("p", spec: ["tolerations": [["key": "gpu", "operator": "Exists"]]]),
      expected: "a"),
    Case(
      name: "a toleration of another value does not", nodes: [node("a", taints: gpu)],
      pod: pod("p", spec: ["tolerations": [["key": "gpu", "value": "no"]]]),
      expected: "0/1 nodes are available: 1 node(s) had untolerated taint(s)."),
    Case(
      name: "the node selector", nodes: [node("a"), node("b", labels: ["disk": "ssd"])],
      pod: pod("p", spec: ["nodeSelector": ["disk": "ssd"]]), expected: "b"),
    Case(
      name: "required node affinity", nodes: [node("a", labels: ["n": "3"]), node("b")],
      pod: pod(
        "p",
        spec: [
          "affinity": [
            "nodeAffinity": [
              "requiredDuringSchedulingIgnoredDuringExecution": [
                "nodeSelectorTerms": [
                  ["matchExpressions": [["key": "n", "operator": "Gt", "values": ["3"]]]]
                ]
              ]
            ]
          ]
        ]),
      expected: "0/2 nodes are available: 2 node(s) didn't match Pod's node affinity/selector."),
    Case(
      name: "a node that can do what the pod needs",
      nodes: [node("a"), node("b", cpu: "1", features: ["RestartAllContainersOnContainerExits"])],
      pod: pod("p", spec: ["container": restartsAll]), expected: "b"),
    Case(
      name: "no node that can", nodes: [node("a", features: ["Other"]), node("b", cpu: "0")],
      pod: pod("p", cpu: "1", spec: ["container": restartsAll]),
      expected: "0/2 nodes are available: 1 Insufficient cpu, "
        + "1 node(s) didn't match Pod's required features."),
    Case(
      name: "a host port is taken once", nodes: [node("a"), node("b")],
      pods: [
        pod("x", on: "a", spec: ["container": ["ports": [["hostPort": 80, "containerPort": 80]]]])
      ],
      pod: pod("p", spec: ["container": ["ports": [["hostPort": 80, "containerPort": 80]]]]),
      expected: "b"),
    Case(
      name: "affinity goes where the others are", nodes: [node("a"), node("b")],
      pods: [pod("x", on: "b", labels: ["app": "web"]), pod("y", cpu: "3", on: "b")],
      pod: pod("p", spec: affinity("podAffinity")), expected: "b"),
    Case(
      name: "affinity goes where one pod matches all terms", nodes: [node("a"), node("b")],
      pods: [
        pod("x", on: "a", labels: ["app": "web"]), pod("y", on: "a", labels: ["tier": "front"]),
        pod("z", cpu: "3", on: "b", labels: ["app": "web", "tier": "front"]),
      ],
      pod: pod(
        "p",
        spec: [
          "affinity": [
            "podAffinity": [
              "requiredDuringSchedulingIgnoredDuringExecution": [
                near,
                [
                  "labelSelector": ["matchLabels": ["tier": "front"]],
                  "topologyKey": "kubernetes.io/hostname",
                ],
              ]
            ]
          ]
        ]), expected: "b"),
    Case(
      name: "the first of a group may go anywhere", nodes: [node("a")],
      pod: pod("p", labels: ["app": "web"], spec: affinity("podAffinity")), expected: "a"),
    Case(
      name: "affinity to nobody", nodes: [node("a")],
      pod: pod("p", spec: affinity("podAffinity")),
      expected: "0/1 nodes are available: 1 node(s) didn't match pod affinity rules."),
    Case(
      name: "anti-affinity keeps away", nodes: [node("a"), node("b", cpu: "1")],
      pods: [pod("x", on: "a", labels: ["app": "web"])],
      pod: pod("p", spec: affinity("podAntiAffinity")), expected: "b"),
    Case(
      name: "anti-affinity of who is there bars", nodes: [node("a")],
      pods: [pod("x", on: "a", spec: affinity("podAntiAffinity"))],
      pod: pod("p", labels: ["app": "web"]),
      expected: "0/1 nodes are available: "
        + "1 node(s) didn't satisfy existing pods anti-affinity rules."),
    Case(
      name: "hard spread", nodes: [node("a", cpu: "64"), node("b", cpu: "1")],
      pods: [pod("x", on: "a", labels: ["app": "web"])],
      pod: pod(
        "p", labels: ["app": "web"],
        spec: [
          "topologySpreadConstraints": [
            [
              "maxSkew": 1, "topologyKey": "kubernetes.io/hostname",
              "whenUnsatisfiable": "DoNotSchedule",
              "labelSelector": ["matchLabels": ["app": "web"]],
            ]
          ]
        ]),
      expected: "b"),
    Case(
      name: "a node without one of the labels counts for no constraint",
      nodes: [node("a", labels: ["x": "1", "y": "1"]), node("b", labels: ["x": "2"])],
      pods: [pod("x", on: "a", labels: ["app": "web"])],
      pod: pod(
        "p", labels: ["app": "web"],
        spec: [
          "topologySpreadConstraints": [
            [
              "maxSkew": 1, "topologyKey": "x", "whenUnsatisfiable": "DoNotSchedule",
              "labelSelector": ["matchLabels": ["app": "web"]],
            ],
            [
              "maxSkew": 9, "topologyKey": "y", "whenUnsatisfiable": "DoNotSchedule",
              "labelSelector": ["matchLabels": ["app": "web"]],
            ],
          ]
        ]), expected: "a"),
    Case(
      name: "what the pod asks for as a whole", nodes: [node("a", cpu: "1")],
      pod: pod("p", cpu: "100m", spec: ["resources": ["requests": ["cpu": "2"]]]),
      expected: "0/1 nodes are available: 1 Insufficient cpu."),
    Case(
      name: "what a pod holds until it is smaller", nodes: [node("a", cpu: "4")],
      pods: [
        {
          var shrinking = pod("x", cpu: "1", on: "a")
          shrinking["status"] = [
            "containerStatuses": [["name": "c", "allocatedResources": ["cpu": "3"]]]
          ]
          return shrinking
        }()
      ],
      pod: pod("p", cpu: "2"), expected: "0/1 nodes are available: 1 Insufficient cpu."),
    Case(
      name: "pods of one owner spread", nodes: [node("a", cpu: "64"), node("b", cpu: "8")],
      pods: [pod("x", on: "a", owner: "rs")], pod: pod("p", owner: "rs"), expected: "b"),
    Case(
      name: "pods of one owner spread over zones",
      nodes: [
        node("a", cpu: "64", labels: zone("x")), node("b", cpu: "64", labels: zone("x")),
        node("c", cpu: "8", labels: zone("y")),
      ],
      pods: [pod("x", on: "a", owner: "rs")], pod: pod("p", owner: "rs"), expected: "c"),
    Case(
      name: "a soft taint is avoided",
      nodes: [
        node("a", taints: [["key": "k", "effect": "PreferNoSchedule"]]), node("b", cpu: "1"),
      ],
      pod: pod("p"), expected: "b"),
    Case(
      name: "where a large image is", nodes: [node("a"), node("b", images: ["big:latest": 900])],
      pod: pod("p", spec: ["container": ["image": "big"]]), expected: "b"),
    Case(
      name: "a small image draws nobody", nodes: [node("a"), node("b", images: ["x/small:1": 9])],
      pods: [pod("x", on: "b")], pod: pod("p", spec: ["container": ["image": "x/small:1"]]),
      expected: "a"),
    Case(
      name: "who is there would be alone", nodes: [node("a"), node("b", cpu: "1")],
      pods: [
        pod(
          "x", on: "a",
          spec: [
            "affinity": [
              "podAntiAffinity": [
                "preferredDuringSchedulingIgnoredDuringExecution": [
                  ["weight": 100, "podAffinityTerm": near]
                ]
              ]
            ]
          ])
      ], pod: pod("p", labels: ["app": "web"]), expected: "b"),
    Case(
      name: "equal nodes take turns", nodes: [node("a"), node("b")],
      pods: [pod("x", on: "a")], pod: pod("p"), expected: "b"),
  ]

  @Test(arguments: cases) func decide(_ example: Case) {
    var cluster = ClusterSnapshot(nodes: example.nodes, pods: example.pods)
    switch cluster.schedule(SchedulingPod(example.pod)) {
    case .place(let node, _): #expect(node == example.expected)
    case let decision: #expect(decision.message == example.expected)
    }
  }

  /// Pods that name their node, as those of DaemonSets do, are looked at there alone.
  @Test func nodesThatAPodDoesNotNameAreNotLookedAt() {
    let affinity: JSONValue = [
      "nodeAffinity": [
        "requiredDuringSchedulingIgnoredDuringExecution": [
          "nodeSelectorTerms": [
            ["matchFields": [["key": "metadata.name", "operator": "In", "values": ["a"]]]]
          ]
        ]
      ]
    ]
    var cluster = ClusterSnapshot(nodes: [node("a", cpu: "1"), node("b"), node("c")])
    let decision = cluster.schedule(
      SchedulingPod(pod("p", cpu: "2", spec: ["affinity": affinity])))
    #expect(
      decision.message
        == "0/3 nodes are available: 1 Insufficient cpu, 2 node(s) didn't satisfy plugin(s) "
        + "[NodeAffinity].")
  }
}
