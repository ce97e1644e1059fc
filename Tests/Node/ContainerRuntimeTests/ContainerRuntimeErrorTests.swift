import GRPCCore
import Testing

@testable import ContainerRuntime

struct ContainerRuntimeErrorTests {
  @Test(arguments: [("No such container: 1f", true), ("Cannot connect to the daemon", false)])
  func dockersMissingContainerIsNotFound(message: String, isNotFound: Bool) {
    let error = ContainerRuntimeError(RPCError(code: .unknown, message: message), operation: "CRI")
    #expect((error.code == .notFound) == isNotFound)
  }
}
