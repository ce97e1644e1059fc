import JSONDocument
import KubernetesClient
import KubernetesCore

/// A Secret that somebody made to hold the token of a service account for good. Pure.
struct TokenSecret {
  static let type = "kubernetes.io/service-account-token"
  static let accountName = "kubernetes.io/service-account.name"
  static let accountUID = "kubernetes.io/service-account.uid"

  let object: JSONValue
  /// Of the account, in the Secret's namespace.
  let account: String

  /// Nil for a Secret that is of another kind, or on its way out.
  init?(_ object: JSONValue) {
    guard object["type"]?.stringValue == Self.type, !object.meta.isBeingDeleted,
      let account = Self.annotation(Self.accountName, of: object), !account.isEmpty
    else { return nil }
    self.object = object
    self.account = account
  }

  private static func annotation(_ name: String, of object: JSONValue) -> String? {
    object.at("metadata", "annotations", name)?.stringValue
  }

  /// Whether the account is the one that the Secret was made for, and not a later one of its name.
  func isOf(_ found: JSONValue) -> Bool {
    let uid = Self.annotation(Self.accountUID, of: object) ?? ""
    return uid.isEmpty || uid == found.meta.uid
  }

  var hasToken: Bool { !(object.at("data", "token")?.stringValue ?? "").isEmpty }

  /// The Secret with all that belongs in it; nil where nothing is missing.
  ///
  /// - Parameter token: a new one where it has none.
  func filled(account: JSONValue, token: String?, rootCertificate: String) -> JSONValue? {
    var filled = object
    func set(_ field: String, _ text: String) {
      filled.set(.string(Base64.encode(Array(text.utf8))), at: "data", field)
    }
    if let token { set("token", token) }
    set("namespace", object.meta.namespace)
    if !rootCertificate.isEmpty { set("ca.crt", rootCertificate) }
    filled.set(.string(account.meta.uid), at: "metadata", "annotations", Self.accountUID)
    return filled == object ? nil : filled
  }
}

/// Fills Secrets that are made for the tokens of service accounts, and removes them with their
/// accounts.
struct TokenSecretController: Sendable {
  private static let accountIndex: String = "account"

  private let context: ControllerContext
  private let accounts: Informer
  /// Of this type alone: others may be large, and are nobody's business here.
  private let secrets: Informer
  private let queue = WorkQueue<ObjectKey>()

  @Sendable static func make(_ context: ControllerContext) -> @Sendable () async -> Void {
    let controller = TokenSecretController(context)
    return { await controller.run() }
  }

  private init(_ context: ControllerContext) {
    self.context = context
    accounts = context.informers.informer(.serviceAccounts)
    let secrets = Informer(
      client: context.client, resource: .secrets,
      options: ListOptions(fieldSelector: "type=\(TokenSecret.type)"))
    self.secrets = secrets
    context.informers.include(secrets)
    secrets.addIndex(Self.accountIndex) { secret in
      guard let account = TokenSecret(secret)?.account else { return [] }
      return [ObjectKey(namespace: secret.meta.namespace, name: account).description]
    }
    let queue = queue
    secrets.addHandler { delta in
      if delta.new != nil { queue.add(delta.key, cause: delta.revision) }
    }
    accounts.addHandler { delta in
      guard delta.new == nil || delta.old == nil else { return }
      for secret in secrets.list(index: Self.accountIndex, value: delta.key.description) {
        queue.add(secret.key, cause: delta.revision)
      }
    }
  }

  private func run() async {
    guard (try? await secrets.waitForSync()) != nil else { return }
    await context.run(queue, workers: 1, reconcile: reconcile)
  }

  @Sendable private func reconcile(_ key: ObjectKey) async throws -> Requeue? {
    guard let secret = secrets[key].flatMap(TokenSecret.init) else { return nil }
    // An account may have come just before its Secret: the server knows.
    let account = try await ignoringNotFound {
      try await context.client.get(
        .serviceAccounts, namespace: key.namespace, name: secret.account)
    }
    guard let account, secret.isOf(account) else {
      _ = try await ignoringNotFound {
        try await context.client.delete(
          .secrets, namespace: key.namespace, name: key.name,
          options: DeleteOptions(preconditionUID: secret.object.meta.uid))
      }
      return nil
    }
    let token =
      secret.hasToken ? nil : try await context.options.secretTokens?(secret.object, account)
    guard
      let filled = secret.filled(
        account: account, token: token, rootCertificate: context.options.rootCertificate)
    else { return nil }
    _ = try await ignoringNotFound {
      try await context.client.update(
        .secrets, namespace: key.namespace, name: key.name, object: filled)
    }
    return nil
  }
}
