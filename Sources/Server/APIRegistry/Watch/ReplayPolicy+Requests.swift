import Keyspace
import KubernetesCore

extension ReplayPolicy {
  /// The distance within which a watch with a selector is replayed. The store reads every event of
  /// the resource for it, however few the selector matches.
  static let selectedRevisions: Revision = 5_000

  /// Creates the policy for a client that receives every event that the store reads for it.
  init(reader: UserInfo?) {
    self.init(owner: reader.map { Array($0.tenant.utf8) })
  }
}

extension UserInfo {
  /// The party that gets one share of the history. A namespace's administrator can create any
  /// number of service accounts, so they count as one.
  package var tenant: String {
    ServiceAccountIdentity.account(ofUser: name).map { "/" + $0.namespace } ?? name
  }
}

extension WatchStart {
  /// The narrowest key prefix that contains every event of the watch.
  var storePrefix: Key { onlyKey ?? selectedKey ?? prefix }

  /// Allows a replay only if it costs in proportion to the watch's own events, or little.
  var replayPolicy: ReplayPolicy {
    guard let reader = selection.reader else { return ReplayPolicy() }
    var policy = ReplayPolicy(reader: reader)
    if NodeIdentity.nodeName(of: reader) != nil
      || NodeNameField.required(by: selection, of: info) != nil
    {
      // Nodes resume by the thousand, and the node index makes their relist cheap.
      policy.maximumRevisions = 0
    } else if selection.hasSelectors, onlyKey == nil, selectedKey == nil {
      policy.maximumRevisions = ReplayPolicy.selectedRevisions
      policy.waits = false
    }
    return policy
  }
}
