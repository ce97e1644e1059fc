import JSONDocument
import Keyspace
import KubernetesAPI

extension Registry {
  static let mutatingWebhooks = Key(
    resource: "mutatingwebhookconfigurations", group: policyGroup, namespace: "", name: "")
  static let validatingWebhooks = Key(
    resource: "validatingwebhookconfigurations", group: policyGroup, namespace: "", name: "")

  /// The webhooks of all configurations of a kind, in the order of the configurations' names.
  ///
  /// - Parameter prefix: that of the kind.
  func webhooks(_ prefix: Key, _ state: any KeyspaceReader) throws(APIStatus) -> [AdmissionWebhook]
  {
    var found: [AdmissionWebhook] = []
    for entry in state.entries(prefix: prefix) { found += try policies.webhooks.value(of: entry) }
    return found
  }

  /// Changes an object as mutating webhooks want it, one after the other.
  func callWebhooks(
    on attributes: inout AdmissionAttributes, _ info: ResourceInfo, _ mutators: Mutators,
    _ round: inout Reinvocation<Int>, _ context: RequestContext
  ) async throws(APIStatus) {
    for (index, webhook) in mutators.webhooks.enumerated() where round.includes(index) {
      guard let (shown, seen) = try await view(for: webhook, attributes, info, context) else {
        continue
      }
      guard
        let response = try await call(
          webhook, shown, mutators.state, isMutating: true, info, context)
      else { continue }
      var hasChanged = false
      if let patch = response.patch {
        let changed = try patched(shown, patch, seen, webhook)
        hasChanged = changed != shown.object
        if hasChanged {
          attributes.object = try await convert(changed, from: seen, to: info)
        }
      }
      round.note(index, hasChanged: hasChanged, isReinvoked: webhook.isReinvoked)
    }
  }

  /// Shows a deletion to mutating webhooks, which have nothing to change in it.
  func announceDeletion(
    of old: JSONValue, _ subject: AdmissionSubject, _ context: RequestContext
  ) async throws(APIStatus) {
    guard let mutators = try mutators(of: subject) else { return }
    var attributes = try attributes(of: subject, nil, old: old, mutators.state, context)
    var round = Reinvocation<Int>()
    try await callWebhooks(on: &attributes, subject.info, mutators, &round, context)
  }

  private func patched(
    _ attributes: AdmissionAttributes, _ patch: JSONValue, _ info: ResourceInfo,
    _ webhook: AdmissionWebhook
  ) throws(APIStatus) -> JSONValue {
    guard let object = attributes.object else {
      throw .internalError(
        "admission webhook \(GoFormat.quoted(webhook.name)) attempted to modify the object, which is "
          + "not supported for this operation")
    }
    let changed: JSONValue
    do throws(PatchError) {
      changed = try JSONPatch.apply(patch, to: object)
    } catch {
      throw .internalError("\(error)")
    }
    // The options of a connection are no object of the resource.
    if attributes.operation == .connect { return changed }
    let info = info.sent(to: attributes.subresource)
    if let mismatch = Self.mismatch(of: changed, like: object, info) {
      throw .withoutReason(mismatch.reason)
    }
    switch Self.completed(changed, like: object, info) {
    case .success(let object): return object
    case .failure(let problem): throw .internalError(problem.message)
    }
  }

  /// Asks validating webhooks, all at once; the first refusal in their order counts.
  func checkWebhooks(
    _ attributes: AdmissionAttributes, _ webhooks: [AdmissionWebhook], _ info: ResourceInfo,
    _ state: any KeyspaceReader, _ context: RequestContext
  ) async throws(APIStatus) {
    var called: [(webhook: AdmissionWebhook, attributes: AdmissionAttributes)] = []
    for webhook in webhooks {
      guard let (shown, _) = try await view(for: webhook, attributes, info, context)
      else { continue }
      called.append((webhook, shown))
    }
    guard !called.isEmpty else { return }
    let asked = called
    let refusals = await withTaskGroup(of: (Int, APIStatus?).self) { group in
      for (index, (webhook, seen)) in asked.enumerated() {
        group.addTask {
          do throws(APIStatus) {
            _ = try await self.call(webhook, seen, state, isMutating: false, info, context)
            return (index, nil)
          } catch {
            return (index, error)
          }
        }
      }
      return await group.reduce(into: [(Int, APIStatus)]()) { found, result in
        if let refusal = result.1 { found.append((result.0, refusal)) }
      }
    }
    if let first = refusals.min(by: { $0.0 < $1.0 }) { throw first.1 }
  }

  /// What a webhook is shown of a write; nil where it is not called.
  private func view(
    for webhook: AdmissionWebhook, _ attributes: AdmissionAttributes, _ info: ResourceInfo,
    _ context: RequestContext
  ) async throws(APIStatus) -> (attributes: AdmissionAttributes, version: ResourceInfo)? {
    let seen = versionSeen(of: attributes, info, isExact: webhook.isExact) { webhook.matches($0) }
    guard let seen else { return nil }
    let shown = try await self.attributes(attributes, from: info, in: seen)
    switch webhook.decide(shown) {
    case .skip: return nil
    case .failed(let problem):
      if webhook.ignoresFailures { return nil }
      throw .forbidden(info.gvr, name: attributes.name, problem)
    case .call: break
    }
    guard !context.dryRun || webhook.allowsDryRun else {
      throw .badRequest(
        "admission webhook \(GoFormat.quoted(webhook.name)) does not support dry run")
    }
    return (shown, seen)
  }

