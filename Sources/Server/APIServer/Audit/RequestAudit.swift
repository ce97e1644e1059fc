import HTTPServing
import JSONDocument
import KubernetesCore
import KubernetesSchema
import LogHistory
import NIOCore
import NIOHTTP1
import Synchronization
import YAMLDocument

/// Collects the facts of one HTTP request, and emits its audit events.
final class RequestAudit: Sendable {
  private struct State {
    var event: AuditEvent
    /// Nil until the request is authenticated or rejected.
    var decision: AuditPolicy.Decision?
    var hasBegun: Bool = false
    var hasFinished: Bool = false
  }

  /// Larger responses are left out of the event, which gets `truncatedKey` instead.
  static let maximumBodyBytes: Int = 4 << 20
  private static let truncatedKey: String = "audit.k8s.io/truncated"
  /// A request that takes longer gets an annotation with its latency, as upstream.
  private static let slowLatency: Duration = .milliseconds(500)
  /// The size up to which the response to a successful write is checked for being a `Status`.
  private static let successStatusBytes: Int = 1024

  let id: String
  private let auditor: Auditor
  private let collected: AuditAnnotations = AuditAnnotations()
  private let state: Mutex<State>
  private let received: ContinuousClock.Instant = .now

  init(_ event: AuditEvent, auditor: Auditor) {
    id = event.id
    self.auditor = auditor
    state = Mutex(State(event: event))
  }

  var level: AuditLevel { state.withLock { $0.decision?.level ?? .off } }

  /// Nil if the policy excludes the request.
  var annotations: AuditAnnotations? { level == .off ? nil : collected }

  // MARK: Facts

  /// Adds annotations that are known before the policy is applied.
  func annotate(_ annotations: [String: String]) {
    for (key, value) in annotations { collected.add(key, value) }
  }

  /// Applies the policy, which sees the user before impersonation.
  func record(authenticated user: UserInfo) {
    let policy = auditor.policy
    state.withLock { state in
      state.event.user = user
      state.decision = policy.decision(for: state.event.info, user: user)
    }
  }

  func record(impersonated user: UserInfo) { state.withLock { $0.event.impersonatedUser = user } }

  func record(_ decision: @autoclosure () -> AccessDecision) {
    guard let annotations else { return }
    let decision = decision()
    annotations.add("authorization.k8s.io/decision", decision.isAllowed ? "allow" : "forbid")
    annotations.add("authorization.k8s.io/reason", decision.reason)
  }

  /// Records the decoded body.
  func record(_ operation: ResourceOperation, of call: ResourceCall) {
    var metadata: JSONValue?
    var body: JSONValue?
    switch operation {
    case .get, .list: return
    case .create(let object), .update(let object, _):
      (metadata, body) = (object["metadata"], object)
    case .patch(.json(let patch)), .patch(.merge(let patch)), .patch(.strategicMerge(let patch)),
      .patch(.apply(let patch, _)):
      body = patch
    case .delete(let options), .deleteCollection(_, let options):
      guard call.request.body.readableBytes > 0 else { return }
      body = options.object(isDryRun: call.context.dryRun)
    }
    state.withLock { state in
      state.event.sentMetadata = metadata
      let level = state.decision?.level
      if level == .request || level == .requestResponse { state.event.requestObject = body }
    }
  }

  // MARK: Stages

  /// Emits `RequestReceived`, once.
  func begin() {
    let level: AuditLevel? = state.withLock { state in
      defer { state.hasBegun = true }
      return state.hasBegun ? nil : state.decision?.level
    }
    guard let level else { return }
    auditor.count(level)
    emit(.requestReceived)
  }

  /// Whether `finish` was called.
  var hasFinished: Bool { state.withLock { $0.hasFinished } }

  /// Emits the remaining stages; for a stream, the last one when it ends.
  func finish(_ response: inout HTTPResponse) {
    state.withLock { $0.hasFinished = true }
    // The listener adds the header to all other responses.
    if response.status == .switchingProtocols {
      response.headers.replaceOrAdd(name: "Audit-Id", value: id)
    }
    let (info, isAuthenticated) = state.withLock { ($0.event.info, $0.event.user != nil) }
    if isAuthenticated {
      begin()
    } else {
      let decision = auditor.policy.decision(for: info, user: nil)
      state.withLock { $0.decision = decision }
      auditor.count(decision.level)
    }
    guard level != .off else { return }
    record(&response, to: info)
    let latency = ContinuousClock.now - received
    if !info.isLongRunning, latency > Self.slowLatency {
      let nanoseconds = Int64(latency / .nanoseconds(1))
      collected.add("apiserver.latency.k8s.io/total", "\(GoDuration(nanoseconds: nanoseconds))")
    }
    // As upstream, this is the only event of a failed authentication.
    guard isAuthenticated else { return emit(.responseStarted) }
    if info.isLongRunning { emit(.responseStarted) }
    switch response.body {
    case .bytes, .pieces: emit(.responseComplete)
    case .upgraded(let exchange, _): exchange.whenClosed { self.emit(.responseComplete) }
    case .stream(let run):
      response.body = .stream { stream in
        stream.onClose { self.emit(.responseComplete) }
        await run(stream)
      }
    }
  }

