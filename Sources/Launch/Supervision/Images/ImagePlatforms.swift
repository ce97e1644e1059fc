import Foundation
import JSONDocument

/// The platforms of the named images in a Docker or OCI archive.
///
/// containerd moves a tag before it finds that the image has no variant for this machine, and
/// accepts some such images without a message.
struct ImagePlatforms {
  private static let nameAnnotations: [String] = [
    "io.containerd.image.name", "org.opencontainers.image.ref.name",
  ]
  /// The 32-bit architecture that containerd also accepts.
  private static let compatible: [String: String] = ["amd64": "386", "arm64": "arm"]
  private static let aliases: [String: String] = ["x86_64": "amd64", "aarch64": "arm64"]

  private var platforms: [String: Set<String>] = [:]

  /// Whether this host runs programs of other architectures.
  static var isEmulated: Bool {
    let names = try? FileManager.default.contentsOfDirectory(atPath: "/proc/sys/fs/binfmt_misc")
    return (names ?? []).contains { $0.hasPrefix("qemu-") || $0.hasPrefix("rosetta") }
  }

  /// An unreadable archive has no images; containerd reports its error.
  init(archive path: String) {
    let tar = TarReader(path: path)
    self.init { name in tar?.contents(of: name).flatMap { try? JSONValue(parsing: $0) } }
  }

  /// - Parameter read: Returns a JSON file of the archive.
  init(read: (String) -> JSONValue?) {
    guard let index = read("index.json") else {
      for image in read("manifest.json")?.arrayValue ?? [] {
        let found = Self.platform(of: image["Config"]?.stringValue.flatMap(read))
        for tag in (image["RepoTags"]?.arrayValue ?? []).compactMap(\.stringValue) {
          platforms[tag, default: []].formUnion(found)
        }
      }
      return
    }
    for root in index["manifests"]?.arrayValue ?? [] {
      let names = Self.nameAnnotations.compactMap { root.at("annotations", $0)?.stringValue }
      guard let name = names.first else { continue }
      platforms[name, default: []].formUnion(Self.variants(of: root, read: read))
    }
  }

  /// Describes the images that have no variant for the architecture; nil if there are none.
  func mismatch(architecture: String = OCIImage.architecture) -> String? {
    let usable = [architecture, Self.compatible[architecture] ?? architecture].map { "linux/\($0)" }
    let foreign = platforms.filter { !$0.value.isEmpty && $0.value.isDisjoint(with: usable) }
    guard !foreign.isEmpty else { return nil }
    let parts = foreign.map { "\($0.key) is for \($0.value.sorted().joined(separator: " and "))" }
    let text = parts.sorted().joined(separator: ", ").filter { (" "..."~").contains($0) }
    return "\(text), but this host needs linux/\(architecture)"
  }

  /// An index can list variants that the archive omits.
  private static func variants(of root: JSONValue, read: (String) -> JSONValue?) -> [String] {
    func path(_ descriptor: JSONValue?) -> String {
      "blobs/" + (descriptor?["digest"]?.stringValue ?? "").replacing(":", with: "/")
    }
    var (pending, expanded, found) = ([root], Set<String>(), [String]())
    while let descriptor = pending.popLast() {
      guard let blob = read(path(descriptor)) else { continue }
      if let children = blob["manifests"]?.arrayValue {
        if expanded.insert(path(descriptor)).inserted { pending += children }
      } else {
        found += platform(of: descriptor["platform"] ?? read(path(blob["config"])))
      }
    }
    return found
  }

  /// Returns nothing for an attestation or another artifact.
  private static func platform(of value: JSONValue?) -> [String] {
    guard let name = value?["architecture"]?.stringValue, !["", "unknown"].contains(name) else {
      return []
    }
    let system = value?["os"]?.stringValue ?? ""
    return ["\(system.isEmpty ? "linux" : system)/\(aliases[name] ?? name)"]
  }
}
