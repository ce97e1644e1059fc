/// A call to a device plugin or DRA driver on behalf of a pod.
struct DeviceCall: Sendable {
  /// Records a message as an Event of the pod.
  typealias Reporter = @Sendable (String) -> Void

  private static let noticeDelay: Duration = .seconds(5)

  /// The callee as messages name it, such as `device plugin example.com/gpu`.
  var callee: String
  var method: String
  var report: Reporter

  /// Reports a wait after a few seconds, unless the returned task is cancelled.
  static func notice(_ message: String, to report: @escaping Reporter) -> Task<Void, Never> {
    Task { if (try? await Task.sleep(for: noticeDelay)) != nil { report(message) } }
  }

  /// Runs `body`, and reports the wait if it is long. Errors name the callee and the method.
  func run<Response>(
    isolation: isolated (any Actor)? = #isolation, _ body: () async throws -> Response
  ) async throws(DeviceError) -> Response {
    let notice = Self.notice("Waiting for \(callee) to respond to \(method)", to: report)
    defer { notice.cancel() }
    do { return try await body() } catch {
      throw DeviceError("\(method) of \(callee) failed: \(error)")
    }
  }
}
