import ArgumentParser
import DevelopmentTools
import Foundation
import JSONDocument
import LogTools

extension BenchReport {
  /// Prints the results and their targets, and saves the results if `jsonPath` is set. Does nothing
  /// for an empty report.
  func publish(targets: [BenchTarget], jsonPath: String?) throws {
    guard !rows.isEmpty else { return }
    let table = table()
    print(ColumnText.render(header: table.header, rows: table.rows) + "\n")
    if !targets.isEmpty {
      print(ColumnText.render(header: BenchTarget.header, rows: targets.map(\.cells)))
    }
    guard let jsonPath else { return }
    do { try (json.text + "\n").write(toFile: jsonPath, atomically: true, encoding: .utf8) } catch {
      throw ValidationError(
        "--json: cannot write \(jsonPath); check that its directory exists and is writable")
    }
  }
}
