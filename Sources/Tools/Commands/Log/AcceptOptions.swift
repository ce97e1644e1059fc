import ArgumentParser
import ClusterChecks
import Foundation
import LogTools
import UserText

/// The flags with which `check`, `plan` and `try` pass intended findings.
struct AcceptOptions: ParsableArguments {
  private static let defaultFile: String = ".taffrail-accept"

  @Option(
    help: ArgumentHelp(
      "Pass an intended finding: TYPE, OBJECT or TYPE:OBJECT, such as "
        + "serviceDeleted:services/shop/old. It stays in the report. Repeatable.",
      valueName: "finding"))
  var accept: [FindingGate.Acceptance] = []
  @Option(
    help: ArgumentHelp(
      "A file with one such finding per line (default: \(defaultFile), if it exists).",
      valueName: "file"))
  var acceptFile: String?

  func gate(threshold: FindingGate.Threshold = .unknown) throws -> FindingGate {
    for acceptance in accept where !acceptance.hasKnownType {
      LogOutput.note(
        TerminalText.escaped(
          "--accept \(acceptance) has an unknown type; use one that a report prints in "
            + "parentheses, such as podsNotReady for CrashLoopBackOff"))
    }
    return FindingGate(threshold: threshold, acceptances: accept, standing: try standing())
  }

  private func standing() throws -> [FindingGate.Acceptance] {
    let path = acceptFile ?? Self.defaultFile
    guard acceptFile != nil || FileManager.default.fileExists(atPath: path) else { return [] }
    let lines = try UserText.readSmall(path)
      .split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
    return try lines.enumerated().compactMap { index, line in
      let end =
        line.indices.first { line[$0] == "#" && line[..<$0].last?.isWhitespace != false }
        ?? line.endIndex
      let text = line[..<end].trimmingCharacters(in: .whitespaces)
      guard !text.isEmpty else { return nil }
      guard let acceptance = FindingGate.Acceptance(text), acceptance.hasKnownType else {
        throw LogToolError(
          TerminalText.escaped(
            "\(path):\(index + 1): \"\(text.prefix(100))\" is not a finding's TYPE, OBJECT or "
              + "TYPE:OBJECT"))
      }
      return acceptance
    }
  }
}

extension FindingGate.Acceptance: ExpressibleByArgument {
  public init?(argument: String) { self.init(argument) }
}
