import JSONDocument
import KubernetesClient
import KubernetesCore
import Testing

@testable import Scheduler

/// How nodes are judged; the numbers are those of kube-scheduler.
@Suite struct ScoreTests {
  private static func cluster(_ node: JSONValue, _ pods: [JSONValue]) throws -> SchedulingNode {
    try #require(ClusterSnapshot(nodes: [node], pods: pods).nodes["a"])
  }

  /// Containers that ask for nothing count as 100m and 200Mi, each.
  @Test(arguments: [(1, 97), (2, 95)]) func whatIsFree(containers: Int, expected: Int64) throws {
    var pod = pod("p")
    pod.set(
      .array((0..<containers).map { ["name": .string("c\($0)")] }), at: "spec", "containers")
    let score = NodeScores.leastAllocated(
      SchedulingPod(pod), try Self.cluster(node("a"), []))
    #expect(score == expected)
  }

  /// Whether the pod makes the node more even counts, not how even it is.
  @Test(arguments: [("0", "4Gi", 87), ("1", "0", 68), ("0", "0", 0)])
  func balance(cpu: String, memory: String, expected: Int64) throws {
    var wanted = pod("p")
    wanted.set(
      [
        ["name": "c", "resources": ["requests": ["cpu": .string(cpu), "memory": .string(memory)]]]
      ],
      at: "spec", "containers")
    let node = try Self.cluster(node("a"), [pod("x", cpu: "2", on: "a")])
    #expect(NodeScores.balanced(SchedulingPod(wanted), node) == expected)
  }

  /// Bare pods spread with those of their services.
  @Test func servicesSpreadTheirPods() {
    var cluster = ClusterSnapshot(
      nodes: [node("a", cpu: "64"), node("b", cpu: "8")],
      pods: [pod("x", on: "a", labels: ["app": "web"])])
    let other = SchedulingPod(pod("p", labels: ["app": "web"]))
    let nodes = Array(cluster.existing)
    #expect(SpreadScore.scores(other, nodes: nodes, cluster: cluster) == nil)
    cluster.setService(
      ObjectKey(namespace: "n", name: "web"), ["spec": ["selector": ["app": "web"]]])
    #expect(SpreadScore.scores(other, nodes: nodes, cluster: cluster) == [66, 100])
  }

  /// Wishes count by their part of what the best node offers.
  @Test func wishesAreWeighed() {
    func wish(_ weight: Int64, _ value: String) -> JSONValue {
      [
        "weight": .int(weight),
        "preference": [
          "matchExpressions": [["key": "d", "operator": "In", "values": [.string(value)]]]
        ],
      ]
    }
    let affinity: JSONValue = [
      "nodeAffinity": [
        "preferredDuringSchedulingIgnoredDuringExecution": [wish(40, "x"), wish(10, "y")]
      ]
    ]
    let cluster = ClusterSnapshot(
      nodes: [node("a", labels: ["d": "x"]), node("b", labels: ["d": "y"]), node("c")])
    let scores = NodeScores.total(
      SchedulingPod(pod("p", spec: ["affinity": affinity])), nodes: Array(cluster.existing),
      cluster: cluster)
    #expect(scores.map { $0 - scores[2] } == [200, 50, 0])
  }

  /// Anybody may ask for more than can be counted; who goes again leaves nothing behind.
  @Test func sumsStayNumbers() throws {
    let most: JSONValue = ["requests": ["cpu": "9E", "memory": "5E"]]
    var greedy = pod("x", on: "a")
    greedy.set(
      [["name": "c1", "resources": most], ["name": "c2", "resources": most], ["name": "c3"]],
      at: "spec", "containers")
    #expect(SchedulingPod(greedy).requestsForScore.memory == .max)
    var cluster = ClusterSnapshot(nodes: [node("a")], pods: [pod("y", cpu: "3", on: "a"), greedy])
    cluster.remove("x")
    let left = try #require(cluster.nodes["a"])
    #expect(left.used.milliCPU == 3_000)
    #expect(NodeScores.leastAllocated(SchedulingPod(pod("p")), left) == 58)
  }

  @Test func imagesOfAnySizeAreWeighed() throws {
    var node = node("a")
    node.set([["names": ["i:1"], "sizeBytes": .int(.max)]], at: "status", "images")
    let cluster = ClusterSnapshot(nodes: [node])
    let images = try #require(
      ImageScore(SchedulingPod(pod("p", spec: ["container": ["image": "i:1"]])), cluster: cluster))
    #expect(images.score(try #require(cluster.nodes["a"])) == 100)
  }
}
