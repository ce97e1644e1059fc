import APIServer
import ControlPlane
import ControllerManager
import JSONDocument
import Keyspace
import KubernetesClient
import KubernetesCore
import LogHistory
import Logging
import Scheduler

/// The controllers, the scheduler and the simulated nodes of a fork.
struct ForkReconcilers: Sendable {
  /// Observes the store's writes while they are committed.
  private final class WriteObserver: WatchSink {
    let observe: @Sendable (Event) -> Void

    init(_ observe: @escaping @Sendable (Event) -> Void) { self.observe = observe }
    func receive(_ events: [Event], upTo revision: Revision) { events.forEach(observe) }
    func end(_ error: StoreError) {}
  }

  private static let definitions: String = "customresourcedefinitions.apiextensions.k8s.io"
  /// The resources on which the admission of a pod depends.
  private static let admissionInputs: Set<String> = [
    "resourcequotas", "limitranges", "serviceaccounts", "namespaces",
  ]

  let api: APIServer
  let seed: ForkSeed
  let scope: ReconcileScope
  let logger: Logger

  /// Runs until the task is cancelled.
  ///
  /// - Parameter startup: Ended once every component has joined the scope.
  func run(startup: ReconcileScope.Work) async {
    await scope.run {
      let cache = InformerCache()
      let informers = { SharedInformers(client: client("system:fork-informers"), cache: cache) }
      let (managed, scheduled, simulated) = (informers(), informers(), informers())
      let nodes = SimulatedNodes(
        client: client("system:node:fork"), informers: simulated, seed: seed)
      let provisioners = SimulatedProvisioners(
        client: client("system:fork-provisioners"), informers: simulated, seed: seed)
      let definitions = WorkQueue<String>()
      let observer = WriteObserver { observe($0, definitions: definitions) }
      let watch = try? seed.store.watch(prefix: Key(""), after: scope.baseRevision, sink: observer)
      defer { watch?.cancel() }
      // A component runs its informers after it has created its queues.
      var markers = [managed.informer(.namespaces)]
      let schedules = seed.reconcilers.contains(ForkVisibility.scheduler)
      if schedules { markers.append(scheduled.informer(.namespaces)) }
      await withTaskGroup(of: Void.self) { group in
        group.addTask { await cache.run() }
        group.addTask { await simulated.run() }
        group.addTask { await nodes.run() }
        group.addTask { await provisioners.run() }
        group.addTask { try? await controllers.run(informers: managed) }
        if schedules {
          // A fork has no attacher, so the volumes of removed pods are assumed to detach.
          var options = Scheduler.Options()
          options.countsVolumeAttachments = false
          let scheduler = Scheduler(client: client("system:kube-scheduler"), options: options)
          group.addTask { try? await scheduler.run(informers: scheduled) }
        }
        group.addTask {
          await Controller(name: "definitions", queue: definitions, workers: 1) { name in
            try await api.reconcileDefinition(name) ? nil : .after(milliseconds: 200)
          }.run()
        }
        for marker in markers { try? await marker.waitForSync() }
        startup.end()
      }
    }
  }

  private var controllers: ControllerManager {
    var options = ControllerManager.Options(
      rootCertificate: seed.rootCertificate,
      // The nodes send no heartbeats, and keep the state that they had.
      nodeGracePeriodSeconds: 100 * 365 * 86_400,
      controllers: seed.reconcilers.subtracting([ForkVisibility.scheduler]),
      podRanges: seed.cluster?.podRanges)
    if let settings = seed.cluster?.settings { options.applyNetwork(settings) }
    options.isFork = true
    options.imitatesUpstream = seed.foreign != nil
    return ControllerManager(clients: { client($0) }, options: options)
  }

  /// The copy may lack the roles of the controllers, so they act as administrators.
  private func client(_ user: String) -> InProcessClient {
    let groups = UserInfo(component: user).groups + ["system:masters", ForkRecorder.componentGroup]
    return InProcessClient(
      api: api, user: UserInfo(name: user, groups: groups), agent: Fork.componentAgent,
      logger: logger)
  }

  private func observe(_ write: Event, definitions: WorkQueue<String>) {
    scope.noteWrite()
    guard let reference = LogHistory.ObjectReference(key: write.key), let name = reference.name
    else { return }
    if reference.resource == Self.definitions { definitions.add(name, cause: write.revision) }
    guard Self.admissionInputs.contains(reference.resource), changesAdmission(write) else { return }
    // The cluster's controllers are retrying the pods that admission denied before the fork.
    for controller in ControllerManager.registry {
      guard case .retriesPods(let resource) = controller.fork else { continue }
      let prefix = resource.prefix(namespace: reference.namespace ?? name)
      for entry in seed.store.base.entries(prefix: prefix) {
        guard let owner = LogHistory.ObjectReference(key: entry.key) else { continue }
        let key = ObjectKey(namespace: owner.namespace ?? "", name: owner.name ?? "")
        scope.queue(key, in: controller.name, cause: write.revision)
      }
    }
  }

  /// Whether the write changed more than a status. A quota's status changes with each counted object.
  private func changesAdmission(_ write: Event) -> Bool {
    guard let old = write.previous.flatMap({ try? JSONValue(parsing: $0.value) }),
      let new = try? JSONValue(parsing: write.value)
    else { return true }
    return old["spec"] != new["spec"] || old.meta.labels != new.meta.labels
  }
}
