import Foundation
import Synchronization
import YAMLDocument

/// Writes the warnings about kubeconfig files to standard error, which is the terminal of a command
/// and the log of a service. A process loads a file many times, but shows each warning once.
enum KubeconfigWarnings {
  /// The most warnings that a process shows.
  private static let maximumCount: Int = 100
  private static let shown: Mutex<Set<String>> = Mutex([])

  static func show(_ warnings: [YAMLWarning], of path: String) {
    for line in warnings.map({ "warning: \(path): \($0)\n" })
    where shown.withLock({ $0.count < maximumCount && $0.insert(line).inserted }) {
      try? FileHandle.standardError.write(contentsOf: Data(line.utf8))
    }
  }
}
