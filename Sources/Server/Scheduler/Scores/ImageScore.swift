import JSONDocument
import KubernetesCore

/// Prefers nodes that have a pod's images already. Pure; the figures are upstream's.
struct ImageScore {
  /// Below this an image is fetched soon enough.
  private static let least: Int64 = 23 << 20
  private static let mostPerContainer: Int64 = 1_000 << 20

  /// How much of an image counts: what few nodes have would otherwise draw all pods there.
  private let shares: [(image: String, share: Double)]
  private let most: Int64

  /// Nil where no node has any of them.
  init?(_ pod: SchedulingPod, cluster: ClusterSnapshot) {
    guard !cluster.imageNodes.isEmpty else { return nil }
    let spec = CoreV1.Pod(pod.object).spec
    let images = (spec.initContainers + spec.containers).map(\.image).filter { !$0.isEmpty }
      .map(Self.tagged)
    shares = images.compactMap { image in
      cluster.imageNodes[image].map { (image, Double($0) / Double(cluster.nodes.count)) }
    }
    if shares.isEmpty { return nil }
    most = Self.mostPerContainer * Int64(images.count)
  }

  func score(_ node: SchedulingNode) -> Int64 {
    let size = shares.reduce(0) { $0 + Int64(Double(node.facts.images[$1.image] ?? 0) * $1.share) }
    return 100 * (min(max(size, Self.least), most) - Self.least) / (most - Self.least)
  }

  static func tagged(_ image: String) -> String {
    let name = image.split(separator: "/", omittingEmptySubsequences: false).last ?? ""
    return name.contains(":") ? image : "\(image):latest"
  }
}
