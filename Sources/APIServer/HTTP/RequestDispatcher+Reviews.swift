import JSONDocument
import KubernetesAPI
import NIOHTTP1

extension RequestDispatcher {
  /// Answers the kinds that are questions and are stored nowhere; `nil` for all others.
  func answerReview(_ call: ResourceCall) async throws(APIStatus) -> APIResponse? {
    guard call.info.verb == "create" else { return nil }
    let kind = call.resource.kind
    let reviews = [
      "SubjectAccessReview", "LocalSubjectAccessReview", "SelfSubjectAccessReview",
      "SelfSubjectRulesReview", "SelfSubjectReview", "TokenReview",
    ]
    if call.resource.group.isEmpty, call.resource.resource == "bindings" {
      try await registry.bind(
        namespace: call.info.namespace, name: nil, binding: try sent(call), context: call.context)
      return try respond(Self.success, call, status: .created)
    }
    guard reviews.contains(kind) else { return nil }
    var review = try await admitted(try body(call), call)
    let user = call.context.user
    switch kind {
    case "SelfSubjectReview":
      review["metadata"] = ["creationTimestamp": .string(WallClock.now())]
      review["status"] = ["userInfo": user.reviewObject]
    case "SelfSubjectAccessReview":
      review["status"] = try accessStatus(review, user: user, hasSubject: false, call)
    case "SubjectAccessReview", "LocalSubjectAccessReview":
      review["status"] = try accessStatus(
        review, user: AccessReviews.subject(review), hasSubject: true, call)
    case "SelfSubjectRulesReview":
      let namespace = review.at("spec", "namespace")?.stringValue ?? ""
      guard !namespace.isEmpty else { throw .badRequest("no namespace on request") }
      review["metadata"] = [:]
      review["spec"] = [:]
      review["status"] = rulesStatus(user, namespace)
    default:
      guard !(review.at("spec", "token")?.stringValue ?? "").isEmpty else {
        throw .badRequest("token is required for TokenReview in authentication")
      }
      review["status"] = tokenStatus(review)
    }
    return try respond(review, call, status: .created)
  }

  /// A question as admission lets it through: webhooks see questions too.
  private func admitted(_ review: JSONValue, _ call: ResourceCall) async throws(APIStatus)
    -> JSONValue
  {
    var review = review
    try registry.checkNamespace(of: &review, call.resource, requested: call.info.namespace)
    let subject = AdmissionSubject(
      .create, call.resource, name: review.name, namespace: call.info.namespace)
    try await registry.admit(&review, subject, call.context)
    try await registry.validateAdmission(review, old: nil, subject, call.context)
    return review
  }

  private func accessStatus(
    _ review: JSONValue, user: UserInfo, hasSubject: Bool, _ call: ResourceCall
  ) throws(APIStatus) -> JSONValue {
    let errors = AccessReviews.problems(
      review, hasSubject: hasSubject,
      namespace: call.resource.namespaced ? call.info.namespace : nil)
    guard errors.isEmpty else { throw AccessReviews.invalid(errors) }
    let decision = authorizer.decide(AccessReviews.attributes(review, user: user))
    var status: JSONValue = ["allowed": .bool(decision.isAllowed)]
    if !decision.reason.isEmpty { status["reason"] = .string(decision.reason) }
    if let problem = AccessReviews.evaluationError(review) {
      status["evaluationError"] = .string(problem)
    }
    return status
  }

  private func rulesStatus(_ user: UserInfo, _ namespace: String) -> JSONValue {
    func list(_ values: [String]) -> JSONValue { .array(values.map { .string($0) }) }
    var resources: [JSONValue] = []
    var paths: [JSONValue] = []
    for rule in authorizer.rules(for: user, namespace: namespace) {
      if rule.paths.isEmpty {
        var value: JSONValue = [
          "verbs": list(rule.verbs), "apiGroups": list(rule.groups),
          "resources": list(rule.resources),
        ]
        if !rule.names.isEmpty { value["resourceNames"] = list(rule.names) }
        resources.append(value)
      } else {
        paths.append(["verbs": list(rule.verbs), "nonResourceURLs": list(rule.paths)])
      }
    }
    // What a node may do hangs on what runs there, which no rule can say.
    let isNode = NodeIdentity.nodeName(of: user) != nil
    var status: JSONValue = [
      "resourceRules": .array(resources), "nonResourceRules": .array(paths),
      "incomplete": .bool(isNode),
    ]
    let problems =
      (isNode ? ["node authorizer does not support user rule resolution"] : [])
      + authorizer.missingRoles(of: user, namespace: namespace)
    if let problem = AccessReviews.joined(problems) { status["evaluationError"] = .string(problem) }
    return status
  }

  private func tokenStatus(_ review: JSONValue) -> JSONValue {
    let token = review.at("spec", "token")?.stringValue ?? ""
    let audiences = review["spec"]?.strings("audiences") ?? []
    let reader = registry.store.current()
    guard let found = tokens.user(of: token, audiences: audiences, reader: reader) else {
      let joining = BootstrapTokens.user(
        of: token, reader: reader, nowSeconds: WallClock.seconds())
      // A bootstrap token is for this server alone.
      if let joining, audiences.isEmpty || audiences.contains(tokens.defaultAudience) {
        return [
          "authenticated": true, "user": joining.reviewObject,
          "audiences": [.string(tokens.defaultAudience)],
        ]
      }
      var error = "invalid bearer token"
      if let reason = tokens.reason(toRefuse: token, audiences: audiences, reader: reader) {
        error = "[\(error), \(reason)]"
      }
      return ["user": [:], "error": .string(error)]
    }
    return [
      "authenticated": true, "user": found.user.reviewObject,
      "audiences": .array(found.audiences.map { .string($0) }),
    ]
  }

