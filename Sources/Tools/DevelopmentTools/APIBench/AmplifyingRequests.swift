import NIOCore
import Raft

/// Makes small requests that would cost much without the server's limits, from a seed.
struct AmplifyingRequests {
  private static let pods: String = "/api/v1/namespaces/default/pods?dryRun=All"
  private static let review: String = "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews"

  private var random: SplitMix64

  init(seed: UInt64) { random = SplitMix64(seed: seed) }

  mutating func next() -> LoadRequest {
    // Half of the requests stay below upstream's limit of 99 aliases for each value.
    let aliases = 1 + random.next(below: random.pick([95, 1_000]))
    let count = 1 + random.next(below: 2_000)
    switch random.next(below: 6) {
    case 0:
      let values = list(random.pick(["a", "'-'"]), count)
      return yaml(
        Self.review,
        "spec: {resourceAttributes: {labelSelector: {requirements: "
          + "[&r {key: k, operator: In, values: [\(values)]}, \(list("*r", aliases))]}}}")
    case 1:
      return pod("containers: [&c {ports: [\(list("{}", count))]}, \(list("*c", aliases))]")
    case 2:
      let text = String(repeating: "x", count: count)
      return pod("containers: [{name: c, image: i, args: [&s \(text), \(list("*s", aliases))]}]")
    case 3:
      let levels = (1...1 + aliases % 12).map { "&l\($0) [\(list("*l\($0 - 1)", 9))]" }
      return pod("containers: [&l0 {}, \(levels.joined(separator: ","))]")
    case 4:
      let name = String(repeating: "_", count: count)
      return pod("containers: [&c {name: \(name)}, \(list("*c", aliases))]")
    default:
      let body = #"{"metadata":{"name":"a"},"spec":{"containers":[\#(list("{}", count))]}}"#
      return LoadRequest(
        method: "POST", path: Self.pods, contentType: "application/json",
        body: ByteBuffer(string: body))
    }
  }

  private func list(_ item: String, _ count: Int) -> String {
    Array(repeating: item, count: count).joined(separator: ",")
  }

  private func pod(_ spec: String) -> LoadRequest {
    yaml(Self.pods, "{apiVersion: v1, kind: Pod, metadata: {name: a}, spec: {\(spec)}}")
  }

  private func yaml(_ path: String, _ text: String) -> LoadRequest {
    LoadRequest(
      method: "POST", path: path, contentType: "application/yaml", body: ByteBuffer(string: text))
  }
}
