import ChildProcesses
import ClusterConfiguration
import Logging

extension ServiceAccountKeys {
  /// `complete`, while the server starts.
  func completeInBackground(logger: Logger) {
    OwnThread.run {
      do {
        try complete()
      } catch {
        logger.error("cannot generate the service account signing key: \(error)")
      }
    }
  }
}
