import Foundation

/// The network namespaces that one containerd has mounted in /var/run/netns, which it shares with
/// other programs. They are found in its files, so that it need not be running.
struct SandboxNamespaces: Sendable {
  private static let prefix: String = "/var/run/netns/cni-"

  var runtime: NodeRuntime

  /// Unmounts and deletes the namespaces. Stop their processes first.
  func remove() {
    let tasks = "\(runtime.runDirectory)/containerd/io.containerd.runtime.v2.task/k8s.io"
    let bundles = (try? FileManager.default.contentsOfDirectory(atPath: tasks)) ?? []
    // The database also has sandboxes whose task has ended; the bundles outlast its corruption.
    let files =
      ["\(runtime.containerdRoot)/io.containerd.metadata.v1.bolt/meta.db"]
      + bundles.map { "\(tasks)/\($0)/config.json" }
    let paths = files.flatMap { file in
      (try? Data(contentsOf: URL(fileURLWithPath: file), options: .alwaysMapped)).map(Self.paths)
        ?? []
    }
    for path in Set(paths) {
      umount2(path, Int32(MNT_DETACH | UMOUNT_NOFOLLOW))
      unlink(path)
    }
  }

  /// Returns the namespaces in containerd's JSON records. A pod cannot add one: quotes in its text
  /// are escaped, and the keys of its annotations are sorted, unlike the pairs that are matched.
  static func paths(in data: Data) -> [String] {
    let uuidLength = 36
    let contexts = [(#""NetNSPath":""#, #"","IP":"#), (#""type":"network","path":""#, "\"")]
    return contexts.flatMap { before, after -> [String] in
      let marker = Data((before + prefix).utf8)
      var found: [String] = []
      var start = data.startIndex
      while let match = data.range(of: marker, in: start..<data.endIndex) {
        start = match.upperBound
        let name = String(decoding: data[start...].prefix(uuidLength), as: UTF8.self)
        if UUID(uuidString: name) != nil,
          data[start...].dropFirst(uuidLength).starts(with: after.utf8)
        {
          found.append(prefix + name)
        }
      }
      return found
    }
  }
}
