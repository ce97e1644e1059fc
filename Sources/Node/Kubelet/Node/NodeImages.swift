import ContainerRuntime
import JSONDocument

/// The images of a node as its status lists them, so that the scheduler can prefer a node that has
/// what a pod needs. Pure.
enum NodeImages {
  /// Upstream's bounds: the largest images, and of each this many names.
  static let maximumImages = 50
  static let maximumNames = 5

  static func status(_ images: [Image]) -> JSONValue {
    .array(
      images.sorted { ($1.size, $0.id) < ($0.size, $1.id) }.prefix(maximumImages).map { image in
        let names = (image.repoDigests + image.repoTags).prefix(maximumNames)
        return [
          "names": .array(names.map { .string($0) }),
          "sizeBytes": .int(Int64(clamping: image.size)),
        ]
      })
  }
}
