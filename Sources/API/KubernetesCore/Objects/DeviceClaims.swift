/// What the scheduler, which gives claims their devices, and the controller that takes them back agree on.
package enum DeviceClaims {
  /// Keeps a claim for as long as it has devices.
  package static let finalizer = "resource.kubernetes.io/delete-protection"
}
