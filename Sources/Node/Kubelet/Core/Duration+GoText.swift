import KubernetesCore

extension Duration {
  /// The duration as Go prints it, as in `85ms` and `1h0m30.5s`. Whole milliseconds are exact.
  var goText: String {
    let (seconds, attoseconds) = components
    let nanoseconds = attoseconds / 1_000_000_000
    if seconds == 0, nanoseconds >= 1_000_000 { return "\(nanoseconds / 1_000_000)ms" }
    let hours = seconds >= 3600 ? "\(seconds / 3600)h" : ""
    let minutes = seconds >= 60 ? "\(seconds / 60 % 60)m" : ""
    return hours + minutes
      + GoDuration(nanoseconds: seconds % 60 * 1_000_000_000 + nanoseconds).description
  }
}
