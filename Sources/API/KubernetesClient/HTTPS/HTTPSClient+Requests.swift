import AdaptiveTimeout
import JSONDocument
import KubernetesCore
import NIOConcurrencyHelpers
import NIOCore
import NIOHTTP1

extension HTTPSClient {
  /// Sends one request as it is and returns the answer, also one that is a failure.
  ///
  /// `path` includes the query. Throws `APIStatus` only where there is no answer.
  ///
  /// - Parameter timeoutMilliseconds: Replaces the request and silence timeouts of the options.
  public func raw(
    method: String, path: String, body: [UInt8]? = nil, contentType: String = "application/json",
    timeoutMilliseconds: Int? = nil
  ) async throws -> HTTPAnswer {
    try await authenticated {
      try await send(
        HTTPMethod(rawValue: method), path: path, body: body, contentType: contentType,
        timeout: timeoutMilliseconds.map { .milliseconds(Int64($0)) }, credential: $0)
    }
  }

  private func send(
    _ method: HTTPMethod, path: String, body: [UInt8]?, contentType: String, timeout: TimeAmount?,
    credential: IssuedCredential?
  ) async throws -> HTTPAnswer {
    let isRead = method == .GET || method == .HEAD
    if !isRead { await WriteContext.resolve() }
    let head = head(
      method, path, contentType: body == nil ? nil : contentType,
      bodyBytes: isRead ? nil : body?.count ?? 0, credential: credential)
    var retry = RetryPolicy(unreachableMilliseconds: 20...500, overloadLimitMilliseconds: 5_000)
    let budget = Duration.milliseconds(options.retryBudgetMilliseconds)
    let start = ContinuousClock.now
    let timeouts = connector.timeouts
    var silence: TimeAmount? =
      timeout != nil || options.requestTimeoutSeconds > 30 || rules != .failover
      ? nil : timeouts.withLockedValue { $0.silence.amount }
    var retries = 0
    while true {
      defer { retries += 1 }
      do {
        var sent = NIODeadline.distantPast
        let answer = try await perform(for: credential) { _ in
          sent = .now()
          return HTTPExchange.Request(
            head: head, body: body, timeout: timeout ?? .seconds(options.requestTimeoutSeconds),
            silenceTimeout: silence, extendsOnProgress: options.extendsTimeoutOnProgress)
        }
        let duration = NIODeadline.now() - sent
        timeouts.withLockedValue { $0.silence.observe(duration) }
        guard
          let seconds = rules.retryDelay(
            after: answer, retries: retries, elapsed: .now - start, budget: budget)
        else { return answer }
        if rules == .failover {
          try await retry.wait(after: .overloaded(retryAfterSeconds: seconds))
        } else {
          try await Task.sleep(for: .seconds(seconds))
        }
      } catch HTTPFailure.lost where isRead && rules.repeatsLostRead(retries: retries) {
        try await retry.wait(after: .unreachable)
      } catch HTTPFailure.silent where isRead && budget > .zero {
        // The response may only be slow, so the retry gets the full timeout.
        silence = nil
      } catch let error as HTTPFailure {
        try Task.checkCancellation()
        if case .silent = error { timeouts.withLockedValue { $0.silence.expire() } }
        guard Self.mayRetry(error, isRead: isRead), ContinuousClock.now - start < budget else {
          throw Self.unavailable(error)
        }
        try await retry.wait(after: .unreachable)
      }
    }
  }

  static func mayRetry(_ failure: HTTPFailure, isRead: Bool) -> Bool {
    switch failure {
    case .neverSent: true
    case .lost: isRead
    case .timedOut, .silent, .tooLarge: false
    }
  }

  static func unavailable(_ failure: HTTPFailure) -> APIStatus {
    if case .timedOut = failure {
      return APIStatus(code: 504, reason: "Timeout", message: failure.description)
    }
    if case .silent = failure {
      return APIStatus(code: 503, reason: "Timeout", message: failure.description)
    }
    return APIStatus(code: 503, reason: "ServiceUnavailable", message: failure.description)
  }

