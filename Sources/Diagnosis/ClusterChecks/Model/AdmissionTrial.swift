import APIRegistry
import APIServer
import Admission
import ClusterConfiguration
import Dispatch
import HostEnrollment
import JSONDocument
import Keyspace
import KubernetesClient
import KubernetesCore
import KubernetesRules
import LogHistory
import Logging
import NIOPosix
import Synchronization

/// Creates pods and claims as dry runs through the API server's registry and admission chain, without quotas.
///
/// No webhook is called: one whose Service has a ready endpoint admits the pod unchanged.
package final class AdmissionTrial {
  struct Outcome {
    var result: Result<JSONValue, APIStatus>
    /// The Services of webhooks that could not be reached.
    var unreachable: [Subject]
    /// The Services of the other webhooks that would be called.
    var reached: [Subject]
    var skippedWebhooks: Bool
  }

  /// The admission plugins that reject a pod if an object of the resource is absent.
  package static let pluginInputs: [String: String] = [
    "ServiceAccount": "serviceaccounts", "Priority": "priorityclasses.scheduling.k8s.io",
    "RuntimeClass": "runtimeclasses.node.k8s.io",
  ]
  static let resultName: String = "trial"
  /// Admission is asynchronous only for the sake of a real store and network. The caller waits for
  /// it, so it must not need a thread of the shared pool.
  private static let executor: DedicatedExecutor = DedicatedExecutor(label: "taffrail.checks")

  private let store: TrialStore
  private let registry: Registry?

  init(_ state: StateReader) {
    let map = state.object(StateReader.settingsMap)
    let settings = CoreV1.ConfigMap(map ?? .null).data[ClusterSettingsObject.key].flatMap {
      try? ClusterSettings.parse(settings: $0, path: ClusterSettingsObject.name).settings
    }
    let blind = Self.pluginInputs.filter { _, resource in
      resource != "serviceaccounts"
        && !state.canList(Subject(resource: resource, namespace: "", name: ""))
    }
    let chain = AdmissionChain(
      AdmissionPlugins.ordered(podSecurity: settings?.podSecurity ?? PodSecuritySettings()),
      disabled: Set(blind.keys).union(
        (settings?.disabledAdmissionPlugins ?? []) + ["ResourceQuota"])
    )
    let store = TrialStore(state.state)
    self.store = store
    // Pods get no cluster IP, so any range serves.
    registry = IPRanges(parsing: "10.96.0.0/16").map { ranges in
      Registry(
        store: store,
        configuration: RegistryConfiguration(
          serviceRanges: ranges, admission: chain,
          allowPrivileged: settings?.allowPrivileged ?? true),
        loops: MultiThreadedEventLoopGroup.singleton, access: nil, webhooks: store,
        logger: Logger(label: "taffrail.checks") { _ in SwiftLogNoOpLogHandler() })
    }
    _ = store.takeJournal()
  }

  func create(
    _ object: JSONValue, _ resource: GroupVersionResource, as user: String,
    recordingIn state: StateReader
  ) -> Outcome {
    let result = Mutex<Result<JSONValue, APIStatus>>(.success(object))
    if let registry {
      let context = RequestContext(
        user: UserInfo(
          name: user,
          groups: UserInfo(account: "", in: "kube-system").groups), dryRun: true)
      let done = DispatchSemaphore(value: 0)
      Task.detached(executorPreference: Self.executor) {
        defer { done.signal() }
        do throws(APIStatus) {
          let created = try await registry.create(
            registry.resource(resource), namespace: object.meta.namespace, object: object,
            context: context
          ).value()
          result.withLock { $0 = .success(created) }
        } catch {
          result.withLock { $0 = .failure(error.redacted(for: resource)) }
        }
      }
      done.wait()
    }
    let journal = store.takeJournal()
    for subject in journal.reads {
      state.record(subject)
      _ = subject.name.isEmpty ? state.canList(subject) : state.lacks(subject)
    }
    return Outcome(
      result: result.withLock { $0 }, unreachable: journal.unreachable, reached: journal.reached,
      skippedWebhooks: journal.skippedWebhooks)
  }
}

