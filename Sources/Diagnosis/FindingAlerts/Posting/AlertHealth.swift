import ClusterChecks

/// The faults of the alerts themselves, for the readiness probe and the channel. Pure.
struct AlertHealth: Sendable {
  var isChecking: Bool = false
  /// Whether the webhook accepted the last request.
  var isDelivering: Bool = true
  private var isSaving: Bool = true
  private var reportedDrops: Int = 0

  /// The probe needs no login, so this names no path or host.
  var unreadiness: String? {
    guard isChecking else { return "the checks cannot see the cluster's present" }
    guard isDelivering else { return "the webhook did not accept the last message" }
    return isSaving ? nil : "the incidents cannot be saved"
  }

  /// Returns the text of each new notice. Dropped messages are reported once the webhook works.
  ///
  /// - Parameter dropped: The total since the start.
  mutating func notices(saveFailure: String?, dropped: Int) -> [String] {
    var notices: [String] = []
    if let saveFailure, isSaving {
      notices.append("Cannot save the incidents: \(saveFailure). A restart may repeat alerts.")
    }
    isSaving = saveFailure == nil
    if isDelivering, dropped > reportedDrops {
      notices.append(
        "The webhook missed \(counted(dropped - reportedDrops, "message")). "
          + "The output of `taffrail check --follow` has all.")
      reportedDrops = dropped
    }
    return notices
  }
}
