import Testing

@testable import APIRegistry
@testable import APIServer

@Suite struct KindMismatchTests {
  private static let scheme = "in scheme \"pkg/api/legacyscheme/scheme.go:30\""

  @Test(arguments: [
    (
      "v1 Secret", "v1 ConfigMap",
      "Secret in version \"v1\" cannot be handled as a ConfigMap: converting (v1.Secret) to "
        + "(core.ConfigMap): unknown conversion"
    ),
    (
      "v1 Pod", "policy/v1 Eviction",
      "Pod in version \"v1\" cannot be handled as a Eviction: converting (v1.Pod) to "
        + "(policy.Eviction): unknown conversion"
    ),
    (
      "v2 ConfigMap", "v1 ConfigMap",
      "ConfigMap in version \"v2\" cannot be handled as a ConfigMap: no kind \"ConfigMap\" is "
        + "registered for version \"v2\" \(scheme)"
    ),
    (
      "apps/v1 deployment", "apps/v1 Deployment",
      "deployment in version \"v1\" cannot be handled as a Deployment: no kind \"deployment\" is "
        + "registered for version \"apps/v1\" \(scheme)"
    ),
    (
      "apps/v1beta1 Deployment", "apps/v1 Deployment",
      "the API version in the data (apps/v1beta1) does not match the expected API version (apps/v1)"
    ),
    (
      "autoscaling/v1 HorizontalPodAutoscaler", "autoscaling/v2 HorizontalPodAutoscaler",
      "the API version in the data (autoscaling/v1) does not match the expected API version "
        + "(autoscaling/v2)"
    ),
  ])
  func mismatchesAreTold(given: String, expected: String, message: String) {
    let (given, expected) = (given.split(separator: " "), expected.split(separator: " "))
    let mismatch = KindMismatch(
      kind: String(given[1]), apiVersion: String(given[0]), expected: String(expected[1]),
      expectedVersion: String(expected[0]))
    #expect(mismatch.status.message == message)
    #expect(mismatch.status.code == 400)
  }
}
