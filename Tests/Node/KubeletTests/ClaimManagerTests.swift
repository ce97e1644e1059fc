import Foundation
import JSONDocument
import KubernetesCore
import PluginProtocols
import Synchronization
import TestSupport
import Testing

@testable import Kubelet

@Suite struct ClaimManagerTests {
  private static let driver: String = "gpu.example.com"

  /// A DRA driver on a real socket. Each claim has a device for the requests `x` and `y`.
  private final class Driver: Sendable {
    let directory: TemporaryDirectory
    let drivers: DRADrivers = DRADrivers()
    let calls: Mutex<[String]> = Mutex([])
    let failure: Mutex<String> = Mutex("")

    init() throws { directory = try TemporaryDirectory() }

    func takeCalls() -> [String] { calls.withLock { exchange(&$0, with: []) } }

    func start(version: String = "v1") async throws -> Task<Void, any Error> {
      let service = "k8s.io.kubelet.pkg.apis.dra.\(version).DRAPlugin"
      var server = PluginServer()
      server.add(service, "NodePrepareResources") { (request: DRA_NodePrepareResourcesRequest) in
        var response = DRA_NodePrepareResourcesResponse()
        for claim in request.claims {
          self.calls.withLock { $0.append("prepare \(claim.name)") }
          var result = DRA_NodePrepareResourceResponse()
          result.error = self.failure.withLock { $0 }
          result.devices = ["x", "y"].map { name in
            .with { ($0.requestNames, $0.cdiDeviceIds) = ([name], ["\(claim.name)=\(name)"]) }
          }
          response.claims[claim.uid] = result
        }
        return response
      }
      server.add(service, "NodeUnprepareResources") {
        (request: DRA_NodeUnprepareResourcesRequest) in
        var response = DRA_NodeUnprepareResourcesResponse()
        for claim in request.claims {
          self.calls.withLock { $0.append("unprepare \(claim.name)") }
          response.claims[claim.uid] = .with { $0.error = self.failure.withLock { $0 } }
        }
        return response
      }
      let socket = "\(directory.path)/\(UUID()).sock"
      let task = await DeviceSample.serve(server, at: socket)
      try await drivers.register(
        RegisteredPlugin(
          name: driver, endpoint: socket, versions: ["v0.DRAPlugin", "\(version).DRAPlugin"],
          registrationSocket: socket))
      return task
    }

    func startKubelet() -> ClaimManager {
      ClaimManager(
        podsDirectory: directory.path, drivers: drivers, logger: DeviceSample.logger,
        fetch: { _, name in claim(name) }, findPod: { PodSpecification(pod($0).json) })
    }
  }

  /// A claim that pod `a` owns, and that is reserved for `a` and `b`.
  private static func claim(_ name: String) -> ResourceV1.ResourceClaim {
    var claim: JSONValue = [
      "metadata": [
        "uid": .string("uid-\(name)"),
        "ownerReferences": [
          ["apiVersion": "v1", "kind": "Pod", "name": "a", "uid": "a", "controller": true]
        ],
      ],
      "status": ["reservedFor": [["uid": "a"], ["uid": "b"]]],
    ]
    if name != "pending" {
      claim.set([["driver": .string(driver)]], at: "status", "allocation", "devices", "results")
    }
    return ResourceV1.ResourceClaim(claim)
  }

  private static func pod(
    _ uid: String, claims: JSONValue = [["name": "gpu", "resourceClaimName": "shared"]],
    status: JSONValue = [:]
  ) -> CoreV1.Pod {
    CoreV1.Pod([
      "metadata": ["uid": .string(uid), "namespace": "default"],
      "spec": ["resourceClaims": claims], "status": status,
    ])
  }

  private func cdi(
    _ uses: JSONValue, name: String = "c", of pod: CoreV1.Pod, _ manager: ClaimManager
  )
    async throws -> [String]
  {
    let container = CoreV1.Container(["name": .string(name), "resources": ["claims": uses]])
    return try await manager.cdiDevices(for: container, of: pod) { _ in }
  }