  /// - Returns: nil where the webhook gives no answer and may be ignored.
  private func call(
    _ webhook: AdmissionWebhook, _ attributes: AdmissionAttributes, _ state: any KeyspaceReader,
    isMutating: Bool, _ info: ResourceInfo, _ context: RequestContext
  ) async throws(APIStatus) -> AdmissionReview.Response? {
    let response: AdmissionReview.Response
    do throws(WebhookCaller.Failure) {
      response = try await ask(webhook, attributes, state, isMutating: isMutating)
    } catch {
      let problem = "failed calling webhook \(GoFormat.quoted(webhook.name)): \(error.message)"
      if webhook.ignoresFailures {
        logger.warning("\(problem); allowing the write because failurePolicy is Ignore")
        return nil
      }
      throw .internalError(problem)
    }
    for warning in response.warnings { context.warnings.add(warning) }
    guard response.isAllowed else { throw Self.refusal(of: webhook, response.status) }
    return response
  }

  private func ask(
    _ webhook: AdmissionWebhook, _ attributes: AdmissionAttributes, _ state: any KeyspaceReader,
    isMutating: Bool
  ) async throws(WebhookCaller.Failure) -> AdmissionReview.Response {
    let uid = Identifier.uuid()
    let review = AdmissionReview.request(
      attributes, uid: uid, version: webhook.reviewVersion)
    let answer = try await ask(
      webhook.client, trusting: webhook.certificateAuthorities, review,
      timeoutSeconds: webhook.timeoutSeconds, state)
    do throws(AdmissionReview.Malformed) {
      return try AdmissionReview.response(
        answer, uid: uid, version: webhook.reviewVersion, isMutating: isMutating)
    } catch {
      throw WebhookCaller.Failure(message: error.message)
    }
  }

  /// Sends a review to a webhook and returns what it answers.
  func ask(
    _ client: AdmissionWebhook.Client, trusting authorities: [UInt8], _ review: JSONValue,
    timeoutSeconds: Int, _ state: any KeyspaceReader
  ) async throws(WebhookCaller.Failure) -> [UInt8] {
    let address: WebhookAddress
    func service(_ namespace: String, _ name: String) -> JSONValue? {
      let key = Key(resource: "services", group: "", namespace: namespace, name: name)
      return state.get(key).flatMap { try? ObjectCodec.parse($0.value, key: key) }
    }
    do throws(WebhookAddress.Problem) {
      address = try WebhookAddress(client, timeoutSeconds: timeoutSeconds, service: service)
    } catch {
      throw WebhookCaller.Failure(
        message: "failed to call webhook: Post \(GoFormat.quoted(error.url)): \(error.message)")
    }
    do throws(WebhookCaller.Failure) {
      return try await webhookCaller.post(
        review.serialized(), to: address, trusting: authorities, timeoutSeconds: timeoutSeconds
      ) {
        guard case .service(let namespace, let name, _, let port) = client,
          let service = service(namespace, name),
          let portName = ServiceEndpoints.portName(String(port), of: service),
          let slices = try? endpointSlices(of: name, namespace: namespace)
        else { return nil }
        return ServiceEndpoints(slices: slices, port: portName).ready.randomElement()
      }
    } catch {
      throw WebhookCaller.Failure(message: "failed to call webhook: \(error.message)")
    }
  }

  /// The Status of a refusal, as the webhook words it.
  private static func refusal(of webhook: AdmissionWebhook, _ status: JSONValue?) -> APIStatus {
    let denied = "admission webhook \(GoFormat.quoted(webhook.name)) denied the request"
    let message = status?["message"]?.stringValue ?? ""
    let reason = status?["reason"]?.stringValue ?? ""
    var result = APIStatus(
      code: max(400, Int(status?["code"]?.intValue ?? 400)), reason: reason,
      message: !message.isEmpty
        ? "\(denied): \(message)"
        : !reason.isEmpty ? "\(denied): \(reason)" : "\(denied) without explanation")
    let details = status?["details"]
    result.retryAfterSeconds = Int(details?["retryAfterSeconds"]?.intValue ?? 0)
    result.name = details?["name"]?.stringValue ?? ""
    result.group = details?["group"]?.stringValue ?? ""
    result.kind = details?["kind"]?.stringValue ?? ""
    result.causes = (details?["causes"]?.arrayValue ?? []).map { cause in
      APIStatus.Cause(
        reason: cause["reason"]?.stringValue ?? "", message: cause["message"]?.stringValue ?? "",
        field: cause["field"]?.stringValue ?? "")
    }
    return result
  }
}
