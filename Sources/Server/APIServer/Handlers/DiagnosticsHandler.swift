import Glibc
import HTTPServing
import JSONDocument
import KubernetesCore
import MetricFamilies

/// Serves `/statusz` and `/flagz`.
struct DiagnosticsHandler: Sendable {
  let discovery: DiscoveryHandler
  /// The server's configuration, by flag name.
  let settings: [(name: String, value: String)]

  func status(_ request: PathRequest) throws(APIStatus) -> HTTPResponse {
    try statusPage.answer(accept: request.accept)
  }

  func flags(_ request: PathRequest) throws(APIStatus) -> HTTPResponse {
    try flagsPage.answer(accept: request.accept)
  }

  private var statusPage: DiagnosticPage {
    let start = Int64(ProcessUsage.read().startSeconds)
    let uptime = max(0, WallClock.seconds() - start)
    var version = Discovery.version["gitVersion"]?.stringValue ?? ""
    if version.hasPrefix("v") { version.removeFirst() }
    let emulated = ["emulationMajor", "emulationMinor"]
      .compactMap { Discovery.version[$0]?.stringValue }.joined(separator: ".")
    let folders = Self.folders(of: discovery.paths)
    func pad(_ number: Int64) -> String { (number < 10 ? "0" : "") + String(number) }
    return DiagnosticPage(
      kind: "Statusz",
      content: [
        "startTime": .string(WallClock.timestamp(seconds: start)), "uptimeSeconds": .int(uptime),
        "binaryVersion": .string(version), "emulationVersion": .string(emulated),
        "paths": .array(folders.map(JSONValue.string)),
      ],
      lines: [
        "Started: \(WallClock.unixDate(seconds: start))",
        "Up: \(uptime / 3600) hr \(pad(uptime / 60 % 60)) min \(pad(uptime % 60)) sec",
        "Binary version: \(version)", "Emulation version: \(emulated)",
        "Paths: \(folders.joined(separator: " "))",
      ])
  }

  /// Returns the first segments of `paths`, without those of the API and its descriptions.
  static func folders(of paths: [String]) -> [String] {
    let others: Set<Substring> = ["api", "apis", "openapi", "openid", ".well-known"]
    let folders = paths.compactMap { $0.split(separator: "/").first }
    return Set(folders).subtracting(others).map { "/\($0)" }.sorted()
  }

  private var flagsPage: DiagnosticPage {
    DiagnosticPage(
      kind: "Flagz", content: ["flags": .object(JSONObject(settings.map { ($0, .string($1)) }))],
      lines: settings.map { "\($0)=\($1)" })
  }
}

extension WallClock {
  /// Formats a time like date(1) in UTC: `Wed Dec  2 23:48:56 UTC 2026`.
  static func unixDate(seconds: Int64) -> String {
    var time = time_t(seconds)
    var parts = tm()
    gmtime_r(&time, &parts)
    return String(unsafeUninitializedCapacity: 64) { text in
      text.withMemoryRebound(to: CChar.self) {
        guard let start = $0.baseAddress else { return 0 }
        return strftime(start, $0.count, "%a %b %e %H:%M:%S UTC %Y", &parts)
      }
    }
  }
}