/// A state as the registry's store and webhooks. It records what admission reads.
private final class TrialStore: EventStore, KeyspaceReader, WebhookTransport {
  struct Journal {
    var reads: Set<Subject> = []
    var unreachable: [Subject] = []
    var reached: [Subject] = []
    var skippedWebhooks: Bool = false
  }

  private struct SilentWatch: WatchHandle {
    func cancel() {}
  }

  private let state: ClusterState
  private let journal: Mutex<Journal> = Mutex(Journal())

  var revision: Revision { state.keyspace.revision }
  var oldestWatchRevision: Revision { revision }

  init(_ state: ClusterState) { self.state = state }

  func takeJournal() -> Journal {
    journal.withLock { journal in
      defer { journal = Journal() }
      return journal
    }
  }

  /// Supplies the namespace, the account that a controller recreates, and accounts that the caller
  /// may not list.
  func get(_ key: Key) -> Entry? {
    guard !LoggedEvent.isInternal(key), let subject = Subject(key), !subject.isOne(of: .pods) else {
      return nil
    }
    journal.withLock { _ = $0.reads.insert(subject) }
    if let entry = state.keyspace.get(key) { return entry }
    let isAssumed =
      subject.isOne(of: .serviceAccounts)
      && (subject.name == "default" || !state.coverage.includes(subject.collection))
    guard isAssumed || subject.isOne(of: .namespaces) else { return nil }
    var object: JSONValue = [:]
    object.meta.name = subject.name
    if !isAssumed { object.meta.labels["kubernetes.io/metadata.name"] = subject.name }
    return Entry(key: key, value: object.serialized(), createRevision: 1, modRevision: 1)
  }

  func range(from start: Key, to end: Key?, limit: Int) -> [Entry] {
    let parts = start.description.split(separator: "/", omittingEmptySubsequences: false)
    let collection = Subject(
      resource: String(parts[0]), namespace: parts.count > 2 ? String(parts[1]) : "", name: "")
    journal.withLock { _ = $0.reads.insert(collection) }
    return state.keyspace.range(from: start, to: end, limit: limit)
  }

  func count(from start: Key, to end: Key?) -> Int { range(from: start, to: end, limit: 0).count }

  func current() -> any KeyspaceReader { self }

  func barrier() async throws(StoreError) -> Revision { revision }

  func history(at revision: Revision) async throws(StoreError) -> any KeyspaceReader { self }

  func commit(_ transaction: Transaction) async throws(StoreError) -> TransactionResult {
    throw .invalid("checks do not write")
  }

  func watch(prefix: Key, after revision: Revision, sink: any WatchSink) throws(StoreError)
    -> any WatchHandle
  { SilentWatch() }

  func post(
    _ review: JSONValue, to client: AdmissionWebhook.Client, trusting authorities: [UInt8],
    timeoutSeconds: Int, _ keyspace: any KeyspaceReader
  ) async throws(WebhookError) -> [UInt8] {
    if case .service(let namespace, let name, _, let number) = client {
      let service = Subject(.services, namespace: namespace, name: name)
      let (reader, port) = (StateReader(state), IntOrString.int(Int32(clamping: number)))
      let (fault, reads) = reader.recording { reader.fault(ofBackend: service, port: port) }
      let subjects = reads.all
      journal.withLock { $0.reads.formUnion(subjects) }
      if let fault {
        journal.withLock { $0.unreachable.append(service) }
        throw WebhookError(message: fault.text(service, port: port))
      }
      journal.withLock { $0.reached.append(service) }
    }
    journal.withLock { $0.skippedWebhooks = true }
    return NeutralReview.response(to: review).serialized()
  }
}

extension StateReader {
  /// Returns the result of creating a workload's next pod.
  func admission(of workload: PodSource) -> AdmissionTrial.Outcome {
    shared("admission", of: workload) { workload in
      admission(of: workload.nextPod.json, .pods, as: workload.creator)
    }
  }

  func admission(of object: JSONValue, _ resource: GroupVersionResource, as user: String)
    -> AdmissionTrial.Outcome
  {
    shared(AdmissionTrial.resultName, for: Self.settingsMap) { AdmissionTrial(self) }
      .create(object, resource, as: user, recordingIn: self)
  }
}
