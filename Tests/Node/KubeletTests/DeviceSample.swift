import JSONDocument
import Logging
import PluginProtocols

@testable import Kubelet

/// Pods and devices for the tests of device plugins and DRA.
enum DeviceSample {
  static let resource: String = "example.com/gpu"
  static let logger: Logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
  static let grant: DeviceLedger.Grant = .init(
    edits: ContainerEdits(), needsPreStart: false)

  /// - Parameter containers: Such as `i2 s1 a1`: an init container, a sidecar and an app container
  ///   with their device counts. They are named `c0`, `c1` and so on.
  static func pod(_ containers: String, uid: String = "u", resource: String = resource)
    -> PodSpecification
  {
    var (initial, main): ([JSONValue], [JSONValue]) = ([], [])
    for (index, word) in containers.split(separator: " ").enumerated() {
      var container: JSONValue = ["name": .string("c\(index)")]
      let amount: JSONValue = [resource: .string(String(word.dropFirst()))]
      container["resources"] = ["limits": amount, "requests": amount]
      if word.first == "s" { container["restartPolicy"] = "Always" }
      if word.first == "a" { main.append(container) } else { initial.append(container) }
    }
    return PodSpecification([
      "metadata": ["name": .string(uid), "namespace": "default", "uid": .string(uid)],
      "spec": ["initContainers": .array(initial), "containers": .array(main)],
    ])
  }

  static func devices(_ count: Int, unhealthy: Set<Int> = []) -> [DeviceLedger.Device] {
    (0..<count).map { .init(id: "d\($0)", isHealthy: !unhealthy.contains($0)) }
  }

  /// Returns a running server once it listens.
  static func serve(_ server: PluginServer, at socket: String) async -> Task<Void, any Error> {
    let listening = Signal()
    let task = Task {
      defer { listening.set() }
      try await server.run(socket: socket) { listening.set() }
    }
    await listening.wait()
    return task
  }

  /// Returns the description of the error that `body` throws; empty for none.
  static func failure(_ body: () async throws -> Void) async -> String {
    do { try await body() } catch { return "\(error)" }
    return ""
  }
}
