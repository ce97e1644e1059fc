import JSONDocument
import KubernetesCore
import TestSupport
import Testing

@testable import ControllerFixtures
@testable import ControllerManager
@testable import KubernetesClient

@Suite struct ControllerDescriptorTests {
  private struct EmptyClient: ClientStub {
    func list(_ resource: GroupVersionResource, namespace: String?, options: ListOptions)
      async throws -> ObjectList
    { ObjectList(items: [], resourceVersion: "1") }

    func watch(
      _ resource: GroupVersionResource, namespace: String?, after resourceVersion: String,
      options: ListOptions, receive: @escaping @Sendable ([WatchEvent]) -> Void
    ) async throws {}

    func create(
      _ resource: GroupVersionResource, namespace: String?, object: JSONValue,
      subresource: (name: String, subresource: String)?
    ) async throws -> JSONValue { object }
  }

  /// The inputs that are read by requests during a reconcile, which this suite cannot observe.
  private static let inputsWithoutInformer: [String: [GroupVersionResource]] = [
    "job": [.workloads, .podGroups], "namespace": NamespaceController.contents.map(\.gvr),
    "garbagecollector": [.leases], "volume-expand": [.persistentVolumes],
    "resourcemetrics": [ServedResources.apiServices], "bootstraptoken": [.secrets],
  ]

  @Test(arguments: ControllerManager.names)
  func theDeclaredInputsAreThoseThatTheControllerReads(name: String) throws {
    let controller = try #require(ControllerManager.registry.first { $0.name == name })
    let client = EmptyClient()
    let informers = SharedInformers(client: client)
    // Some controllers do nothing without these options.
    let options = ControllerManager.Options(
      rootCertificate: "certificate", podRanges: IPRanges(parsing: "10.244.0.0/16"))
    _ = controller.make(
      ControllerContext(
        name: name, client: client, informers: informers,
        recorder: EventRecorder(client: client, component: "test"), options: options))
    let read = informers.resources.union(Self.inputsWithoutInformer[name] ?? [])
    #expect(Set(controller.requiredInputs + controller.toleratedInputs) == read)
    #expect(Set(controller.requiredInputs).isDisjoint(with: controller.toleratedInputs))
  }

  @Test func noInformerOutlivesItsTerm() async throws {
    func runTerm() async throws -> [() -> GroupVersionResource?] {
      let term = LeaderTerm {}
      let informers = SharedInformers(client: EmptyClient(), term: term)
      let running = Task {
        try await ControllerManager(client: EmptyClient()).run(informers: informers)
      }
      try await eventually { term.phase != .preparing }
      running.cancel()
      _ = await running.result
      return informers.resources.compactMap(informers.existing).map { informer in
        { [weak informer] in informer?.resource }
      }
    }
    let survivors = try await runTerm()
    #expect(!survivors.isEmpty)
    try await eventually("the release of \(survivors.compactMap { $0() })") {
      survivors.allSatisfy { $0() == nil }
    }
  }

  @Test func namesAreUnique() {
    #expect(Set(ControllerManager.names).count == ControllerManager.registry.count)
  }
}