  /// Sends a request and reads the answer's object; throws `APIStatus` for a failure.
  func object(
    _ method: String, _ path: String, body: JSONValue? = nil,
    contentType: String = "application/json"
  ) async throws -> JSONValue {
    let answer = try await raw(
      method: method, path: path, body: body?.serialized(), contentType: contentType)
    return try Self.object(of: answer)
  }

  static func object(of answer: HTTPAnswer) throws -> JSONValue {
    let parsed = try? JSONValue(parsing: answer.body)
    guard (200..<300).contains(answer.status) else { throw status(of: answer, parsed: parsed) }
    guard let parsed else {
      throw APIStatus(
        code: 500, reason: "InternalError",
        message: "the server returned \(answer.status) with a body that is not JSON")
    }
    return parsed
  }

  static func status(of answer: HTTPAnswer, parsed: JSONValue?) -> APIStatus {
    if let parsed, parsed["kind"]?.stringValue == "Status" {
      return APIStatus(object: parsed, code: answer.status)
    }
    let text = String(decoding: answer.body.prefix(256), as: UTF8.self)
    let reason =
      switch answer.status {
      case 401: "Unauthorized"
      case 403: "Forbidden"
      case 404: "NotFound"
      case 409: "Conflict"
      case 410: "Expired"
      case 429: "TooManyRequests"
      case 503: "ServiceUnavailable"
      default: "Unknown"
      }
    return APIStatus(
      code: answer.status, reason: reason,
      message: text.isEmpty ? "the server returned \(answer.status)" : text)
  }
}

extension HTTPSClient: KubernetesClient {
  public func get(_ resource: GroupVersionResource, namespace: String?, name: String) async throws
    -> JSONValue
  {
    try await object("GET", ResourcePath.path(of: resource, namespace: namespace, name: name))
  }

  public func read(path: String) async throws -> JSONValue { try await object("GET", path) }

  static func selectors(_ options: ListOptions) -> [(String, String)] {
    var query: [(String, String)] = []
    if !options.labelSelector.isEmpty { query.append(("labelSelector", options.labelSelector)) }
    if !options.fieldSelector.isEmpty { query.append(("fieldSelector", options.fieldSelector)) }
    return query
  }

  public func create(
    _ resource: GroupVersionResource, namespace: String?, object: JSONValue,
    subresource: (name: String, subresource: String)?
  ) async throws -> JSONValue {
    let path = ResourcePath.path(
      of: resource, namespace: namespace, name: subresource?.name,
      subresource: subresource?.subresource)
    return try await self.object("POST", path, body: object)
  }

  public func update(
    _ resource: GroupVersionResource, namespace: String?, name: String, object: JSONValue,
    subresource: String?
  ) async throws -> JSONValue {
    let path = ResourcePath.path(
      of: resource, namespace: namespace, name: name, subresource: subresource)
    return try await self.object("PUT", path, body: object)
  }

  public func patch(
    _ resource: GroupVersionResource, namespace: String?, name: String, patch: JSONValue,
    type: PatchType, subresource: String?
  ) async throws -> JSONValue {
    let path = ResourcePath.path(
      of: resource, namespace: namespace, name: name, subresource: subresource)
    return try await object("PATCH", path, body: patch, contentType: type.rawValue)
  }

  public func apply(
    _ resource: GroupVersionResource, namespace: String?, name: String, configuration: JSONValue,
    manager: String
  ) async throws -> JSONValue {
    try await object(
      "PATCH",
      ResourcePath.applyPath(of: resource, namespace: namespace, name: name, manager: manager),
      body: configuration, contentType: ResourcePath.applyType)
  }

  public func delete(
    _ resource: GroupVersionResource, namespace: String?, name: String, options: DeleteOptions
  ) async throws {
    _ = try await object(
      "DELETE", ResourcePath.path(of: resource, namespace: namespace, name: name),
      body: options.json)
  }
}
