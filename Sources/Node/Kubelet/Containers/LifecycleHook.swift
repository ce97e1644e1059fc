import ContainerRuntime
import KubernetesCore
import Outbound

/// Runs a `postStart` or `preStop` hook of one container instance.
struct LifecycleHook: Sendable {
  /// The longest that a hook may take. Upstream has no limit.
  static let longestSeconds: Int64 = 24 * 3_600

  var node: NodeContext
  var snapshot: PodSnapshot
  var name: String
  var id: String

  private var subject: String { "for Container \"\(name)\" in Pod \"\(snapshot.pod.title)\"" }

  /// Returns why the hook failed; nil if it succeeded or the container has none.
  func run(_ select: (CoreV1.Lifecycle) -> CoreV1.LifecycleHandler, timeoutSeconds: Int64) async
    -> String?
  {
    guard let container = snapshot.pod.container(named: name) else { return nil }
    let hook = select(container.view.lifecycle)
    if hook.exec.isPresent { return await execute(hook.exec.command, Int(timeoutSeconds)) }
    if hook.httpGet.isPresent {
      return await get(hook.httpGet, container, Int(timeoutSeconds)).map {
        "HTTP lifecycle hook (\(hook.httpGet.path)) \(subject) failed - error: \($0)"
      }
    }
    if let seconds = hook.sleep.seconds {
      try? await Task.sleep(for: .seconds(min(max(seconds, 0), timeoutSeconds)))
      return nil
    }
    return hook.isPresent
      ? "Container \"\(name)\" has a lifecycle hook without an exec, httpGet or sleep handler" : nil
  }

  private func execute(_ command: [String], _ timeoutSeconds: Int) async -> String? {
    let text = command.joined(separator: " ")
    let (failure, output): (String, String)
    do {
      let response = try await node.runtime.execSync(
        id: id, command: command, timeoutSeconds: timeoutSeconds)
      if response.exitCode == 0 { return nil }
      output = String(decoding: (response.stdout + response.stderr).prefix(1024), as: UTF8.self)
      failure =
        "command '\(text)' exited with \(response.exitCode): "
        + String(decoding: response.stderr.prefix(1024), as: UTF8.self)
    } catch {
      (failure, output) = ((error as? ContainerRuntimeError)?.rpcDescription ?? "\(error)", "")
    }
    return "Exec lifecycle hook ([\(text)]) \(subject) failed - error: \(failure), "
      + "message: \(GoFormat.quoted(output))"
  }

  /// Any response is a success, whatever its status code.
  private func get(
    _ action: CoreV1.HTTPGetAction, _ container: PodSpecification.Container, _ timeoutSeconds: Int
  ) async -> String? {
    var request: HTTPGetAction
    do {
      request = try HTTPGetAction(
        action.json, container: container,
        podAddress: snapshot.podAddress,
        agent: "kube-lifecycle")
    } catch {
      return error.message
    }
    do {
      do {
        _ = try await request.send(timeoutSeconds: timeoutSeconds)
      } catch let error as ConnectionError where error.cause == .notTLS {
        // Upstream once ignored the scheme, so some hooks name HTTPS for a plain server.
        request.isTLS = false
        _ = try await request.send(timeoutSeconds: timeoutSeconds)
      }
      return nil
    } catch {
      return request.failure(error)
    }
  }
}
