import ClusterMessages
import KubernetesCore
import Synchronization

/// The commit and the optimization of an executable.
package struct ExecutableBuild: Sendable {
  private static let running: Mutex<ExecutableBuild> = Mutex(
    ExecutableBuild(commit: "unknown", isOptimized: true))

  /// The build of this process. The executable sets it before it parses its command line, so that a
  /// new commit recompiles no library.
  package static var current: ExecutableBuild {
    get { running.withLock { $0 } }
    set { running.withLock { $0 = newValue } }
  }

  let commit: String
  let isOptimized: Bool

  package init(commit: String, isOptimized: Bool) {
    self.commit = commit
    self.isOptimized = isOptimized
  }

  /// The output of `--version`.
  var versionLine: String {
    "taffrail \(BuildVersion.release) (Kubernetes \(KubernetesRelease.short), commit \(commit))"
      + (isOptimized ? "" : " unoptimized")
  }
}
