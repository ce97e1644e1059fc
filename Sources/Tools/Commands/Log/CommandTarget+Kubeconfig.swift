import ChangeOwners
import Foundation
import KubernetesClient
import RecordedLog

extension CommandTarget {
  /// Names the context, because the current one can change, and a file other than kubectl's default.
  init(_ kubeconfig: KubeConfiguration?) {
    guard let (paths, context) = kubeconfig?.selection else {
      self = .unknown
      return
    }
    let files = Set(paths.map { URL(fileURLWithPath: $0).standardizedFileURL.path })
    let isDefault = files.count > 1 || files == [ClusterTarget.personalKubeconfig]
    self.init(kubeconfig: isDefault ? nil : files.first, context: context)
  }
}

extension LogOptions {
  /// Returns the cluster that printed commands name.
  func commandTarget(for log: OpenedLog) -> CommandTarget {
    guard log.kubeconfig == nil, let recording = log.source.recording else {
      return CommandTarget(log.kubeconfig)
    }
    guard
      let kubeconfig = try? ClusterTarget.load(
        kubeconfig: cluster.kubeconfig, context: cluster.context)
    else { return .unknown }
    var reached = RecordedCluster()
    reached.locate(at: kubeconfig)
    // A recorder in a pod has another address, but several clusters can also share one CA.
    let isNamed = cluster.namesKubeconfig && !reached.authority.isEmpty
    let isRecorded =
      reached.authority == recording.cluster.authority
      && (isNamed || reached.server == recording.cluster.server)
    return isRecorded ? CommandTarget(kubeconfig) : .unknown
  }
}
