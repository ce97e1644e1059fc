import ContainerRuntime
import NIOCore
import NIOPosix
import Testing

@testable import Kubelet

/// What a probe that reached nobody says, with real sockets.
struct ProbeFailureTests {
  @Test func aClosedPortRefuses() async throws {
    let group = MultiThreadedEventLoopGroup.singleton
    let listener = try await ServerBootstrap(group: group).bind(host: "127.0.0.1", port: 0).get()
    let port = try #require(listener.localAddress?.port)
    try await listener.close()
    let pod = PodSpecification(["spec": ["containers": [["name": "c"]]]])
    let action = try HTTPGetAction(
      ["port": .int(Int64(port))], container: pod.containers[0], podAddress: "127.0.0.1",
      agent: "test")
    let error = await #expect(throws: (any Error).self) {
      try await action.send(timeoutSeconds: 30)
    }
    #expect(
      action.failure(try #require(error))
        == "Get \"\(action.url)\": dial tcp 127.0.0.1:\(port): connect: connection refused")
  }

  /// Of a command that a runtime could not run nothing is known: only one that took too long failed.
  @Test func whatCantBeAskedHasNotFailed() {
    func outcome(_ code: ContainerRuntimeError.Code) -> ProbeRunner.Outcome {
      let error = ContainerRuntimeError(code: code, operation: "ExecSync", message: "no such file")
      return ProbeRunner.outcome(of: error, command: ["sleep", "5"], timeoutSeconds: 1)
    }
    let unknown = outcome(.other)
    #expect(unknown.isUnknown && !unknown.isSuccess)
    #expect(unknown.message == "rpc error: code = Unknown desc = no such file")
    let late = outcome(.deadlineExceeded)
    #expect(!late.isUnknown && !late.isSuccess)
    #expect(late.message == "command timed out: \"sleep 5\" timed out after 1s")
  }

  /// The server writes without waiting for the request, as `echo ... | nc -l` does.
  @Test(arguments: [
    ("HTTP/1.1 200 OK\nContent-Length: 2\n\nok", "200 ok"), ("HTTP/1.0 204\n\n", "204 "),
    ("HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nok", "200 ok unexpected EOF"), ("", "EOF"),
    ("ok\n", "net/http: HTTP/1.x transport connection broken: malformed HTTP response \"ok\""),
  ])
  func responsesOfShellScripts(response: String, result: String) async throws {
    let listener = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
      .childChannelInitializer { channel in
        channel.eventLoop.execute {
          channel.writeAndFlush(ByteBuffer(string: response)).whenComplete { _ in
            channel.close(mode: .output, promise: nil)
          }
        }
        return channel.eventLoop.makeSucceededVoidFuture()
      }.bind(host: "127.0.0.1", port: 0).get()
    defer { listener.close(promise: nil) }
    let pod = PodSpecification(["spec": ["containers": [["name": "c"]]]])
    let action = try HTTPGetAction(
      ["port": .int(Int64(try #require(listener.localAddress?.port)))],
      container: pod.containers[0], podAddress: "127.0.0.1", agent: "test")
    do {
      let answer = try await action.send(timeoutSeconds: 30)
      #expect("\(answer.status) \(answer.body)\(answer.bodyError.map { " " + $0 } ?? "")" == result)
    } catch {
      #expect(action.failure(error) == "Get \"\(action.url)\": \(result)")
    }
  }
}
