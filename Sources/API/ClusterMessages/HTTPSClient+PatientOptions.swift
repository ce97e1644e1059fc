import KubernetesClient

extension HTTPSClient.Options {
  /// Returns the options for an operator's requests, which are sent once and outlast slow disks and
  /// links. A caller that has other servers to ask stops waiting by itself.
  public static func patient(userAgent: String) -> HTTPSClient.Options {
    var options = HTTPSClient.Options(
      userAgent: userAgent, requestTimeoutSeconds: 60, retryBudgetMilliseconds: 0)
    options.handshakeTimeoutSeconds = 10
    return options
  }
}
