import ContainerRuntime
import JSONDocument
import KubernetesCore
import NIOCore
import NIOPosix
import Outbound

/// Asks a container once whether it is well.
struct ProbeRunner: Sendable {
  struct Outcome: Sendable {
    var isSuccess: Bool
    var message: String
    /// The container was not asked: this says nothing about it.
    var isUnknown = false
    /// Well, but with something that its owner should know.
    var isWarning = false
  }

  var runtime: any RuntimeService

  func run(
    _ probe: JSONValue, container: PodSpecification.Container, containerID: String,
    podAddress: String, timeoutSeconds: Int
  ) async -> Outcome {
    if let action = probe["exec"] {
      do {
        let command = try Self.command(action.texts("command"), of: container)
        return await execute(command, containerID, timeoutSeconds)
      } catch {
        return Outcome(isSuccess: false, message: error.message, isUnknown: true)
      }
    }
    if let action = probe["httpGet"] {
      do {
        return await Self.get(
          try HTTPGetAction(
            action, container: container, podAddress: podAddress, agent: "kube-probe"),
          timeoutSeconds: timeoutSeconds)
      } catch {
        return Outcome(isSuccess: false, message: error.message, isUnknown: true)
      }
    }
    if let action = probe["grpc"] {
      let failure = await HealthCheck(
        address: podAddress, port: Int(clamping: action["port"]?.intValue ?? 0),
        service: action["service"]?.stringValue ?? "", timeoutSeconds: timeoutSeconds
      ).run()
      return Outcome(isSuccess: failure == nil, message: failure ?? "")
    }
    if let action = probe["tcpSocket"] {
      guard let port = Self.port(action["port"], container) else {
        return Outcome(
          isSuccess: false, message: Self.unknownPort(action["port"]).message, isUnknown: true)
      }
      let host = CoreV1.TCPSocketAction(action).host
      return await connect(host.isEmpty ? podAddress : host, port, timeoutSeconds)
    }
    return Outcome(
      isSuccess: false, message: "the probe has no supported handler", isUnknown: true)
  }

  /// Expands `$(NAME)` with the literal values in `env`. As upstream, a variable with `valueFrom`
  /// is empty here.
  static func command(_ command: [String], of container: PodSpecification.Container)
    throws(PodError) -> [String]
  {
    try VariableExpansion.expand(
      command, Dictionary(container.view.env.map { ($0.name, $0.value) }) { $1 })
  }

  /// Any status from 200 to 399 is well. Redirects are followed within the host, at most ten.
  private static func get(_ action: HTTPGetAction, timeoutSeconds: Int) async -> Outcome {
    var action = action
    let deadline = NIODeadline.now() + .seconds(Int64(timeoutSeconds))
    do {
      for _ in 0..<10 {
        let answer = try await action.send(until: deadline)
        if let error = answer.bodyError, answer.location == nil {
          return Outcome(isSuccess: false, message: error, isUnknown: true)
        }
        guard (300..<400).contains(answer.status) else {
          return Outcome(
            isSuccess: (200..<300).contains(answer.status),
            message: "HTTP probe failed with statuscode: \(answer.status)")
        }
        guard [301, 302, 303, 307, 308].contains(answer.status), let location = answer.location,
          let next = action.following(location)
        else {
          return Outcome(
            isSuccess: true,
            message: "Probe terminated redirects, Response body: \(answer.body)", isWarning: true)
        }
        action = next
      }
      return Outcome(
        isSuccess: false, message: "Get \"\(action.url)\": stopped after 10 redirects")
    } catch {
      return Outcome(isSuccess: false, message: action.failure(error))
    }
  }

  static func port(_ value: JSONValue?, _ container: PodSpecification.Container) -> Int? {
    if let number = value?.intValue, (1...65535).contains(number) { return Int(number) }
    let named = (container.json["ports"]?.arrayValue ?? []).first {
      $0["name"]?.stringValue == value?.stringValue
    }
    if let number = named?["containerPort"]?.intValue { return Int(number) }
    return value?.stringValue.flatMap { Int($0) }
  }

  /// A name that no port of the container has.
  static func unknownPort(_ port: JSONValue?) -> PodError {
    PodError(
      "InvalidPort",
      "strconv.Atoi: parsing \(GoFormat.quoted(port?.stringValue ?? "")): invalid syntax")
  }

  private func execute(_ command: [String], _ id: String, _ timeout: Int) async -> Outcome {
    do {
      let answer = try await runtime.execSync(id: id, command: command, timeoutSeconds: timeout)
      let text = String(decoding: (answer.stdout + answer.stderr).prefix(1024), as: UTF8.self)
      return Outcome(isSuccess: answer.exitCode == 0, message: text)
    } catch {
      return Self.outcome(of: error, command: command, timeoutSeconds: timeout)
    }
  }

  /// Of a command without an exit code. Only one that took too long says something about the
  /// container: that the command could not be run may be the runtime's fault, or the probe's.
  static func outcome(of error: any Error, command: [String], timeoutSeconds: Int) -> Outcome {
    let error = error as? ContainerRuntimeError
    guard error?.code == .deadlineExceeded else {
      return Outcome(
        isSuccess: false, message: error?.rpcDescription ?? "the command could not be run",
        isUnknown: true)
    }
    let text = command.joined(separator: " ")
    return Outcome(
      isSuccess: false,
      message: "command timed out: \"\(text)\" timed out after \(timeoutSeconds)s")
  }

  private func connect(_ host: String, _ port: Int, _ timeout: Int) async -> Outcome {
    var connector = Connector(host: host, port: port)
    connector.connectTimeout = .seconds(Int64(timeout))
    do {
      try await connector.connect(on: MultiThreadedEventLoopGroup.singleton.next()) { channel, _ in
        channel.close(promise: nil)
      }.get()
      return Outcome(isSuccess: true, message: "")
    } catch {
      return Outcome(isSuccess: false, message: "\(error)")
    }
  }
}
