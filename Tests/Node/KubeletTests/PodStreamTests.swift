import ContainerRuntime
import Testing

@testable import Kubelet

struct PodStreamTests {
  private static func stream(_ path: String, _ query: [(String, String)] = []) -> PodStream? {
    PodStream(
      path: path.split(separator: "/").map(String.init),
      query: query.map { (name: $0.0, value: $0.1) })
  }

  @Test func whatIsAskedForStandsInPathAndQuery() {
    let exec = Self.stream(
      "/exec/ns/p/c",
      [("command", "sh"), ("command", "-c"), ("input", "1"), ("output", "1"), ("error", "1")])
    #expect(exec?.namespace == "ns" && exec?.pod == "p")
    #expect(
      exec?.kind
        == .exec(
          container: "c", command: ["sh", "-c"],
          ContainerStreams(stdin: true, stdout: true, stderr: true, isTerminal: false)))
    // A terminal has one output.
    #expect(
      Self.stream("/attach/ns/p/uid/c", [("output", "1"), ("error", "1"), ("tty", "1")])?.kind
        == .attach(
          container: "c",
          ContainerStreams(stdin: false, stdout: true, stderr: false, isTerminal: true)))
    #expect(
      Self.stream("/portForward/ns/p", [("port", "80,443"), ("port", "x")])?.kind
        == .portForward(ports: [80, 443]))
  }

  @Test(arguments: ["/exec/ns/p", "/exec", "/portForward/ns", "/run/ns/p/c", "/exec/a/b/c/d/e"])
  func otherPathsAreNone(path: String) {
    #expect(Self.stream(path) == nil)
  }
}
