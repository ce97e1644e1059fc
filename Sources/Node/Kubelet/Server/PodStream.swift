import ContainerRuntime

/// A stream into a pod, as an API server asks for it.
public struct PodStream: Sendable, Hashable {
  public enum Kind: Sendable, Hashable {
    case exec(container: String, command: [String], ContainerStreams)
    case attach(container: String, ContainerStreams)
    case portForward(ports: [Int32])
  }

  /// Why there is no stream.
  public struct Failure: Error {
    /// Whether the pod is not on this node.
    public var isNotFound: Bool
    public var message: String

    public init(_ message: String, isNotFound: Bool = false) {
      self.message = message
      self.isNotFound = isNotFound
    }
  }

  public var namespace: String
  public var pod: String
  public var kind: Kind

  /// - Parameters:
  ///   - path: the segments of `/exec/NAMESPACE/POD/CONTAINER`, the same with `attach`, or
  ///     `/portForward/NAMESPACE/POD`; a pod's UID may stand before the container.
  ///   - query: the parameters, names of which may come more than once.
  init?(path: [String], query: [(name: String, value: String)]) {
    func isSet(_ name: String) -> Bool { query.contains { $0.name == name && $0.value == "1" } }
    guard path.count >= 3, let container = path.last else { return nil }
    namespace = path[1]
    pod = path[2]
    let streams = ContainerStreams(
      stdin: isSet("input"), stdout: isSet("output"), stderr: isSet("error"),
      isTerminal: isSet("tty"))
    switch (path[0], path.count) {
    case ("exec", 4...5):
      let command = query.filter { $0.name == "command" }.map(\.value)
      kind = .exec(container: container, command: command, streams)
    case ("attach", 4...5): kind = .attach(container: container, streams)
    case ("portForward", 3...4):
      let ports = query.filter { $0.name == "port" }.flatMap { $0.value.split(separator: ",") }
      kind = .portForward(ports: ports.compactMap { Int32($0) })
    default: return nil
    }
  }
}
