import Foundation
import Glibc
import JSONDocument
import KubernetesCore

/// Volumes that live as long as their pod.
enum EmptyDirectory {
  /// What was in memory is gone after a restart of the machine, though its folder is there.
  static func isMade(_ path: String, _ source: JSONValue) -> Bool {
    source["medium"] == "Memory"
      ? MemoryFolder.isMounted(path) : FileManager.default.fileExists(atPath: path)
  }

  /// - Parameter memory: what the node can give, for one that is in memory and says no size.
  static func make(_ path: String, _ source: JSONValue, pod: CoreV1.Pod, memory: Int64?) throws {
    try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
    let medium = source["medium"]?.stringValue ?? ""
    do {
      switch medium {
      case "": chmod(path, 0o777)
      case "Memory":
        try MemoryFolder.make(path, bytes: memoryBytes(source, pod: pod) ?? memory)
      default:
        throw PodError("FailedMount", "emptyDir medium \(medium) is not supported on this node")
      }
    } catch {
      // What is there counts as made.
      rmdir(path)
      throw error
    }
  }

  /// The volume's own limit, or what the pod's containers may use together, if that is less. Pure.
  static func memoryBytes(_ source: JSONValue, pod: CoreV1.Pod) -> Int64? {
    func bytes(_ value: JSONValue?) -> Int64? {
      value?.stringValue.flatMap { Quantity(parsing: $0)?.value }.flatMap { $0 > 0 ? $0 : nil }
    }
    let limits = (pod.spec.containers.map(\.json) + pod.spec.initContainers.map(\.json)).map {
      bytes($0.at("resources", "limits", "memory"))
    }
    let known = limits.compactMap { $0 }
    // Quantities, whose sums have an upper bound.
    let whole =
      known.count == limits.count && !known.isEmpty
      ? known.reduce(Quantity.zero) { $0 + Quantity($1) }.value : nil
    return [bytes(source["sizeLimit"]), whole].compactMap { $0 }.min()
  }
}
