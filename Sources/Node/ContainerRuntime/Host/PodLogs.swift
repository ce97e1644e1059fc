import Foundation

/// Where the output of pods is: under the names that collectors of logs look for on every node.
public struct PodLogs: Sendable, Hashable {
  private var root: String

  public init(root: String = "/var/log") { self.root = root }

  /// Holds a folder for each pod.
  public var pods: String { "\(root)/pods" }
  private var links: String { "\(root)/containers" }

  /// Holds a folder for each container.
  public func folder(namespace: String, name: String, uid: String) -> String {
    "\(pods)/\(namespace)_\(name)_\(uid)"
  }

  /// Makes a log known by the names of its pod and container.
  public func link(_ log: String, namespace: String, pod: String, container: String, id: String) {
    let ending = ".log"
    // The kernel's bound for a name.
    let name = "\(pod)_\(namespace)_\(container)-\(id)".prefix(255 - ending.count)
    try? FileManager.default.createDirectory(atPath: links, withIntermediateDirectories: true)
    try? FileManager.default.createSymbolicLink(
      atPath: "\(links)/\(name)\(ending)", withDestinationPath: log)
  }

  /// Removes a log, with what was split off it.
  public func remove(_ log: String) {
    let folder = (log as NSString).deletingLastPathComponent
    let name = (log as NSString).lastPathComponent
    for file in Self.names(in: folder) where file == name || file.hasPrefix("\(name).") {
      try? FileManager.default.removeItem(atPath: "\(folder)/\(file)")
    }
    removeLinks(below: log)
  }

  /// Removes all logs of pods.
  public func remove(pods uids: Set<String>) {
    for name in Self.names(in: pods) {
      guard let uid = name.split(separator: "_").last, uids.contains(String(uid)) else { continue }
      try? FileManager.default.removeItem(atPath: "\(pods)/\(name)")
      removeLinks(below: "\(pods)/\(name)")
    }
  }

  private func removeLinks(below path: String) {
    let files = FileManager.default
    for name in Self.names(in: links) {
      let link = "\(links)/\(name)"
      guard let target = try? files.destinationOfSymbolicLink(atPath: link),
        target == path || target.hasPrefix("\(path)/")
      else { continue }
      try? files.removeItem(atPath: link)
    }
  }

  private static func names(in folder: String) -> [String] {
    (try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []
  }
}
