import ClusterConfiguration
import JSONDocument
import KubernetesCore

extension ServerStatus {
  /// Nil unless the server's supervisor has restarted it.
  public var restarts: ProcessRestarts? {
    get {
      guard let value = json["restarts"], let count = value["count"]?.intValue,
        let seconds = value["lastSeconds"]?.intValue, let reason = value["lastReason"]?.stringValue
      else { return nil }
      return ProcessRestarts(count: Int(count), lastSeconds: seconds, lastReason: reason)
    }
    set {
      json["restarts"] = newValue.map {
        [
          "count": JSONValue($0.count), "lastSeconds": .int($0.lastSeconds),
          "lastReason": .string($0.lastReason),
        ]
      }
    }
  }
}
