import ContainerRuntime
import JSONDocument

/// Decides whether the runtime injects CDI devices. One that does not ignores them silently. Pure.
enum CDISupport {
  /// The first containerd that reads CRI's `CDI_devices`.
  private static let minimumContainerd: [Int] = [1, 7, 2]

  /// Returns why the runtime would ignore CDI devices, or nil. Runtimes other than containerd are
  /// trusted to implement CRI.
  ///
  /// - Parameter configuration: The `config` entry of the runtime's verbose status.
  static func obstacle(runtime: RuntimeVersion, configuration: String?) -> String? {
    guard runtime.name == "containerd" else { return nil }
    let numbers = runtime.version.split { !$0.isNumber }.prefix(3).compactMap { Int($0) }
    let isEnabled = (try? JSONValue(parsing: Array((configuration ?? "").utf8)))?["enableCDI"]?
      .boolValue
    if numbers.lexicographicallyPrecedes(minimumContainerd) {
      return "containerd \(runtime.version) does not support CDI; install containerd 1.7.2 or later"
    }
    guard isEnabled == false else { return nil }
    return "CDI is disabled in containerd \(runtime.version); set enable_cdi = true in its "
      + "configuration and restart it"
  }
}