  private func emit(_ stage: AuditStage) {
    let (event, decision) = state.withLock { ($0.event, $0.decision) }
    guard let decision, decision.level != .off, !decision.omittedStages.contains(stage) else {
      return
    }
    // A request with a large body is authorized before this stage.
    var annotations = stage == .requestReceived ? [:] : collected.all
    if decision.level == .metadata {
      annotations = annotations.filter { !$0.key.hasPrefix(AuditAnnotations.patchPrefix) }
      // A policy's message can quote the body, which this level leaves out.
      let (info, key) = (event.info, AuditAnnotations.validationFailure)
      if let text = annotations[key],
        APIStatus.isConfidential(
          group: info.group, resource: info.resource, subresource: info.subresource)
      {
        var failure = (try? JSONValue(parsing: Array(text.utf8)))?[0] ?? [:]
        failure["message"] = .string(APIStatus.omission)
        annotations[key] = JSONValue.array([failure]).text
      }
    }
    auditor.send(
      event.object(
        stage, decision, annotations: annotations, nowMicroseconds: Auditor.nowMicroseconds()))
  }

  // MARK: Responses

  private func record(_ response: inout HTTPResponse, to info: RequestInfo) {
    let code = Int(response.status.code)
    let wantsObject = level == .requestResponse && info.isResource && !info.isLongRunning
    var bytes: [UInt8]?
    switch response.body {
    case .bytes(let all):
      if wantsObject || code >= 400 || info.isMutating && all.count <= Self.successStatusBytes {
        bytes = all
      }
    case .pieces(let pieces) where wantsObject:
      let (start, whole) = Self.peek(pieces)
      (bytes, response.body) = (start, .pieces(whole))
    case .pieces, .stream, .upgraded: break
    }
    if bytes?.count ?? 0 > Self.maximumBodyBytes {
      collected.add(Self.truncatedKey, "true")
      bytes = nil
    }
    let object = bytes.flatMap {
      Self.decode($0, type: response.headers.first(name: "content-type"))
    }
    let isStatus = object?["kind"] == "Status" && object?["apiVersion"] == "v1"
    var status: JSONValue = ["metadata": [:]]
    if isStatus, var shown = object {
      // An error can quote the body, which this level leaves out.
      if code >= 400, level != .requestResponse {
        let sent = APIStatus(object: shown, code: code)
        let redacted = sent.redacted(
          group: info.group, resource: info.resource, subresource: info.subresource)
        if redacted != sent { shown = redacted.object }
      }
      for field in ["status", "message", "reason", "details"] { status[field] = shown[field] }
    }
    status["code"] = JSONValue(code)
    let keepsObject = wantsObject || isStatus && level == .requestResponse
    state.withLock { state in
      state.event.responseStatus = status
      if keepsObject { state.event.responseObject = object }
    }
  }

  /// Reads a body until it ends or exceeds `maximumBodyBytes`.
  ///
  /// - Returns: The bytes read, and a replacement that yields the whole body.
  private static func peek(_ pieces: ResponsePieces) -> (start: [UInt8], whole: ResponsePieces) {
    var bytes: [UInt8] = []
    while bytes.count <= maximumBodyBytes, let piece = pieces.next() {
      bytes += piece.readableBytesView
    }
    let start = ResponsePieces(bytes, endsLine: false)
    guard bytes.count > maximumBodyBytes else { return (bytes, start) }
    return (bytes, ResponsePieces { start.next() ?? pieces.next() })
  }

  private static func decode(_ bytes: [UInt8], type: String?) -> JSONValue? {
    switch MediaType(type ?? "").type {
    case "application/json": try? JSONValue(parsing: bytes)
    case "application/yaml": (try? YAMLReader.readVerbatim(bytes))?.value
    case "application/vnd.kubernetes.protobuf": try? ProtobufDecoder.decode(bytes)
    default: nil
    }
  }
}
