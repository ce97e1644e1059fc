extension Runtime_V1_RuntimeStatus {
  /// The first required condition that is false, in the words of upstream's kubelet.
  var failure: String? {
    for (type, subject) in [("RuntimeReady", "runtime"), ("NetworkReady", "runtime network")] {
      guard let condition = conditions.first(where: { $0.type == type && !$0.status }) else {
        continue
      }
      return "container \(subject) not ready: \(type)=false reason:\(condition.reason) "
        + "message:\(condition.message)"
    }
    return nil
  }
}
