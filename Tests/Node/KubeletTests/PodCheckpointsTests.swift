import Foundation
import TestSupport
import Testing

@testable import Kubelet

@Suite struct PodCheckpointsTests {
  @Test func devicesOfVersion1AreRead() throws {
    let text = """
      taffrail-checkpoint 1 95379f37b6f7e6832c0f89e7e2238fef5c929eb363757dcb895f32c12e784574
      [{"grant":{"edits":{"annotations":{"k":"v"},"cdiDevices":["e.com/g=0"],\
      "devices":[{"containerPath":"/dev/g","hostPath":"/dev/null","permissions":"rw"}],\
      "environment":{"G":"0"},"mounts":[{"containerPath":"/c","hostPath":"/h","readOnly":true}]},\
      "needsPreStart":true},"ids":["d0"],"request":{"container":"c","count":1,"lifetime":"app",\
      "position":0,"resource":"e.com/g"}}]
      """
    let assignments = try #require(DevicePluginManager.Checkpoints.decode(Array(text.utf8)))
    #expect(assignments.map(\.ids) == [["d0"]])
    #expect(try DevicePluginManager.Checkpoints.encode(assignments) == Array(text.utf8))
  }

  @Test func claimsOfVersion1AreRead() throws {
    let text = """
      taffrail-checkpoint 1 e7a9529c8d1bfe17a279cc863e5e117b79716edc3ecc4c02bb86933d4e2b9358
      [{"devices":[{"cdiDevices":["e.com/g=0"],"driver":"e.com","name":"g0","pool":"p",\
      "requests":["r"],"shareID":"s"}],"drivers":["e.com"],"name":"c","namespace":"n","uid":"u"}]
      """
    let claims = try #require(PodCheckpoints<[ClaimRecord]>.decode(Array(text.utf8)))
    #expect(claims.flatMap { $0.devices(for: "r") }.map(\.name) == ["g0"])
    #expect(try PodCheckpoints<[ClaimRecord]>.encode(claims) == Array(text.utf8))
  }

  @Test(arguments: [["state"], ["state.copy"], ["state", "state.copy"]])
  func oneCorruptFileLosesNothing(corrupted: [String]) async throws {
    let directory = try TemporaryDirectory()
    let checkpoints = PodCheckpoints<[String]>(
      podsDirectory: directory.path, fileName: "state", logger: DeviceSample.logger)
    for uid in ["a", "b"] { try await checkpoints.save(["d0"], of: uid) }
    let original = try #require(TestFolder.text(checkpoints.path(of: "a")))
    let changed = original.replacing("\"d0\"", with: "\"d1\"")
    for name in corrupted {
      try changed.write(toFile: "\(directory.path)/a/\(name)", atomically: false, encoding: .utf8)
    }
    let (contents, isLost) = (checkpoints.load(), corrupted.count == 2)
    #expect(contents.values == (isLost ? ["b": ["d0"]] : ["a": ["d0"], "b": ["d0"]]))
    #expect(contents.corrupt == (isLost ? ["a"] : []))
    for name in corrupted {
      #expect(TestFolder.text("\(directory.path)/a/\(name)") == (isLost ? changed : original))
    }
  }
}