  @Test(arguments: ["v1", "v1beta1"])
  func aSharedClaimIsUnpreparedAfterItsLastPod(version: String) async throws {
    let driver = try Driver()
    let server = try await driver.start(version: version)
    defer { server.cancel() }
    let first = driver.startKubelet()
    async let a: Void = first.prepare(Self.pod("a")) { _ in }
    async let b: Void = first.prepare(Self.pod("b")) { _ in }
    _ = try await (a, b)
    #expect(driver.takeCalls() == ["prepare shared"])

    let second = driver.startKubelet()
    #expect(
      try await cdi([["name": "gpu"]], of: Self.pod("b"), second) == ["shared=x", "shared=y"])
    try await second.release("a") { _ in }
    #expect(driver.takeCalls().isEmpty)
    try await second.release("b") { _ in }
    #expect(driver.takeCalls() == ["unprepare shared"])
    #expect(await !driver.startKubelet().holdsClaims("b"))
  }

  @Test func containersGetTheDevicesOfTheirRequests() async throws {
    let driver = try Driver()
    let server = try await driver.start()
    defer { server.cancel() }
    let manager = driver.startKubelet()
    let pod = Self.pod(
      "a",
      claims: [
        ["name": "own", "resourceClaimTemplateName": "t"],
        ["name": "unneeded", "resourceClaimTemplateName": "t"],
      ],
      status: [
        "resourceClaimStatuses": [
          ["name": "own", "resourceClaimName": "a-1"], ["name": "unneeded"],
        ],
        "extendedResourceClaimStatus": [
          "resourceClaimName": "extended",
          "requestMappings": [["containerName": "e", "requestName": "x"]],
        ],
      ])
    try await manager.prepare(pod) { _ in }
    #expect(try await cdi([["name": "own", "request": "y"]], of: pod, manager) == ["a-1=y"])
    #expect(try await cdi([["name": "unneeded"]], of: pod, manager).isEmpty)
    #expect(try await cdi([], name: "e", of: pod, manager) == ["extended=x"])
    #expect(driver.takeCalls() == ["prepare a-1", "prepare extended"])
  }

  @Test func aPodThatCannotUseItsClaimHoldsNothing() async throws {
    let driver = try Driver()
    let manager = driver.startKubelet()
    let template: JSONValue = [["name": "gpu", "resourceClaimTemplateName": "t"]]
    let generated: JSONValue = [
      "resourceClaimStatuses": [["name": "gpu", "resourceClaimName": "g"]]
    ]
    for (pod, cause) in [
      (Self.pod("a"), "DRA driver gpu.example.com is not registered"),
      (Self.pod("c"), "not reserved for this pod"),
      (Self.pod("a", claims: [["name": "gpu", "resourceClaimName": "pending"]]), "not allocated"),
      (Self.pod("a", claims: template), "has not been created yet"),
      (Self.pod("b", claims: template, status: generated), "not created for this pod"),
    ] {
      #expect(
        await DeviceSample.failure { try await manager.prepare(pod) { _ in } }.contains(cause))
      #expect(await !manager.holdsClaims(pod.metadata.uid))
    }
  }

  @Test func aFailedPreparationIsUndoneAfterARestart() async throws {
    let driver = try Driver()
    let server = try await driver.start()
    defer { server.cancel() }
    driver.failure.withLock { $0 = "on fire" }
    let failure = await DeviceSample.failure {
      try await driver.startKubelet().prepare(Self.pod("a")) { _ in }
    }
    #expect(failure.hasSuffix("failed for ResourceClaim shared: on fire"))
    let manager = driver.startKubelet()
    #expect(
      await DeviceSample.failure { try await manager.release("a") { _ in } }.contains("on fire"))
    driver.failure.withLock { $0 = "" }
    try await manager.release("a") { _ in }
    #expect(driver.takeCalls() == ["prepare shared", "unprepare shared", "unprepare shared"])
  }

  @Test func aLostCheckpointIsRebuiltFromTheAPI() async throws {
    let driver = try Driver()
    let server = try await driver.start()
    defer { server.cancel() }
    for uid in ["a", "b"] { try await driver.startKubelet().prepare(Self.pod(uid)) { _ in } }
    #expect(driver.takeCalls().count == 2, "each kubelet run prepares a claim for a new sandbox")
    for name in ["claims.checkpoint", "claims.checkpoint.copy"] {
      try Data().write(to: URL(fileURLWithPath: "\(driver.directory.path)/a/\(name)"))
    }
    let manager = driver.startKubelet()
    try await manager.release("b") { _ in }
    #expect(driver.takeCalls().isEmpty)
    try await manager.release("a") { _ in }
    #expect(driver.takeCalls() == ["unprepare shared"])
  }

  @Test func aDeadInstanceIsPassedOver() async throws {
    let driver = try Driver()
    let (old, new) = (try await driver.start(), try await driver.start(version: "v1beta1"))
    #expect(try await driver.drivers.client(of: Self.driver).service == "v1beta1.DRAPlugin")
    new.cancel()
    _ = await new.result
    #expect(try await driver.drivers.client(of: Self.driver).service == "v1.DRAPlugin")
    for _ in 0..<2 { #expect(await driver.drivers.survey() == [Self.driver]) }
    old.cancel()
    _ = await old.result
    try await eventually { await driver.drivers.survey().isEmpty }
  }
}
