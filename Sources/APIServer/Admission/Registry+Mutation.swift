import JSONDocument
import Keyspace
import KubernetesAPI

/// What in a cluster may change a write besides the plugins of this server.
struct Mutators: Sendable {
  /// MutatingAdmissionPolicyBindings.
  var bindings: [Entry]
  var webhooks: [AdmissionWebhook]
  var state: any KeyspaceReader
}

extension Registry {
  static let invalidManagedFields =
    ".metadata.managedFields was in an invalid state after admission; this could be caused by an "
    + "outdated mutating admission controller; please fix your requests: operation must be `Apply` or "
    + "`Update`"

  /// The policies and webhooks that may change a write; nil where there are none.
  func mutators(of subject: AdmissionSubject) throws(APIStatus) -> Mutators? {
    let state = store.current()
    let isForPolicies =
      (subject.operation == .create || subject.operation == .update) && !subject.skipsPolicies
      && configuration.isEnabled(AdmissionPlugin.mutatingAdmissionPolicy)
    let bindings = isForPolicies ? state.entries(prefix: Self.mutatingBindingPrefix) : []
    let webhooks =
      configuration.isEnabled(AdmissionPlugin.mutatingAdmissionWebhook) && !subject.skipsWebhooks
      ? try webhooks(Self.mutatingWebhooks, state) : []
    guard !bindings.isEmpty || !webhooks.isEmpty else { return nil }
    return Mutators(bindings: bindings, webhooks: webhooks, state: state)
  }

  /// Has plugins, policies and webhooks change an object, in this order. Where a policy or webhook has changed
  /// something, all look at it once more: the plugins, and those of the others that ask for it.
  ///
  /// - Parameter mutators: what `mutators(of:)` gives.
  func mutate(
    _ object: inout JSONValue, old: JSONValue?, _ subject: AdmissionSubject,
    by mutators: Mutators?, _ context: RequestContext,
    plugins: (inout JSONValue) async throws(APIStatus) -> Void = { _ in }
  ) async throws(APIStatus) {
    try await plugins(&object)
    guard let mutators else { return }
    let managedFields = object.at("metadata", "managedFields")
    var attributes = try attributes(of: subject, object, old: old, mutators.state, context)
    var policies = Reinvocation<String>(looksAtOwnChanges: true)
    var webhooks = Reinvocation<Int>()
    for isSecond in [false, true] {
      if isSecond {
        guard policies.hasChanged || webhooks.hasChanged else { break }
        try await plugins(&object)
        attributes.object = object
      }
      policies.begin(with: object, isSecond: isSecond)
      try await applyPolicies(to: &attributes, subject.info, mutators, &policies)
      policies.end(with: attributes.object)
      webhooks.begin(with: attributes.object, isSecond: isSecond)
      try await callWebhooks(on: &attributes, subject.info, mutators, &webhooks, context)
      webhooks.end(with: attributes.object)
      object = attributes.object ?? object
    }
    let left = object.at("metadata", "managedFields")
    if let left, left != managedFields, !FieldManager.isUsable(left),
      !(left.arrayValue?.isEmpty ?? false)
    {
      object.set(managedFields, at: "metadata", "managedFields")
      context.warnings.add(Self.invalidManagedFields)
    }
  }

  /// Asks policies and webhooks whether a write may be made.
  ///
  /// - Parameter object: nil for a deletion.
  func judge(
    _ object: JSONValue?, old: JSONValue?, _ subject: AdmissionSubject, _ context: RequestContext
  ) async throws(APIStatus) {
    let state = store.current()
    let bindings =
      configuration.isEnabled(AdmissionPlugin.validatingAdmissionPolicy) && !subject.skipsPolicies
      ? state.entries(prefix: Self.bindingPrefix) : []
    let webhooks =
      configuration.isEnabled(AdmissionPlugin.validatingAdmissionWebhook) && !subject.skipsWebhooks
      ? try webhooks(Self.validatingWebhooks, state) : []
    guard !bindings.isEmpty || !webhooks.isEmpty else { return }
    let attributes = try attributes(of: subject, object, old: old, state, context)
    try await checkPolicies(attributes, bindings, subject.info, state, context)
    try await checkWebhooks(attributes, webhooks, subject.info, state, context)
  }

  /// Has something admitted that is sent to be done, not to be kept: a question, or what a subresource takes.
  /// It has its defaults then, and says who set what.
  func admit(
    _ object: inout JSONValue, _ subject: AdmissionSubject, _ context: RequestContext,
    plugins: (inout JSONValue) async throws(APIStatus) -> Void = { _ in }
  ) async throws(APIStatus) {
    let sent = subject.info.sent(to: subject.subresource)
    if !subject.isQuestion {
      _ = try await namespaceGuard(
        subject.info, namespace: subject.namespace, name: subject.name)
    }
    Defaulting.apply(to: &object, resource: sent)
    let manager = FieldManagers.shared.manager(sent, subresource: "")
    let managedFields = manager?.update(
      from: nil, to: object, managedFields: nil,
      write(sent, subresource: subject.subresource, context))
    object.set(managedFields, at: "metadata", "managedFields")
    try await mutate(
      &object, old: nil, subject, by: try mutators(of: subject), context, plugins: plugins)
  }
}
