import KubernetesCore
import LogHistory
import RecordedLog

/// The history of the cluster under trial, which a failover or a restart may interrupt.
public struct TrialHistory: Sendable {
  private enum Source {
    case server(any LogSource)
    case recording(RecordingReader)
  }

  /// The longest interruption that is waited out.
  private let patience: Duration
  private let source: Source
  private let say: @Sendable (String) -> Void

  /// Keeps no view of a recording, which would keep its write-ahead log growing.
  ///
  /// - Parameter say: Receives the start of each interruption.
  public init(_ source: any LogSource, timeout: Duration, say: @escaping @Sendable (String) -> Void)
  {
    self.source =
      source.recording.map { .recording(RecordingReader($0.files, showsSecrets: true)) }
      ?? .server(source)
    (patience, self.say) = (min(timeout, .seconds(120)), say)
  }

  var isRecording: Bool {
    if case .recording = source { true } else { false }
  }

  /// Returns a view that may lack the latest writes.
  func kept() async throws -> any LogSource {
    switch source {
    case .server(let source): source
    case .recording(let reader): try await reader.present()
    }
  }

  /// Returns a view with every write so far.
  func present() async throws -> any LogSource {
    let source = try await kept()
    return try await source.recording?.caughtUp() ?? source
  }

  /// Passes `present` to `body`, and does so again while the cluster or the recorder is unavailable.
  func read<Value>(_ body: (any LogSource) async throws -> Value) async throws -> Value {
    var deadline: ContinuousClock.Instant?
    while true {
      let start = ContinuousClock.now
      do { return try await body(present()) } catch {
        try Task.checkCancellation()
        let code = (error as? LogToolError)?.kind.rawValue ?? (error as? APIStatus)?.code ?? 0
        guard code >= 503 || code == 429, .now < deadline ?? start + patience else { throw error }
        if deadline == nil { say("Waiting for the cluster: \(error)") }
        deadline = deadline ?? start + patience
        try await Task.sleep(for: .milliseconds(500))
      }
    }
  }
}