  // MARK: Tokens

  /// Makes a token for a service account.
  func answerTokenRequest(_ call: ResourceCall) async throws(APIStatus) -> APIResponse {
    let answer = try await answer(
      try sent(call), account: call.info.name, namespace: call.info.namespace, call.context)
    return try respond(answer, call, status: .created)
  }

  /// The TokenRequest with a token in its status.
  func answer(
    _ request: JSONValue, account name: String, namespace: String, _ context: RequestContext
  ) async throws(APIStatus) -> JSONValue {
    let info = try registry.resource(.serviceAccounts)
    var request = request
    try registry.checkNamespace(of: &request, info, requested: namespace)
    let subject = AdmissionSubject(
      .create, info, subresource: "token", name: name, namespace: namespace)
    try await registry.admit(&request, subject, context)
    let account = try await registry.get(info, namespace: namespace, name: name).value()
    guard request.uid.isEmpty || request.uid == account.uid else {
      throw .conflict(
        GroupVersionResource(group: "authentication.k8s.io", resource: "TokenRequest"), name: name,
        "the UID in the token request (\(request.uid)) does not match the UID of the service "
          + "account (\(account.uid))")
    }
    try complete(&request, account)
    try await registry.validateAdmission(request, old: nil, subject, context)
    var bound: ServiceAccountTokens.BoundObject?
    var node: ServiceAccountTokens.BoundObject?
    if let reference = request.at("spec", "boundObjectRef"), reference.objectValue != nil {
      (bound, node) = try await boundObject(reference, of: name, namespace: namespace)
    }
    let (token, expires) = try await tokens.sign(
      namespace: namespace, name: account.name, uid: account.uid,
      audiences: request["spec"]?.strings("audiences") ?? [],
      expirationSeconds: request.at("spec", "expirationSeconds")?.intValue ?? 3600, bound: bound,
      node: node)
    request["status"] = [
      "token": .string(token),
      "expirationTimestamp": .string(WallClock.timestamp(seconds: expires)),
    ]
    return request
  }

  /// Fills in what a TokenRequest for an account goes without.
  private func complete(_ request: inout JSONValue, _ account: JSONValue) throws(APIStatus) {
    func invalid(_ name: String, _ error: FieldError) -> APIStatus {
      .invalid(kind: "TokenRequest", group: "authentication.k8s.io", name: name, errors: [error])
    }
    guard request.name.isEmpty || request.name == account.name else {
      throw invalid(
        account.name,
        .invalid(
          "metadata.name", .string(request.name), "must match the service account name if specified"
        ))
    }
    let seconds = request.at("spec", "expirationSeconds")?.intValue ?? 3600
    if let error = Validation.tokenLifetime(seconds, "spec.expirationSeconds") {
      throw invalid("", error)
    }
    for (field, value) in [
      ("name", account.name), ("uid", account.uid), ("creationTimestamp", WallClock.now()),
    ] {
      request.set(.string(value), at: "metadata", field)
    }
    if request["spec"]?.strings("audiences").isEmpty ?? true {
      request.set([.string(tokens.defaultAudience)], at: "spec", "audiences")
    }
    request.set(.int(seconds), at: "spec", "expirationSeconds")
    if request.at("spec", "boundObjectRef") == nil {
      request.set(.null, at: "spec", "boundObjectRef")
    }
  }

  /// A group and version as Go prints them: the core group is the empty one.
  private static func groupVersion(_ reference: JSONValue) -> String {
    let text = reference["apiVersion"]?.stringValue ?? ""
    return text.contains("/") ? text : "/\(text)"
  }

  private func boundObject(
    _ reference: JSONValue, of wanted: String, namespace: String
  ) async throws(APIStatus)
    -> (ServiceAccountTokens.BoundObject, node: ServiceAccountTokens.BoundObject?)
  {
    let kind = reference["kind"]?.stringValue ?? ""
    let name = reference["name"]?.stringValue ?? ""
    let resources = ["Pod": "pods", "Secret": "secrets", "Node": "nodes"]
    let isCore = !(reference["apiVersion"]?.stringValue ?? "").contains("/")
    guard isCore, let resource = resources[kind] else {
      throw .badRequest(
        "cannot bind token to object of type \(Self.groupVersion(reference)), Kind=\(kind)")
    }
    guard !name.isEmpty else { throw .badRequest("Name parameter required.") }
    let info = try registry.resource(GroupVersionResource(resource: resource))
    let object = try await registry.get(
      info, namespace: info.namespaced ? namespace : nil, name: name
    ).value()
    if let uid = reference["uid"]?.stringValue, !uid.isEmpty, uid != object.uid {
      throw .conflict(
        GroupVersionResource(resource: kind), name: name,
        "the UID in the bound object reference (\(uid)) does not match the UID in record. The "
          + "object might have been deleted and then recreated")
    }
    var node: ServiceAccountTokens.BoundObject?
    if kind == "Pod" {
      let account = object.at("spec", "serviceAccountName")?.stringValue ?? ""
      guard account == wanted else {
        throw .badRequest(
          "cannot bind token for serviceaccount \"\(wanted)\" to pod running with "
            + "different serviceaccount name.")
      }
      if let name = object.at("spec", "nodeName")?.stringValue, !name.isEmpty {
        let key = registry.key(try registry.resource(.nodes), namespace: nil, name: name)
        let entry = registry.store.current().get(key)
        let uid = try entry.map { entry throws(APIStatus) in
          try ObjectCodec.parse(entry.value, key: key).uid
        }
        node = .init(kind: "Node", name: name, uid: uid ?? "")
      }
    }
    return (.init(kind: kind, name: name, uid: object.uid), node)
  }
}
